/** A seeded mutation fuzzer: it truncates, flips, splices and extends valid input. */
import { xoroshiro128plus } from 'pure-rand/generator/xoroshiro128plus';
import { uniformInt } from 'pure-rand/distribution/uniformInt';

export const seed = Number(process.env['REGENT_LAW_SEED'] ?? 20_261_125);

export class Random {
  readonly #generator;

  constructor(salt: number) {
    this.#generator = xoroshiro128plus(seed + salt);
  }

  /** A random integer from 0 up to, but excluding, `below`. */
  below(below: number): number {
    return below <= 1 ? 0 : uniformInt(this.#generator, 0, below - 1);
  }

  of<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  bytes(length: number): Buffer {
    return Buffer.from(Array.from({ length }, () => this.below(256)));
  }
}

/** Values that commonly break parsers. */
const edgeCases: readonly Buffer[] = [
  '',
  '{}',
  '[]',
  'null',
  'true',
  '-1',
  '0',
  '1e999',
  '9007199254740993',
  '18446744073709551615',
  '""',
  '"\\u0000"',
  '"\\ud800"',
  '{"__proto__":{"type":"KILL"}}',
  '{"constructor":1}',
  '['.repeat(300),
  '{"a":'.repeat(300),
  ',',
  '"',
  '\\',
  '\u0000',
  'ÿþ',
  '99999999999999999999',
  '..',
  '../../etc/passwd',
  '%00',
  '\r\n\r\n',
]
  .map((text) => Buffer.from(text))
  .concat([
    Buffer.from([0xff, 0xff, 0xff, 0xff, 0x0f]),
    Buffer.from([0x80]),
    Buffer.from([0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f]),
    Buffer.alloc(64),
    Buffer.alloc(64, 0xff),
  ]);

/** Picks an input from the corpus and applies one to three mutations. */
export function mutated(random: Random, corpus: readonly Buffer[]): Buffer {
  let bytes = random.of(corpus);
  for (let rounds = 1 + random.below(3); rounds > 0; rounds -= 1) bytes = mutatedOnce(random, bytes, corpus);
  return bytes;
}

function mutatedOnce(random: Random, bytes: Buffer, corpus: readonly Buffer[]): Buffer {
  const at = random.below(bytes.length + 1);
  const end = Math.min(bytes.length, at + random.below(20));
  switch (random.below(8)) {
    case 0:
      return bytes.subarray(0, at);
    case 1: {
      const flipped = Buffer.from(bytes);
      if (flipped.length > 0) flipped[at % flipped.length] = (flipped[at % flipped.length] ?? 0) ^ (1 << random.below(8));
      return flipped;
    }
    case 2:
      return Buffer.concat([bytes.subarray(0, at), random.of(edgeCases), bytes.subarray(end)]);
    case 3:
      return Buffer.concat([bytes.subarray(0, at), bytes.subarray(end)]);
    case 4:
      return Buffer.concat([bytes.subarray(0, at), bytes.subarray(at, end), bytes.subarray(at)]);
    case 5: {
      const other = random.of(corpus);
      return Buffer.concat([bytes.subarray(0, at), other.subarray(random.below(other.length))]);
    }
    case 6:
      return random.bytes(random.below(200));
    default: {
      // Replaces a JSON value, if there is one.
      const text = bytes.toString('latin1');
      const values = [...text.matchAll(/"(?:[^"\\]|\\.)*"(?!:)|-?\d+(?:\.\d+)?|true|false/g)];
      const value = values[random.below(values.length)];
      return value === undefined
        ? bytes
        : Buffer.from(
            text.slice(0, value.index) + random.of(edgeCases).toString('latin1') + text.slice(value.index + value[0].length),
            'latin1',
          );
    }
  }
}
