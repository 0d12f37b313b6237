/**
 * Copies any value into JSON with bounded work and size. The walk is breadth-first, so one huge member cannot crowd out its siblings. It
 * calls no getters except those of the DOM, and a member that throws is marked unreadable without affecting the others.
 */
import { comparedDepth, comparedItems } from './changes.ts';
import type { Json } from './feed-format.ts';
import { summaryOf } from './host-objects.ts';
import { realClock } from './real-clock.ts';

export const redacted = '[redacted]';
/** Holds the class name of a value that JSON has no type for. */
const typeKey = '@type';
const omitted = '…';

export interface Limits {
  readonly values: number;
  readonly characters: number;
  readonly depth: number;
}
export const defaultLimits: Limits = { values: 5_000, characters: 100_000, depth: comparedDepth };

export interface Policy {
  /** Redacts and shortens a string. */
  readonly text: (text: string) => string;
  /** Nothing under such a key is read. */
  readonly isHiddenKey: (key: string) => boolean;
  /** Whether any key is hidden. */
  readonly hasHiddenKeys: boolean;
  /** Strings under such a key are redacted, at any depth. */
  readonly isSecretKey: (key: string) => boolean;
  /** Whether to redact a number with this key. It is consulted only at or below a secret key. */
  readonly isSecretNumber: (key: string) => boolean;
  readonly limits: Limits;
}

/** An object whose members are still to be copied. */
interface Pending {
  readonly source: object;
  readonly parent: Pending | null;
  readonly depth: number;
  readonly key: string;
  readonly isSecret: boolean;
  readonly members: Members;
  readonly copy: Json[] | Record<string, Json>;
}

interface Members {
  readonly count: number;
  /** `null` for a list. */
  readonly names: readonly string[] | null;
  readonly at: (index: number) => unknown;
  readonly type?: string;
  /** How many items were enumerated, for the work budget. Default: the length of `names`. */
  readonly listed?: number;
}

/** An entry of a Map with keys of any type. */
class MapEntry {
  readonly pair: readonly [unknown, unknown];
  constructor(pair: readonly [unknown, unknown]) {
    this.pair = pair;
  }
}

const unreadable = '[unreadable]';
const getter = '[getter]';
/** The longest prototype chain that is followed, because a Proxy can report an endless one. */
const maxPrototypeDepth = 20;
const largestBigint = 10n ** 100n;
/** Redaction scans more of a long string than it keeps. */
export const scannedCharacters = 8_192;

