/**
 * Property-based tests. The seed is fixed, so that runs are reproducible; `REGENT_LAW_SEED` overrides it.
 * A failure prints the seed and the shrunk counterexample.
 */
import { test } from 'node:test';
import * as fc from 'fast-check';

const seed = Number(process.env['REGENT_LAW_SEED'] ?? 20_261_124);
const runs = Number(process.env['REGENT_LAW_RUNS'] ?? 500);

/** @param share the fraction of the usual number of runs, for a property that is slow to check */
export function law<T>(name: string, property: fc.Property<T>, share = 1): void {
  test(name, async () => {
    await fc.assert(property, { seed, numRuns: Math.ceil(runs * share) });
  });
}
