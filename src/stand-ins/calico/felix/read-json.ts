/** Validating accessors for parsed JSON. */
import { isRecord } from '../../../util/json.ts';

/** Thrown for an invalid resource, which Felix then ignores. */
export class InvalidResourceError extends Error {
  override readonly name = 'Unreadable';
}

export type Json = Readonly<Record<string, unknown>>;

export function record(value: unknown, what: string): Json {
  if (!isRecord(value)) throw new InvalidResourceError(`${what} is not an object`);
  return value;
}

/** Treats a missing value as an empty list. */
export function list(value: unknown): readonly unknown[] {
  if (value === undefined || value === null) return [];
  if (!Array.isArray(value)) throw new InvalidResourceError('a list was expected');
  return value;
}

/** Returns `undefined` unless the value is a non-empty string. */
export function text(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined;
}

export function number(value: unknown): number | undefined {
  return typeof value === 'number' ? value : undefined;
}

/** Reads a map of labels, dropping values that are not strings. */
export function texts(value: unknown): ReadonlyMap<string, string> {
  if (value === undefined || value === null) return new Map();
  return new Map(Object.entries(record(value, 'labels')).filter((entry): entry is [string, string] => typeof entry[1] === 'string'));
}
