/**
 * Compares a master's responses with the recorded ones, value by value and event by event. Ids, uuids, ports and pids differ on every run,
 * so they only have to map one to one across all exchanges of a cluster. Timestamps must be positive, and equal if the recorded ones were.
 */
import type { Message } from '../../../src/protocols/mesos/codec.ts';
import type { RawResponse } from './recordings.ts';

/** The comparable parts of a recorded or observed response. */
export interface Facts {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** Parsed if it is JSON, otherwise text. */
  readonly body?: unknown;
  readonly events?: readonly Message[];
}

export interface Verdict {
  /** The number of recorded values. */
  readonly recorded: number;
  /** The number of recorded values that have an observed counterpart. */
  readonly compared: number;
  readonly differences: readonly string[];
}

/** These headers describe the HTTP transport, not the Mesos protocol. */
const transportHeaders = new Set(['date', 'content-length', 'connection', 'keep-alive']);

export function headOf({ status, headers }: Pick<RawResponse, 'status' | 'headers'>): Facts {
  return {
    status,
    headers: Object.fromEntries(
      Object.entries(headers)
        .filter(([name]) => !transportHeaders.has(name))
        .toSorted(([a], [b]) => (a < b ? -1 : 1)),
    ),
  };
}

export function factsOf({ status, headers, body }: RawResponse): Facts {
  const text = body.toString('utf8');
  return { ...headOf({ status, headers }), body: headers['content-type'] === 'application/json' ? (JSON.parse(text) as unknown) : text };
}

/** Matches what differs on every run: Mesos ids, update uuids, Docker ids and the port of an address. */
const generatedId =
  /([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}(?:-[SO]\d+|-\d{4})?|(?<![A-Za-z0-9+/])[A-Za-z0-9+/]{22}==|\b[0-9a-f]{64}\b|\bnever-was-\d+|(?<=\d:)\d{4,5}\b)/;
const isTime = (path: string): boolean => / (?:timestamp|\w+_time|\w+_time nanoseconds)$/.test(path) && !path.endsWith(' build_time');
const isPortOrPid = (path: string): boolean => / (?:port|executor_pid)$/.test(path);

export class Comparison {
  readonly #observed = new Map<string, string>();
  readonly #recorded = new Map<string, string>();
  readonly #times = new Map<unknown, unknown>();

