/** Removes secrets from a report. Regent's own are found by their form, because they cannot be looked up while the cluster is down. */
import { statSync } from 'node:fs';
import { unescape } from 'node:querystring';
import { createRedactor, redacted } from '#inspector/plain.ts';
import { attempt } from '../../util/attempt.ts';
import { tryRead } from '../../util/files.ts';

export type SettingValues = Readonly<Record<string, string | undefined>>;

const maxSecretFileBytes = 4 * 1024 ** 2;

const passwordInUrl = /(?<=:\/\/[^\s:@/]*:)(?:(?!:\/\/)\S)+(?=@)/g;

/** For each setting that names a file with passwords, where they are in it. */
const passwordsInFile: Readonly<Record<string, RegExp>> = {
  'mesos-secret-file': /.+/g,
  'infra-etcd-login': /(?<=:).+/g,
  'oidc-secret-file': /.+/g,
  'backup-password-file': /.+/g,
  'backup-credentials-file': new RegExp(String.raw`(?<=(?:KEY|KEY_ID|TOKEN)\s*=\s*["']?)[^\s"']+|${passwordInUrl.source}`, 'g'),
  notify: /https?:\/\/[^\s"',\]]+|(?<=password: +["']?)[^\s"'][^\n"']*/g,
  requirements: passwordInUrl,
};

/** Bounded, so that a key without its end does not swallow the rest of a log. */
const privateKey = /-----BEGIN [A-Z ]*PRIVATE KEY-----[^]{0,16384}?-----END [A-Z ]*PRIVATE KEY-----/g;
const secretWords = 'token|passw(?:or)?d|passphrase|_pass|secret|cookie|signature|(?:api|access|private|secret)[_-]?key(?:_id)?';
/** The name itself is already gone if it is also a known password. */
const secretName = `(?:${secretWords}|${RegExp.escape(redacted)})`;
/** An option or variable with its separator, in a shell command or in JSON. */
const loginName = String.raw`(?:--user|_USER|[\s"]-u)(?:[= ]|: |\\?"[:,]\s?)`;

/** These complement the inspector's patterns, which leave more of a program's data readable. */
const patterns: readonly RegExp[] = [
  // A URL's user may be a token, and its password may contain any character.
  /(?<=:\/\/)(?:(?!:\/\/|",")\S)+(?=@)/g,
  // Package indexes and download links have tokens in folder names, and in parameters of any name.
  /(?<=\/)[^\s"/]{12,}(?=\/)(?<=https?:\/\/[^\s"/]+\/[^\s"]*)/g,
  /(?<=[?&][\w.%-]+=)[^\s&"]+/g,
  // A proxy is often written without a scheme.
  /(?<=(?:^|[\s="'])[\w.%-]+:)(?!\d+[,=])[^\s/"']+(?=@[\w.-])/g,
  // A login as `user:password`, with or without quotes.
  new RegExp(String.raw`(?<=${loginName}\\?"[^\s:"]+:)[^"]+|(?<=${loginName}'[^\s:']+:)[^']+|(?<=${loginName}[^\s:"]+:)[^\s"]+`, 'g'),
  new RegExp(String.raw`(?<=${secretName}\\?"?\s?[:=]\s?\\?"|--[\w-]*${secretName}\\?",\s?\\?")(?:[^"\\]|\\.)+`, 'gi'),
  new RegExp(String.raw`(?<=${secretName}'?\s?[:=]\s?')[^']+`, 'gi'),
  new RegExp(String.raw`(?<=${secretName}(?:=| = )|(?:${secretWords}): |--[\w-]*${secretName} )[^\s&"']+`, 'gi'),
  /(?<=(?:authorization|cookie)\\?"?:\s?\\?"?)[^"]+/gi,
  // Regent's tokens and passwords.
  /[\da-f]{32,}/gi,
];

const hasBothCases = (text: string): boolean => [/[A-Z]/g, /[a-z]/g].every((kind) => (text.match(kind)?.length ?? 0) >= 5);

/** Redacts keys in base64 or base64url, and single lines of PEM. Paths and identifiers rarely mix both cases for this long. */
const withoutBase64 = (text: string): string =>
  [/[A-Za-z\d+/]{40,}=*/g, /[\w-]{32,}/g].reduce(
    (rest, encoded) => rest.replace(encoded, (run) => (hasBothCases(run) && /[\d+=]/.test(run) ? redacted : run)),
    text,
  );

/** Removes the last word of a truncated line. It may be the start of a secret, which no pattern recognizes. */
const withoutCutWord = (line: string): string =>
  line.endsWith(' characters more)') ? line.replace(/(?<=^|[\s"])[^\s"]*(?=… \(\d+ characters more\)$)/, '') : line;

/** The values of the variables that are named like secrets, and the passwords in the URLs of all. */
export function passwordsIn(variables: SettingValues): readonly string[] {
  const isSecret = new RegExp(`(?:${secretWords})$`, 'i');
  return Object.entries(variables).flatMap(([name, value = '']) =>
    isSecret.test(name) ? value : (value.match(passwordInUrl) ?? []).flatMap((password) => [password, unescape(password)]),
  );
}

/** The passwords that the user chose: those in the settings' URLs, and in the files that they name if this machine has them. */
export function passwordsOf(values: SettingValues): readonly string[] {
  const inFiles = Object.entries(passwordsInFile).flatMap(([flag, pattern]) => {
    const path = values[flag];
    if (path === undefined) return [];
    const stats = attempt(() => statSync(path));
    // The user may have given the password instead of its file.
    if (stats === null) return flag === 'requirements' ? [] : path;
    return (stats.isFile() && stats.size <= maxSecretFileBytes && tryRead(path)?.match(pattern)) || [];
  });
  return [...passwordsIn(values), ...inFiles];
}

/** Redacts these passwords and anything that looks like a secret, and shortens very long lines. */
export function redact(text: string, passwords: readonly string[]): string {
  const redactor = createRedactor(passwords.flatMap((password) => [password, JSON.stringify(password).slice(1, -1)]));
  const clean = (line: string): string => {
    // Known passwords come first, because a pattern could replace a part of one and leave the rest unrecognized.
    const withoutKnown = withoutCutWord(redactor.names.text(line));
    return redactor.text(patterns.reduce((rest, pattern) => rest.replace(pattern, redacted), withoutBase64(withoutKnown)));
  };
  return text.replace(privateKey, redacted).split('\n').map(clean).join('\n');
}
