/**
 * Undoes in-place mutation. Branches of a search share objects, so one branch must not see what another did to them. Objects are
 * rewritten rather than cloned, because a machine may compare them by identity.
 */
import { bytesOf, fieldsOf, isObject, kindOf, readField, type Kind } from './values.ts';

/** The shallow content of one object. */
interface Content {
  readonly target: object;
  readonly kind: Kind;
  readonly keys: readonly (string | symbol)[];
  /** The values of `keys`, followed by the items of a collection. */
  readonly values: readonly unknown[];
}

/** The content of everything that is reachable from a value. */
export interface Image {
  readonly contents: readonly Content[];
  /** Objects whose hidden state the image lacks, in a stable order. */
  readonly opaque: readonly object[];
}

export function capture(root: unknown): Image {
  const contents: Content[] = [];
  const opaque: object[] = [];
  const reached = new Set<object>(isObject(root) ? [root] : []);
  for (const target of reached) {
    const kind = kindOf(target);
    if (kind === 'actor' || kind === 'definition') continue;
    if (kind === 'opaque') opaque.push(target);
    const content = read(target, kind);
    contents.push(content);
    for (const value of content.values) if (isObject(value)) reached.add(value);
  }
  return { contents, opaque };
}

function read(target: object, kind: Kind): Content {
  if (kind === 'array') return { target, kind, keys: [], values: [...(target as unknown[])] };
  const keys = fieldsOf(target, kind);
  const values = keys.map((key) => readField(target, key));
  return { target, kind, keys, values: kind === 'plain' ? values : [...values, ...itemsOf(target, kind)] };
}

function itemsOf(target: object, kind: Kind): Iterable<unknown> {
  if (kind === 'map') return [...(target as Map<unknown, unknown>)].flat();
  if (kind === 'set') return target as Set<unknown>;
  if (kind === 'date') return [(target as Date).getTime()];
  return kind === 'bytes' ? bytesOf(target) : [];
}

const isSame = (a: readonly unknown[], b: readonly unknown[]): boolean => a.length === b.length && a.every((x, k) => Object.is(x, b[k]));

function hasChanged({ target, kind, keys, values }: Content): boolean {
  if (kind === 'array') return (target as unknown[]).length !== values.length || !isSame(values, Object.values(target));
  const now = read(target, kind);
  return !isSame(keys, now.keys) || !isSame(values, now.values);
}

function write({ target, kind, keys, values }: Content): void {
  const items = values.slice(keys.length);
  if (kind === 'array') {
    for (const key of Object.keys(target)) if (!Object.hasOwn(items, key)) Reflect.deleteProperty(target, key);
    Object.assign(target, items, { length: items.length });
    return;
  }
  const present = fieldsOf(target, kind);
  if (!isSame(keys, present)) for (const key of present) Reflect.deleteProperty(target, key);
  for (const [k, key] of keys.entries()) Reflect.set(target, key, values[k]);
  if (kind === 'map' || kind === 'set') (target as Set<unknown>).clear();
  if (kind === 'map') for (let k = 0; k < items.length; k += 2) (target as Map<unknown, unknown>).set(items[k], items[k + 1]);
  if (kind === 'set') for (const item of items) (target as Set<unknown>).add(item);
  if (kind === 'date') (target as Date).setTime(items[0] as number);
  if (kind === 'bytes') bytesOf(target).set(items as number[]);
}

export class Heap {
  /** The original content of each object that now differs from it. */
  readonly #originals = new Map<object, Content>();
  #hasMutations = false;

  /** Records what has changed since an image was captured, and returns whether anything has. */
  compare({ contents }: Image): boolean {
    let isChanged = false;
    for (const content of contents) {
      if (!hasChanged(content)) continue;
      isChanged = this.#hasMutations = true;
      if (!this.#originals.has(content.target)) this.#originals.set(content.target, content);
    }
    return isChanged;
  }

  /** Undoes all mutations, then gives the objects of an image the content that they had in it. */
  restore(image?: Image): void {
    if (!this.#hasMutations) return;
    for (const content of this.#originals.values()) write(content);
    this.#originals.clear();
    for (const content of image?.contents ?? []) {
      if (!hasChanged(content)) continue;
      this.#originals.set(content.target, read(content.target, content.kind));
      write(content);
    }
  }
}
