/**
 * The one way by which anything enters the feed: values become plain JSON of bounded size, and secrets become `[redacted]`, by
 * the key that they stand under, by the values that are known to be secret, and by what secrets look like. Names – of states,
 * events, actors – and numbers are none: they stay.
 */
import { comparedDepth, comparedItems, type Plainer } from './changes.ts';
import type { Json } from './feed-format.ts';

export const redacted = '[redacted]';
/** Stands in a value for what JSON has no word for: the name of its class. */
const typeKey = '@type';
/** Longer texts are cut. */
const keptCharacters = 4_096;
/** A known secret shorter than this is not looked for: it would be found in harmless words. */
const shortestSecret = 6;

/** A word in a key under which a secret stands, and keys of several words. */
const secretWord = /(?:password|passwd|passphrase|passcode|secret|token|cookie|credential|authori[sz]ation|jwt)s?$/;
const secretWords = /(?:api|private|signing|access|encryption)key/;
/** What a key speaks of that has a secret's name in it, but ends so: `tokenCount`, `passwordPolicy`. */
const aboutSecret =
  /^(?:counts?|types?|status|state|length|limit|size|urls?|uri|endpoint|expiry|expir(?:es|ation)|at|in|age|ms|valid|visible|required|errors?|fields?|policy|usage|used|budget|total|consent|banner)$/;
const secretNumber = /pass|secret|pin$/i;

const mayHide = /BEGIN |bearer|basic|:\/\/|token|passw|secret|key|authori|eyJ|gh[pousr]_|AKIA|sk-|xox/i;
/** What secrets look like wherever they stand: private keys, passwords in addresses, JSON Web Tokens, keys of well-known services. */
const secretLook =
  /-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)|(?<=:\/\/)[^\s/@:]*:[^\s/@]+(?=@)|\beyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*|\b(?:gh[pousr]_\w{20,}|AKIA[A-Z\d]{16}|sk-[\w-]{20,}|xox[abprs]-[\w-]{10,})/g;
