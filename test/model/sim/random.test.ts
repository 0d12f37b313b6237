/** Simulation runs use consecutive seeds, so neighbouring seeds must not start with similar values. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../src/sim/random.ts';

const seeds = Array.from({ length: 1_000 }, (_, k) => k + 1);
const tenths = 10;
const million = 1_000_000;
/** The chi-squared value (nine degrees of freedom) that a uniform sample exceeds with probability 1 in 10,000. */
const maxChiSquared = 33.7;

function chiSquared(counts: readonly number[]): number {
  const expected = counts.reduce((sum, count) => sum + count, 0) / counts.length;
  return counts.reduce((sum, count) => sum + (count - expected) ** 2 / expected, 0);
}

/** A histogram of numbers from 0 to a million, in ten equal buckets. */
function countTenths(numbers: readonly number[]): readonly number[] {
  return Array.from({ length: tenths }, (_, k) => numbers.filter((number) => Math.floor((number * tenths) / million) === k).length);
}

test('the first draws of neighbouring seeds are uniform and uncorrelated', () => {
  const draws = seeds.map((seed) => {
    const random = new Random(seed);
    return Array.from({ length: 5 }, () => random.int(0, million - 1));
  });
  for (let n = 0; n < 5; n += 1) {
    const nth = draws.map((drawn) => drawn[n] ?? assert.fail());
    const steps = nth.slice(1).map((number, k) => (number - (nth[k] ?? 0) + million) % million);
    for (const [what, numbers] of Object.entries({ nth, steps })) {
      const counts = countTenths(numbers);
      assert.ok(chiSquared(counts) < maxChiSquared, `draw ${n + 1} of seeds 1 to ${seeds.length}, ${what}: ${counts.join(', ')}`);
    }
  }
});