export function serialize(root: unknown, rootKey: string, policy: Policy): Json {
  const { isHiddenKey, isSecretKey, isSecretNumber, limits } = policy;
  const queue: Pending[] = [];
  let { values, characters } = limits;

  const text = (raw: string): string => {
    characters -= Math.min(raw.length, scannedCharacters);
    return policy.text(raw);
  };

  const copyOf = (value: unknown, key: string, parent: Pending | null, isSecret: boolean): Json => {
    switch (typeof value) {
      case 'string':
        return isSecret ? redacted : text(value);
      case 'number':
        return isSecret && isSecretNumber(key) ? redacted : Number.isFinite(value) ? value : String(value);
      case 'boolean':
        return value;
      case 'object':
        return value === null ? null : copyOfObject(value, key, parent, isSecret);
      case 'function':
        return `ƒ ${text(nameOf(value, ''))}()`;
      case 'symbol':
        return isSecret ? redacted : text(value.toString());
      case 'bigint':
        return isSecret ? redacted : value > largestBigint || value < -largestBigint ? '[large bigint]' : text(`${value}n`);
      default:
        return null;
    }
  };

  const copyOfObject = (source: object, key: string, parent: Pending | null, isSecret: boolean): Json => {
    const depth = parent === null ? 0 : parent.depth + 1;
    for (let above = parent; above !== null; above = above.parent) if (above.source === source) return '[circular]';
    if (depth >= limits.depth) return omitted;
    const shown = substituteFor(source, policy.hasHiddenKeys);
    if (typeof shown !== 'object' || shown === null) return copyOf(shown, key, parent, isSecret);
    const members = membersOf(shown, isHiddenKey);
    // Enumerating the keys counts against the budget, whether or not they are copied.
    values -= (members.listed ?? members.names?.length ?? 0) / 10;
    const copy = members.names === null ? [] : members.type === undefined ? {} : { [typeKey]: text(members.type) };
    queue.push({ source, parent, depth, key, isSecret, members, copy });
    return copy;
  };

  const fill = (pending: Pending): void => {
    const { source, members, copy } = pending;
    // Allow one extra member for the truncation marker, so that copying an already truncated value does not truncate it again.
    const kept = members.count > comparedItems + 1 ? comparedItems : members.count;
    let index = 0;
    for (; index < kept && values > 0 && characters > 0; index += 1) {
      values -= 1;
      const entryKey = source instanceof MapEntry && index === 1 ? source.pair[0] : undefined;
      const name = members.names?.[index] ?? (typeof entryKey === 'string' || typeof entryKey === 'number' ? String(entryKey) : undefined);
      let member: Json;
      try {
        const value = members.at(index);
        if (value === undefined && members.names !== null) continue;
        if (name === undefined) member = copyOf(value, pending.key, pending, pending.isSecret);
        else member = isHiddenKey(name) ? redacted : copyOf(value, name, pending, pending.isSecret || isSecretKey(name));
      } catch {
        member = unreadable;
      }
      if (Array.isArray(copy)) copy.push(member);
      else put(copy, text(name ?? ''), member);
    }
    if (index === members.count) return;
    const rest = `(${members.count - index} more)`;
    if (Array.isArray(copy)) copy.push(`${omitted} ${rest}`);
    else copy[omitted] = rest;
  };

  if (isHiddenKey(rootKey)) return redacted;
  try {
    const result = copyOf(root, rootKey, null, isSecretKey(rootKey));
    for (const pending of queue) fill(pending);
    return result;
  } catch {
    return unreadable;
  }
}

function put(record: Record<string, Json>, key: string, value: Json): void {
  if (key === '__proto__') Object.defineProperty(record, key, { value, enumerable: true, configurable: true, writable: true });
  else record[key] = value;
}

const textualTypes = new Set(['[object Date]', '[object URL]']);
/** The `toJSON` functions that were slow. They are not called again, because a call cannot be interrupted. */
const slowConverters = new WeakSet<object>();
const slowMs = 20;

/** Returns the value to serialize instead of an object, such as a summary or the result of `toJSON`; by default the object itself. */
function substituteFor(value: object, hasHiddenKeys: boolean): unknown {
  if (Array.isArray(value) || value instanceof Error) return value;
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return `[${value.byteLength} bytes]`;
  if (value instanceof RegExp || value instanceof String) return String(value);
  const sessionId = 'getSnapshot' in value ? memberOf(value, 'sessionId') : undefined;
  if (typeof sessionId === 'string') return { '@actor': sessionId };
  const summary = summaryOf(value);
  if (summary !== undefined) return summary;
  const toJson = 'toJSON' in value ? inheritedOf(value, 'toJSON') : undefined;
  if (typeof toJson !== 'function') return value;
  if (textualTypes.has(Object.prototype.toString.call(value))) return toJson.call(value) ?? 'Invalid Date';
  // Skip `toJSON` if any key is hidden, because it could return that key's value under another name.
  if (hasHiddenKeys || slowConverters.has(toJson)) return value;
  const startMs = realClock.now();
  const json: unknown = toJson.call(value);
  if (realClock.now() - startMs > slowMs) slowConverters.add(toJson);
  return json;
}

