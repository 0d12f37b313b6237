/** Removes secrets from a report. Regent's own are found by their form, because they cannot be looked up while the cluster is down. */
import { statSync } from 'node:fs';
import { unescape } from 'node:querystring';
import { createRedactor, redacted } from '#inspector/plain.ts';
import { attempt } from '../../util/attempt.ts';
import { tryRead } from '../../util/files.ts';

export type SettingValues = Readonly<Record<string, string | undefined>>;

const maxSecretFileBytes = 64 * 1024;

/** For each setting that names a file with passwords, where they are in it. */
const passwordsInFile: Readonly<Record<string, RegExp>> = {
  'mesos-secret-file': /.+/g,
  'infra-etcd-login': /(?<=:).+/g,
  'backup-password-file': /.+/g,
  'backup-credentials-file': /(?<=(?:KEY|KEY_ID|TOKEN)\s*=\s*["']?)[^\s"']+|(?<=:\/\/[^:@\s]*:)\S+(?=@)/g,
};

/** Bounded, so that a key without its end does not swallow the rest of a log. */
const privateKey = /-----BEGIN [A-Z ]*PRIVATE KEY-----[^]{0,16384}?-----END [A-Z ]*PRIVATE KEY-----/g;
const secretName = String.raw`(?:token|passw(?:or)?d|passphrase|secret|cookie|signature|(?:api|access|private)[_-]?key(?:_id)?)`;

/** These complement the inspector's patterns, which leave more of a program's data readable. */
const patterns: readonly RegExp[] = [
  // A URL's user may be a token, and its password may contain any character.
  /(?<=:\/\/)(?:(?!:\/\/|",")\S)+(?=@)/g,
  // A proxy is often written without a scheme.
  /(?<=(?:^|[\s="'])[\w.%-]+:)[^\s/"']+(?=@[\w.-]+:\d)/g,
  new RegExp(String.raw`(?<=${secretName}\\?"?\s?[:=]\s?\\?")(?:[^"\\]|\\.)+`, 'gi'),
  new RegExp(String.raw`(?<=${secretName}=|--[\w-]*${secretName} |[?&](?:key|sig|auth)=)[^\s&"]+`, 'gi'),
  /(?<=(?:authorization|cookie)\\?"?:\s?\\?"?)[^"]+/gi,
  // Regent's tokens and passwords.
  /[\da-f]{32,}/gi,
];

/** Keys in base64, and single lines of PEM. Paths and identifiers rarely mix both cases with digits for this long. */
const withoutBase64 = (text: string): string =>
  text.replace(/[A-Za-z\d+/]{40,}=*/g, (run) => ([/[A-Z]/, /[a-z]/, /\d/].every((kind) => kind.test(run)) ? redacted : run));

/** The passwords that the user chose: those in the settings' URLs, and in the files that they name if this machine has them. */
export function passwordsOf(values: SettingValues): readonly string[] {
  const inUrls = Object.values(values).flatMap((value) => value?.match(/(?<=:\/\/[^:@]*:)(?:(?!:\/\/).)+(?=@)/g) ?? []);
  const inFiles = Object.entries(passwordsInFile).flatMap(([flag, pattern]) => {
    const path = values[flag] ?? '';
    const stats = attempt(() => statSync(path));
    return (stats?.isFile() === true && stats.size <= maxSecretFileBytes && tryRead(path)?.match(pattern)) || [];
  });
  return [...inUrls, ...inUrls.map(unescape), ...inFiles];
}

/** Also shortens very long lines. */
export function redact(text: string, passwords: readonly string[]): string {
  const redactor = createRedactor(passwords.flatMap((password) => [password, JSON.stringify(password).slice(1, -1)]));
  // Known passwords come first, because a pattern could replace a part of one and leave the rest unrecognized.
  const clean = (line: string): string =>
    redactor.text(patterns.reduce((rest, pattern) => rest.replace(pattern, redacted), withoutBase64(redactor.names.text(line))));
  return text.replace(privateKey, redacted).split('\n').map(clean).join('\n');
}
