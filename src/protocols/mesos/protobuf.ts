/**
 * Converts between messages in the shape of Mesos' JSON and the objects that protobufjs encodes and decodes. Its own `fromObject` and
 * `toObject` do not fit: they drop unknown fields, and coerce or drop invalid values instead of rejecting them.
 */
import protobuf from 'protobufjs';
import { fieldsOf, typeOf, type Field } from './schema.ts';

/** The key under which a decoded message keeps the fields that its type does not declare, as their original bytes. */
export const unknownFields: unique symbol = Symbol('unknown fields');

type PlainMessage = { [field: string]: unknown; [unknownFields]?: Uint8Array };
type WireMessage = { [field: string]: unknown; $unknowns?: Uint8Array[] };

/** A field of two bytes can take 200 bytes of heap, so a limit on the size of the input is not enough. */
const maxFields = 2_000_000;

const integerRanges: Readonly<Record<string, readonly [min: bigint, max: bigint]>> = {
  int32: [-(2n ** 31n), 2n ** 31n - 1n],
  uint32: [0n, 2n ** 32n - 1n],
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
  uint64: [0n, 2n ** 64n - 1n],
};

/** Throws if the bytes are malformed, lack a required field, exceed `maxFields` or nest more than 100 messages (protobufjs's limit). */
export function decodeProtobuf(type: string, bytes: Uint8Array): PlainMessage {
  const reader = protobuf.Reader.create(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  reader.discardUnknown = false;
  let fieldCount = 0;
  reader.tag = (): number => {
    fieldCount += 1;
    if (fieldCount > maxFields) throw new Error(`more than ${maxFields} fields`);
    return protobuf.Reader.prototype.tag.call(reader);
  };
  return fromWire(type, typeOf(type).decode(reader));
}

/** Throws an error that names the field if a value is missing or does not fit its type. */
export function encodeProtobuf(type: string, message: PlainMessage): Uint8Array {
  // The result is a copy, because the writer's buffer may be a slice of a shared pool.
  return new Uint8Array(typeOf(type).encode(toWire(type, message)).finish());
}

function fromWire(type: string, wire: WireMessage): PlainMessage {
  const message: PlainMessage = {};
  for (const [name, field] of fieldsOf(type)) {
    // protobufjs keeps defaults on the prototype, and gives every instance its own empty lists and maps.
    if (!Object.hasOwn(wire, name)) {
      // protobufjs omits this check for a map entry without a value.
      if (field.label === 'required') throw new Error(`${type}.${name} is missing`);
    } else if (field.label === 'repeated') {
      const items = wire[name] as readonly unknown[];
      if (items.length > 0) message[name] = items.map((item) => valueFromWire(field, item));
    } else if (field.label === 'map') {
      const entries = Object.entries(wire[name] as object);
      if (entries.length > 0) message[name] = Object.fromEntries(entries.map(([key, item]) => [key, valueFromWire(field, item)]));
    } else message[name] = valueFromWire(field, wire[name]);
  }
  if (wire.$unknowns !== undefined) message[unknownFields] = Buffer.concat(wire.$unknowns);
  return message;
}

function valueFromWire({ kind, type, values }: Field, value: unknown): unknown {
  if (kind === 'message') return fromWire(type, value as WireMessage);
  if (kind === 'enum') return Object.keys(values).find((name) => values[name] === value) ?? value;
  if (type === 'bytes') return (value as Buffer).toString('base64');
  if (type !== 'int64' && type !== 'uint64') return value;
  const digits = String(value);
  return Number.isSafeInteger(Number(digits)) ? Number(digits) : digits;
}

function toWire(type: string, message: PlainMessage): WireMessage {
  const wire: WireMessage = {};
  for (const [name, field] of fieldsOf(type)) {
    const value = message[name];
    if (value !== undefined && value !== null) wire[name] = fieldToWire(field, value, `${type}.${name}`);
    else if (field.label === 'required') throw new Error(`${type}.${name} is missing`);
  }
  if (message[unknownFields] !== undefined) wire.$unknowns = [message[unknownFields]];
  return wire;
}

function fieldToWire(field: Field, value: unknown, path: string): unknown {
  if (field.label === 'repeated') {
    if (!Array.isArray(value)) throw invalid(path, value, 'a list');
    return Array.from(value, (item) => valueToWire(field, item, path));
  }
  if (field.label !== 'map') return valueToWire(field, value, path);
  if (!isObject(value)) throw invalid(path, value, 'a map');
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key.toWellFormed(), valueToWire(field, item, path)]));
}

function valueToWire({ kind, type, values }: Field, value: unknown, path: string): unknown {
  if (kind === 'message') {
    if (!isObject(value)) throw invalid(path, value, 'a message');
    return toWire(type, value);
  }
  if (kind === 'enum') {
    if (typeof value === 'number') return integerToWire('int32', value, path);
    if (typeof value !== 'string' || !Object.hasOwn(values, value)) throw invalid(path, value, `one of ${Object.keys(values).join(', ')}`);
    return values[value];
  }
  switch (type) {
    case 'string':
      if (typeof value !== 'string') throw invalid(path, value, 'a string');
      // protobufjs would write a lone surrogate as invalid UTF-8.
      return value.toWellFormed();
    case 'bytes':
      if (typeof value !== 'string') throw invalid(path, value, 'a base64 string');
      return Buffer.from(value, 'base64');
    case 'bool':
      if (typeof value !== 'boolean') throw invalid(path, value, 'a boolean');
      return value;
    case 'double':
      if (typeof value !== 'number') throw invalid(path, value, 'a number');
      return value;
    default:
      return integerToWire(type, value, path);
  }
}

/** Accepts a number or a decimal string. protobufjs takes a 64-bit value as a string without rounding it. */
function integerToWire(type: string, value: unknown, path: string): number | string {
  const range = integerRanges[type];
  if (range === undefined) throw new Error(`${path}: the type ${type} is not supported`);
  const [min, max] = range;
  const isInteger = typeof value === 'string' ? /^-?\d{1,20}$/.test(value) : Number.isInteger(value);
  const integer = isInteger ? BigInt(value as number | string) : null;
  if (integer === null || integer < min || integer > max) throw invalid(path, value, `an integer from ${min} to ${max}`);
  return type.endsWith('64') ? String(integer) : Number(integer);
}

function isObject(value: unknown): value is PlainMessage {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function invalid(path: string, value: unknown, expected: string): Error {
  const actual = Array.isArray(value) ? 'a list' : isObject(value) ? 'a message' : String(JSON.stringify(value)).slice(0, 100);
  return new Error(`${path}: ${actual} is not ${expected}`);
}
