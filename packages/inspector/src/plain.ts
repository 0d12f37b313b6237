/**
 * Everything that enters the feed passes through here. Values become plain JSON of bounded size, and secrets become `[redacted]`. Secrets
 * are detected by key, by known value and by pattern. Names of states, events and actors lose only known values.
 */
import type { Plainer } from './changes.ts';
import { defaultLimits, redacted, scannedCharacters, serialize, type Limits, type Policy } from './serialize.ts';

export { redacted };
/** A client has already truncated its values. These looser limits let them pass unchanged; otherwise later diffs would not apply. */
const recopyLimits: Limits = {
  values: 10 * defaultLimits.values,
  characters: 10 * defaultLimits.characters,
  depth: 2 * defaultLimits.depth,
};
const maxKeyLength = 200;
/** The name of a guard or an action, as opposed to its source code. */
const isName = /^[\w.$-]*(?: ×\d+)?$/;
/** Longer strings are truncated. */
const keptCharacters = 4_096;
/** Known secrets shorter than this are not searched for, because they would match harmless words. */
const minSecretLength = 6;

/** These patterns mark a key as secret. The first matches one word of the key, and the second its words joined together. */
const secretWord = /(?:password|passwd|passphrase|passcode|secret|token|cookie|credential|authori[sz]ation|jwt)s?$/;
const secretWords = /(?:api|private|signing|access|encryption)key/;
/** A key that ends in one of these words holds metadata about a secret, not the secret: `tokenCount`, `passwordPolicy`. */
const metadataSuffix =
  /^(?:counts?|types?|status|state|length|limit|size|urls?|uri|endpoint|expiry|expir(?:es|ation)|at|in|age|ms|valid|visible|required|errors?|fields?|policy|usage|used|budget|total|consent|banner)$/;
const secretNumber = /pass|secret|pin$/i;

const mayContainSecret = /BEGIN |bearer|basic|:\/\/|token|passw|secret|key|authori|eyJ|gh[pousr]_|AKIA|sk-|xox/i;
/** Patterns that are secret under any key: private keys, credentials in URLs, JSON Web Tokens, and API keys of well-known services. */
const secretPattern =
  /-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)|(?<=:\/\/)[^\s/@:]*:[^\s/@]+(?=@)|\beyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*|\b(?:gh[pousr]_\w{20,}|AKIA[A-Z\d]{16}|sk-[\w-]{20,}|xox[abprs]-[\w-]{10,})/g;