function membersOf(value: object, isHiddenKey: Policy['isHiddenKey']): Members {
  if (Array.isArray(value)) return { count: Number(value.length), names: null, at: (index) => memberOf(value, index) };
  if (value instanceof MapEntry) return { count: 2, names: null, at: (index) => value.pair[index] };
  if (value instanceof Map) {
    const pairs = firstOf(value as Map<unknown, unknown>);
    const names = pairs.map(([name]) => name);
    if (names.every((name) => typeof name === 'string')) return { count: value.size, names, at: (index) => pairs[index]?.[1], type: 'Map' };
    const entries = pairs.map((pair) => new MapEntry(pair));
    return { count: 1, names: ['entries'], at: () => padded(entries, value.size), type: 'Map', listed: pairs.length };
  }
  if (value instanceof Set) {
    const listed = Math.min(value.size, comparedItems);
    return { count: 1, names: ['values'], at: () => padded(firstOf(value), value.size), type: 'Set', listed };
  }
  const { names, count } = keysOf(value);
  if (value instanceof Error) {
    const all = ['message', ...names.filter((name) => !['name', 'message', 'stack', 'cause'].includes(name)), 'cause'];
    const isOfDom = Object.prototype.toString.call(value) === '[object DOMException]';
    const at = (index: number): unknown =>
      index > 0 ? memberOf(value, all[index] ?? '') : isOfDom ? value.message : inheritedOf(value, 'message');
    const type = isHiddenKey('name') ? 'Error' : isOfDom ? value.name : nameOf(value, 'Error');
    return { count: all.length + count - names.length, names: all, at, type };
  }
  const prototype = Object.getPrototypeOf(value) as { readonly constructor?: unknown } | null;
  const type = typeof prototype?.constructor === 'function' ? nameOf(prototype.constructor, 'Object') : 'Object';
  return { count, names, at: (index) => memberOf(value, names[index] ?? ''), ...(type !== 'Object' && { type }) };
}

function memberOf(owner: object, key: string | number): unknown {
  const property = Object.getOwnPropertyDescriptor(owner, key);
  return property?.get === undefined ? property?.value : getter;
}

/**
 * Like `memberOf`, but searches the prototype chain. Reading descriptors keeps a Proxy, such as an RPC client, from inventing the member.
 */
function inheritedOf(value: object, key: string): unknown {
  let owner: object | null = value;
  for (let depth = 0; owner !== null && depth < maxPrototypeDepth; depth += 1) {
    if (Object.hasOwn(owner, key)) return memberOf(owner, key);
    owner = Object.getPrototypeOf(owner) as object | null;
  }
  return undefined;
}

function nameOf(value: object, otherwise: string): string {
  const name = inheritedOf(value, 'name');
  return typeof name === 'string' && name !== getter ? name : otherwise;
}

function firstOf<Item>(items: Iterable<Item>): Item[] {
  const first: Item[] = [];
  for (const item of items) if (first.push(item) > comparedItems) break;
  return first;
}

/** The first items of a collection, followed by a count of the omitted ones. */
function padded(first: readonly unknown[], size: number): readonly unknown[] {
  return size === first.length ? first : [...first.slice(0, comparedItems), `${omitted} (${size - comparedItems} more)`];
}

interface Keys {
  readonly names: readonly string[];
  readonly count: number;
}

/**
 * Caches the keys of objects that have very many. JavaScript cannot list only the first keys, so a listing is reused for 100 times as long
 * as it took.
 */
const wideObjects = new WeakMap<object, Keys & { readonly untilMs: number }>();
const wideKeys = 10_000;

function keysOf(value: object): Keys {
  const known = wideObjects.get(value);
  const startMs = realClock.now();
  if (known !== undefined && startMs < known.untilMs) return known;
  const names = Object.keys(value);
  if (names.length <= wideKeys) return { names, count: names.length };
  const keys = { names: names.slice(0, comparedItems + 1), count: names.length };
  wideObjects.set(value, { ...keys, untilMs: startMs + Math.max(1_000, 100 * (realClock.now() - startMs)) });
  return keys;
}
