/** Classifies the objects that a context can hold. */
import { types } from 'node:util';
import { Actor, StateMachine, StateNode } from 'xstate';

/** An `opaque` object may have state that cannot be read: closure variables, private fields or native slots. */
export type Kind = 'plain' | 'array' | 'map' | 'set' | 'date' | 'bytes' | 'error' | 'instance' | 'actor' | 'definition' | 'opaque';

export const isObject = (value: unknown): value is object => (typeof value === 'object' && value !== null) || typeof value === 'function';

const kinds = new WeakMap<object, Kind>();

export function kindOf(value: object): Kind {
  if (typeof value === 'function') return 'opaque';
  // An array with holes or named properties is read key by key.
  if (Array.isArray(value)) return Object.values(value).length === value.length ? 'array' : 'instance';
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === Object.prototype || prototype === null) return 'plain';
  const kind = kinds.get(prototype) ?? classify(value, prototype);
  kinds.set(prototype, kind);
  return kind;
}

function classify(value: object, prototype: object): Kind {
  if (value instanceof Actor) return 'actor';
  if (value instanceof StateMachine || value instanceof StateNode) return 'definition';
  if (prototypesOf(value).some(({ constructor }) => /\.#[\w$]|[pP]rivate(Field)?Get/.test(String(constructor)))) return 'opaque';
  if (types.isMap(value)) return 'map';
  if (types.isSet(value)) return 'set';
  if (types.isDate(value)) return 'date';
  if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) return 'bytes';
  if (types.isNativeError(value)) return 'error';
  // A plain object of another realm, as under Jest.
  if (Object.getPrototypeOf(prototype) === null && prototype.constructor?.name === 'Object') return 'plain';
  return Object.prototype.toString.call(value) === '[object Object]' ? 'instance' : 'opaque';
}

/** The prototype chain without `Object.prototype`. */
export function prototypesOf(value: object): readonly object[] {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null || Object.getPrototypeOf(prototype) === null ? [] : [prototype, ...prototypesOf(prototype)];
}

export function bytesOf(value: object): Uint8Array {
  return ArrayBuffer.isView(value)
    ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
    : new Uint8Array(value as ArrayBuffer);
}

/** The own properties that hold an object's state. */
export function fieldsOf(value: object, kind: Kind): readonly (string | symbol)[] {
  if (typeof value === 'function') return Object.keys(value);
  if (kind === 'error') return Reflect.ownKeys(value).filter((key) => key !== 'stack');
  return kind === 'bytes' ? [] : Reflect.ownKeys(value);
}

const unreadable = Symbol('unreadable');

/** A getter may throw in states in which the machine does not read it. */
export function readField(value: object, key: string | symbol): unknown {
  try {
    return (value as Record<typeof key, unknown>)[key];
  } catch {
    return unreadable;
  }
}
