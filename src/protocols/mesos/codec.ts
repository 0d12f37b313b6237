/**
 * Encodes and decodes Mesos v1 messages. A decoded message has the shape of Mesos' JSON: snake_case fields, enums by name, bytes in base64,
 * and 64-bit integers as numbers if that is exact, otherwise as decimal strings. Unknown fields survive a round trip in one encoding.
 */
import type { Messages } from './generated/messages.ts';
import { decodeProtobuf, encodeProtobuf } from './protobuf.ts';
import { isInteger64Field } from './schema.ts';

export type Encoding = 'protobuf' | 'json';

export const mediaTypes: Readonly<Record<Encoding, string>> = {
  protobuf: 'application/x-protobuf',
  json: 'application/json',
};

export type MessageType = keyof Messages | 'master.Call' | 'master.Response' | 'master.Event';

/** A message in the shape of Mesos' JSON. */
export type Message = { [field: string]: unknown };

/** The bytes cannot be decoded as the given type, or the message cannot be encoded. */
export class CodecError extends Error {
  constructor(type: string, cause: unknown) {
    super(`not a ${type}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
    this.name = 'CodecError';
  }
}

/** Encodes a message. Properties that the type does not declare are written only in JSON. Throws `CodecError`. */
export function encode(type: MessageType, message: Message, encoding: Encoding): Uint8Array {
  try {
    return encoding === 'json' ? new TextEncoder().encode(toJson(message)) : encodeProtobuf(type, message);
  } catch (error) {
    throw new CodecError(type, error);
  }
}

/** Decodes the message in `bytes`, from `start` up to `end`. JSON is not validated against the type. Throws `CodecError`. */
export function decode(type: MessageType, bytes: Uint8Array, encoding: Encoding, start = 0, end = bytes.length): Message {
  try {
    const record = bytes.subarray(start, end);
    if (encoding === 'protobuf') return decodeProtobuf(type, record);
    const value = fromJson(new TextDecoder('utf-8', { fatal: true }).decode(record));
    if (typeof value !== 'object' || value === null || Array.isArray(value)) throw new Error('not an object');
    return value as Message;
  } catch (error) {
    throw new CodecError(type, error);
  }
}

/**
 * Parses JSON without rounding integers. An unsafe integer becomes a decimal string if Mesos has a 64-bit field of that name, and
 * otherwise a raw JSON value, which is serialized unchanged.
 */
export function fromJson(text: string): unknown {
  // Most messages have no such integer, and parsing with a reviver takes several times as long.
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (key, value: unknown, { source }) => {
    if (typeof value !== 'number' || Number.isSafeInteger(value) || source === undefined || !/^-?\d+$/.test(source)) return value;
    return isInteger64Field(key) ? source : JSON.rawJSON(source);
  });
}

/** Serializes to JSON. A large decimal string in a 64-bit field is written as a number. */
export function toJson(value: unknown): string {
  // Quotes inside a string are escaped, so the pattern matches only a key and its value.
  return JSON.stringify(value).replaceAll(/"(\w+)":"(-?\d{16,20})"/g, (pair, key: string, digits: string) =>
    isInteger64Field(key) ? `"${key}":${digits}` : pair,
  );
}