  copy(): Comparison {
    const copy = new Comparison();
    for (const [recorded, observed] of this.#observed) copy.learn(recorded, observed);
    for (const [recorded, observed] of this.#times) copy.#times.set(recorded, observed);
    return copy;
  }

  learn(recorded: string, observed: string): void {
    this.#observed.set(recorded, observed);
    this.#recorded.set(observed, recorded);
  }

  /** Replaces each recorded id in the text with its observed counterpart, if that is known. */
  translate(text: string): string {
    return text
      .split(generatedId)
      .map((part, k) => (k % 2 === 0 ? part : (this.#observed.get(mappingKey(part))?.replace('port ', '') ?? part)))
      .join('');
  }

  compare(recorded: unknown, observed: unknown): Verdict {
    const differences: string[] = [];
    const counts = { recorded: 0, compared: 0 };
    this.#walk('', recorded, observed, differences, counts);
    return { ...counts, differences };
  }

  #walk(path: string, recorded: unknown, observed: unknown, differences: string[], counts: { recorded: number; compared: number }): void {
    if (typeof recorded !== 'object' || recorded === null) {
      counts.recorded += 1;
      counts.compared += 1;
      if (!this.#isSame(path, recorded, observed)) differences.push(`${path}: recorded ${show(recorded)}, observed ${show(observed)}`);
      return;
    }
    if (typeof observed !== 'object' || observed === null || Array.isArray(observed) !== Array.isArray(recorded)) {
      counts.recorded += 1;
      differences.push(`${path}: recorded ${show(recorded)}, observed ${show(observed)}`);
      return;
    }
    const left = recorded as Message;
    const right = observed as Message;
    for (const key of Object.keys(left)) {
      if (key in right) this.#walk(`${path} ${key}`, left[key], right[key], differences, counts);
      else {
        counts.recorded += 1;
        differences.push(`${path} ${key}: recorded ${show(left[key])}, missing`);
      }
    }
    for (const key of Object.keys(right)) if (!(key in left)) differences.push(`${path} ${key}: not recorded, ${show(right[key])}`);
  }

  #isSame(path: string, recorded: unknown, observed: unknown): boolean {
    if (isTime(path)) return typeof observed === typeof recorded && Number(observed) > 0 && this.#isSameTime(recorded, observed);
    if (isPortOrPid(path)) {
      const kind = path.endsWith('port') ? 'port' : 'pid';
      return typeof observed === 'number' && this.#corresponds(`${kind} ${String(recorded)}`, `${kind} ${observed}`);
    }
    if (typeof recorded !== 'string' || typeof observed !== 'string') return recorded === observed;
    const parts = recorded.split(generatedId);
    const observedParts = observed.split(generatedId);
    return (
      parts.length === observedParts.length &&
      parts.every((part, k) =>
        k % 2 === 0 ? part === observedParts[k] : this.#corresponds(mappingKey(part), mappingKey(observedParts[k] ?? '')),
      )
    );
  }

  #isSameTime(recorded: unknown, observed: unknown): boolean {
    const known = this.#times.get(recorded);
    this.#times.set(recorded, observed);
    return known === undefined || known === observed;
  }

  #corresponds(recorded: string, observed: string): boolean {
    const known = this.#observed.get(recorded);
    const reverse = this.#recorded.get(observed);
    if (known === undefined && reverse === undefined) {
      if (kindOf(recorded) !== kindOf(observed)) return false;
      this.learn(recorded, observed);
      return true;
    }
    return known === observed && reverse === recorded;
  }
}

/** The key of an id in the mapping. A bare number that `generatedId` matched is a port. */
const mappingKey = (part: string): string => (/^\d+$/.test(part) ? `port ${part}` : part);

/** The kind of an id. An id maps only to an id of the same kind. */
function kindOf(id: string): string {
  if (/^(?:port|pid) /.test(id)) return id.replace(/\d+/, '');
  if (/^[0-9a-f]{64}$/.test(id)) return 'hex';
  return id.endsWith('==') ? 'base64' : id.replace(/^[0-9a-f-]{36}/, '').replace(/\d+/, '');
}

export function countValues(value: unknown): number {
  if (typeof value !== 'object' || value === null) return value === undefined ? 0 : 1;
  return Object.values(value).reduce((sum: number, item) => sum + countValues(item), 0);
}

const show = (value: unknown): string => {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length > 300 ? `${text.slice(0, 300)}…` : text;
};

/** Yields copies of a recorded value, each with one key or leaf changed. Timestamps, ports and pids are left alone. */
export function* tampered(value: unknown, path = ''): Generator<readonly [where: string, changed: unknown]> {
  if (typeof value === 'object' && value !== null) {
    for (const [key, inner] of Object.entries(value)) {
      for (const [where, changed] of tampered(inner, `${path} ${key}`))
        yield [where, Array.isArray(value) ? value.with(Number(key), changed) : { ...value, [key]: changed }];
      if (!Array.isArray(value))
        yield [
          `${path} ${key} (the name)`,
          Object.fromEntries(Object.entries(value).map(([name, item]) => [name === key ? `${name.slice(0, -1)}~` : name, item])),
        ];
    }
    return;
  }
  if (isTime(path) || isPortOrPid(path)) return;
  if (typeof value === 'number') yield [path, value + 1];
  else if (typeof value === 'boolean') yield [path, !value];
  else if (typeof value === 'string' && value !== '') yield [path, `${value.slice(0, -1)}${value.endsWith('~') ? '!' : '~'}`];
}