/** After `token=`, `password: `, `secret: '`, and in a header's `Authorization: Basic …`. */
const secretAssigned =
  /(?<=\b(?:token|password|passwd|secret|api_?key|access_key)(?:=|:\s|:\s?["'])["']?)[^\s&"',;]{4,}|(?<=\bauthori[sz]ation:\s?["']?)(?:bearer|basic|digest|token)\s+[^\s"',;]+/gi;
/** Where the same may as well be words, such as "basic information" or the event `token:refreshed`. */
const maybeSecret = /(?<=\b(?:bearer|basic)\s+|\b(?:token|password|passwd|secret|api_?key|access_key):)[\w.~+/=-]{8,}/gi;

/** No word of a language: letters with digits in them, or with capitals after small ones. */
function isRandom(text: string): boolean {
  return (/\d/.test(text) && /[a-z]/i.test(text)) || /[a-z][A-Z]/.test(text) || /[+/=]/.test(text);
}

export interface Redactor extends Plainer {
  /** For names – of states, events, actors: of them only known secrets are taken away. */
  readonly names: Plainer;
  /** The same redactor for a program that knows better which of its keys hold secrets. */
  readonly knowing: (keys: SecretKeys) => Redactor;
  /** Redacts these values too from now on, also in the redactors that `knowing` returned. */
  readonly addSecrets: (secrets: readonly string[]) => void;
}

/** Keys as they are written, whatever they sound like. */
export interface SecretKeys {
  readonly hide: readonly string[];
  readonly show: readonly string[];
}

/**
 * @param secrets values that must never leave: whole texts; each line of them that is long enough is looked for, too
 * @param rewrite applied before redaction to every text that is not a name
 */
export function createRedactor(secrets: readonly string[] = [], rewrite: (text: string) => string = (text) => text): Redactor {
  const all = new Set(secrets);
  let known = knownPattern(secrets);
  const addSecrets = (added: readonly string[]): void => {
    for (const secret of added) all.add(secret);
    known = knownPattern([...all]);
  };
  const withoutKnown = (text: string): string => (known === null ? text : text.replaceAll(known, redacted));
  const withoutLooks = (text: string): string =>
    text.length > shortestSecret && mayHide.test(text)
      ? text
          .replaceAll(secretLook, redacted)
          .replaceAll(secretAssigned, redacted)
          .replaceAll(maybeSecret, (found) => (isRandom(found) ? redacted : found))
      : text;
  const names = plainerOf(
    (text) => cut(withoutKnown(text)),
    () => false,
  );
  const knowing = (keys: SecretKeys): Redactor => ({
    ...plainerOf((text) => cut(withoutLooks(withoutKnown(rewrite(text)))), secretKeys(keys)),
    names,
    knowing,
    addSecrets,
  });
  return knowing({ hide: [], show: [] });
}

function cut(text: string): string {
  return text.length <= keptCharacters ? text : `${text.slice(0, keptCharacters)}… (${text.length - keptCharacters} characters more)`;
}

function isSecretName(key: string): boolean {
  const words = key
    .split(/(?<=[a-z\d])(?=[A-Z])|[^A-Za-z\d]+/)
    .map((word) => word.toLowerCase().replace(/\d+$/, ''))
    .filter((word) => word !== '');
  if (aboutSecret.test(words.at(-1) ?? '')) return false;
  return words.some((word) => secretWord.test(word)) || secretWords.test(words.join(''));
}

function secretKeys({ hide, show }: SecretKeys): (key: string) => boolean {
  const keys = new Map<string, boolean>();
  return (key) => {
    let answer = keys.get(key);
    if (answer === undefined) {
      answer = hide.includes(key) || (!show.includes(key) && isSecretName(key));
      // Keys that are data, such as task ids, must not fill the memory.
      if (keys.size > 2_000) keys.clear();
      keys.set(key, answer);
    }
    return answer;
  };
}

function plainerOf(text: (text: string) => string, isSecretKey: (key: string) => boolean): Plainer {
  /** @param isSecret whether it stands under the key of a secret, however deep */
  const plain = (value: unknown, key: string, depth: number, isSecret: boolean): Json => {
    switch (typeof value) {
      case 'string':
        return isSecret ? redacted : text(value);
      case 'number':
        return isSecret && secretNumber.test(key) ? redacted : Number.isFinite(value) ? value : String(value);
      case 'boolean':
        return value;
      case 'object':
        return value === null ? null : depth >= comparedDepth ? '…' : plainObject(value, key, depth, isSecret);
      case 'function':
        return `ƒ ${text(value.name)}()`;
      case 'symbol':
        return text(value.toString());
      case 'bigint':
        return isSecret ? redacted : `${value}n`;
      default:
        return null;
    }
  };

  const plainObject = (value: object, key: string, depth: number, isSecret: boolean): Json => {
    if (Array.isArray(value)) return list(value, key, depth, isSecret);
    if (value instanceof Error) return plainError(value, depth, isSecret);
    if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return `[${value.byteLength} bytes]`;
    if (value instanceof Map) {
      const isNamed = [...value.keys()].every((name) => typeof name === 'string');
      return isNamed
        ? record({ [typeKey]: 'Map', ...Object.fromEntries(value as Map<string, unknown>) }, depth, isSecret)
        : record({ [typeKey]: 'Map', entries: [...value] }, depth, isSecret);
    }
    if (value instanceof Set) return record({ [typeKey]: 'Set', values: [...value] }, depth, isSecret);
    if (value instanceof RegExp) return plain(String(value), key, depth, isSecret);
    if ('sessionId' in value && 'getSnapshot' in value) return { '@actor': String(value.sessionId) };
    if ('toJSON' in value && typeof value.toJSON === 'function') {
      const json = (value.toJSON as () => unknown)();
      // Of a date that is none JSON says nothing.
      return plain(json === null && 'getTime' in value ? 'Invalid Date' : json, key, depth + 1, isSecret);
    }
    const { constructor } = value;
    // What is an instance of a class says of which.
    const isPlain = (constructor as unknown) === undefined || constructor === Object || typeof constructor !== 'function';
    return record(isPlain ? (value as Readonly<Record<string, unknown>>) : { [typeKey]: constructor.name, ...value }, depth, isSecret);
  };

  const list = (items: readonly unknown[], key: string, depth: number, isSecret: boolean): Json => {
    const kept = items.slice(0, comparedItems).map((item) => plain(item, key, depth + 1, isSecret));
    return items.length > comparedItems ? [...kept, `… (${items.length - comparedItems} more)`] : kept;
  };

  const record = (value: Readonly<Record<string, unknown>>, depth: number, isSecret: boolean): Json => {
    const result: Record<string, Json> = {};
    let count = 0;
    for (const name of Object.keys(value)) {
      const inner = value[name];
      if (inner === undefined) continue;
      count += 1;
      if (count > comparedItems) {
        result['…'] = `(${Object.keys(value).length - comparedItems} more)`;
        break;
      }
      // Defined, not assigned: `__proto__` is a key like any other.
      Object.defineProperty(result, text(name), {
        value: plain(inner, name, depth + 1, name !== typeKey && (isSecret || isSecretKey(name))),
        enumerable: true,
        configurable: true,
        writable: true,
      });
    }
    return result;
  };

  const plainError = (error: Error, depth: number, isSecret: boolean): Json => {
    const { name, message, cause, stack: _stack, ...own } = error as Error & Record<string, unknown>;
    return record({ [typeKey]: name, message, ...own, cause }, depth, isSecret);
  };

  return {
    text,
    isSecretKey,
    plain: (value, key = '') => {
      try {
        return plain(value, key, 0, isSecretKey(key));
      } catch {
        // A getter or a toJSON that throws.
        return '[unreadable]';
      }
    },
  };
}

function knownPattern(secrets: readonly string[]): RegExp | null {
  const forms = new Set<string>();
  for (const secret of secrets) {
    // Keys are written with line ends in some places and without in others.
    for (const part of [secret, ...secret.split(/\r?\n/)]) {
      const trimmed = part.trim();
      if (trimmed.length < shortestSecret || trimmed.startsWith('-----')) continue;
      const bytes = Buffer.from(trimmed);
      for (const form of [trimmed, encodeURIComponent(trimmed), bytes.toString('base64').replace(/=+$/, ''), bytes.toString('base64url')])
        forms.add(form);
    }
  }
  if (forms.size === 0) return null;
  const longestFirst = [...forms].sort((a, b) => b.length - a.length);
  return new RegExp(longestFirst.map((form) => form.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`)).join('|'), 'g');
}