/** Matches the value after `token=`, `password: ` or `secret: '`, and that of an `Authorization` header. */
const secretAssigned =
  /(?<=\b(?:token|password|passwd|secret|api_?key|access_key)(?:=|:\s|:\s?["'])["']?)[^\s&"',;]{4,}|(?<=\bauthori[sz]ation:\s?["']?)(?:bearer|basic|digest|token)\s+[^\s"',;]+/gi;
/** Matches values that may also be ordinary words, as in "basic information" or `token:refreshed`. `isRandom` decides. */
const maybeSecret = /(?<=\b(?:bearer|basic)\s{1,8}|\b(?:token|password|passwd|secret|api_?key|access_key):)[\w.~+/=-]{8,}/gi;

/** Whether text is unlikely to be a word: it mixes letters with digits, has a capital after a lowercase letter, or has base64 symbols. */
function isRandom(text: string): boolean {
  return (/\d/.test(text) && /[a-z]/i.test(text)) || /[a-z][A-Z]/.test(text) || /[+/=]/.test(text);
}

export interface Redactor extends Plainer {
  /** For names of states, events and actors. It removes only known secret values. */
  readonly names: Plainer;
  /** For the name or the source code of a guard or an action. Code that mentions a hidden key is withheld. */
  readonly code: (text: string) => string;
  readonly isHiddenKey: (key: string) => boolean;
  /** Returns a redactor that also applies a program's own lists of keys to hide and to show. */
  readonly knowing: (keys: SecretKeys) => Redactor;
  /** Redacts these values too from now on, also in the redactors that `knowing` returned. */
  readonly addSecrets: (secrets: readonly string[]) => void;
}

/** Exact key names that override the heuristics. */
export interface SecretKeys {
  readonly hide: readonly string[];
  readonly show: readonly string[];
}

/**
 * @param secrets values to redact; each sufficiently long line of a multi-line value is also redacted on its own
 * @param rewrite applied before redaction to every text that is not a name
 * @param isIdKey whether a key is an id, whose words say nothing about its value
 */
export function createRedactor(
  secrets: readonly string[] = [],
  rewrite: (text: string) => string = (text) => text,
  isIdKey: (key: string) => boolean = () => false,
): Redactor {
  const all = new Set(secrets);
  let known = knownPattern(secrets);
  const addSecrets = (added: readonly string[]): void => {
    for (const secret of added) all.add(secret);
    known = knownPattern([...all]);
  };
  const withoutKnown = (text: string): string => (known === null ? text : text.replaceAll(known, redacted));
  const withoutPatterns = (text: string): string =>
    text.length > minSecretLength && mayContainSecret.test(text)
      ? text
          .replaceAll(secretPattern, redacted)
          .replaceAll(secretAssigned, redacted)
          .replaceAll(maybeSecret, (found) => (isRandom(found) ? redacted : found))
      : text;
  const names = plainerOf({
    text: (text) => cleanAndTruncate(text, withoutKnown),
    isHiddenKey: () => false,
    hasHiddenKeys: false,
    isSecretKey: () => false,
    isSecretNumber: () => false,
    limits: recopyLimits,
  });
  const clean = (text: string): string => withoutPatterns(withoutKnown(rewrite(text)));
  const knowing = (keys: SecretKeys): Redactor => {
    const hide = new Set([keys.hide].flat().filter((key) => key !== ''));
    const show = new Set([keys.show].flat());
    const isSecretKey = secretKeys(hide, (key) => show.has(key) || isIdKey(key));
    const plainer = plainerOf({
      text: (text) => cleanAndTruncate(text, clean),
      isHiddenKey: (key) => hide.has(key),
      hasHiddenKeys: hide.size > 0,
      isSecretKey,
      // A number under a plural key, such as `tokens`, is a count and not a secret.
      isSecretNumber: (key) => secretNumber.test(key) || (isSecretKey(key) && !key.endsWith('s')),
      limits: defaultLimits,
    });
    const code = (text: string): string =>
      !isName.test(text) && [...hide].some((key) => text.includes(key)) ? 'inline' : plainer.text(text);
    return { ...plainer, code, isHiddenKey: (key) => hide.has(key), names, knowing, addSecrets };
  };
  return knowing({ hide: [], show: [] });
}

/**
 * Redacts and truncates a text. Only the start of a long text is scanned, and the end of the scanned part is dropped, because the cut may
 * have split a secret.
 */
function cleanAndTruncate(text: string, clean: (text: string) => string): string {
  const isLong = text.length > scannedCharacters;
  const cleaned = clean(isLong ? text.slice(0, scannedCharacters) : text);
  // The 40 extra characters allow for the suffix, so that an already truncated text is not truncated again.
  if (!isLong && cleaned.length <= keptCharacters + 40) return cleaned;
  const kept = isLong ? Math.max(0, Math.min(keptCharacters, cleaned.length - keptCharacters / 2)) : keptCharacters;
  return `${cleaned.slice(0, kept)}… (${(isLong ? text.length : cleaned.length) - kept} characters more)`;
}

function isSecretName(key: string): boolean {
  const words = key
    .split(/(?<=[a-z\d])(?=[A-Z])|[^A-Za-z\d]+/)
    .map((word) => word.toLowerCase().replace(/\d+$/, ''))
    .filter((word) => word !== '');
  if (metadataSuffix.test(words.at(-1) ?? '')) return false;
  return words.some((word) => secretWord.test(word)) || secretWords.test(words.join(''));
}

function secretKeys(hide: ReadonlySet<string>, isShown: (key: string) => boolean): (key: string) => boolean {
  const keys = new Map<string, boolean>();
  return (key) => {
    if (key.length > maxKeyLength) return hide.has(key) || isSecretName(key.slice(-maxKeyLength));
    let answer = keys.get(key);
    if (answer === undefined) {
      answer = hide.has(key) || (!isShown(key) && isSecretName(key));
      // Bound the cache, because keys can be data, such as task ids.
      if (keys.size > 2_000) keys.clear();
      keys.set(key, answer);
    }
    return answer;
  };
}

function plainerOf(policy: Policy): Plainer {
  return { text: policy.text, isSecretKey: policy.isSecretKey, plain: (value, key = '') => serialize(value, key, policy) };
}

function knownPattern(secrets: readonly string[]): RegExp | null {
  const forms = new Set<string>();
  for (const secret of secrets) {
    // A PEM key may appear with or without its line breaks, so match each line too.
    for (const part of [secret, ...secret.split(/\r?\n/)]) {
      const trimmed = part.trim();
      if (trimmed.length < minSecretLength || trimmed.startsWith('-----')) continue;
      const bytes = Buffer.from(trimmed);
      for (const form of [trimmed, encodeURIComponent(trimmed), bytes.toString('base64').replace(/=+$/, ''), bytes.toString('base64url')])
        forms.add(form);
    }
  }
  if (forms.size === 0) return null;
  const longestFirst = [...forms].sort((a, b) => b.length - a.length);
  return new RegExp(longestFirst.map((form) => form.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`)).join('|'), 'g');
}
