/**
 * Judges a mutant. It is caught only by a test that fails with it twice, and passes in a control run without it. Crashes and timeouts do
 * not count, because they do not show that a test checks the mutated behaviour.
 */
import { join } from 'node:path';
import type { Mutant } from './mutants.ts';
import type { Result } from './reporter.ts';
import { runIsolated } from './run-isolated.ts';

export const verdicts = ['caught', 'timed out', 'crashed', 'inconclusive', 'survived'] as const;

export interface Judgement {
  /** `inconclusive`: tests failed, but also in the control run, or only once. */
  readonly verdict: (typeof verdicts)[number];
  /** The test or file that decided it. Empty for a survivor. */
  readonly by: string;
}

/** Tests that run in one process. */
export interface Detector {
  readonly name: string;
  /** Node's arguments to run all tests, or only the named one. */
  readonly args: (only?: string) => readonly string[];
}

export const testFile = (file: string): Detector => ({
  name: file,
  args: (only) => [
    '--conditions=development',
    '--test',
    '--test-isolation=none',
    '--test-force-exit',
    `--test-reporter=${join(import.meta.dirname, 'reporter.ts')}`,
    ...(only === undefined ? [] : [`--test-name-pattern=^${only.replaceAll(/[$()*+./?[\\\]^{|}]/g, '\\$&')}$`]),
    file,
  ],
});

export const simulation = (seeds: number): Detector => ({
  name: 'simulation',
  args(only) {
    const seed = only?.split(' ').at(-1);
    return [join(import.meta.dirname, 'histories.ts'), seed ?? '1', seed ?? String(seeds)];
  },
});

/**
 * Tries the detectors in order, and stops at the first catch.
 *
 * @param timeoutMs the longest time that one test may take
 */
export async function judge(mutant: Mutant, detectors: readonly Detector[], timeoutMs: number): Promise<Judgement> {
  const found: Judgement[] = [];
  for (const detector of detectors) {
    const dismissed = new Set<string>();
    const isSuspect = ({ test, outcome }: Result): boolean => outcome === 'failed' && !dismissed.has(test);
    for (;;) {
      const results = await runIsolated({ mutant, args: detector.args(), timeoutMs, stopsAt: isSuspect });
      const suspect = results.find(isSuspect);
      if (suspect === undefined) {
        for (const { test, outcome } of results)
          if (outcome === 'crashed' || outcome === 'timed out') found.push({ verdict: outcome, by: test === '' ? detector.name : test });
        break;
      }
      if (await isConfirmed(mutant, detector, suspect.test, timeoutMs)) return { verdict: 'caught', by: suspect.test };
      found.push({ verdict: 'inconclusive', by: suspect.test });
      dismissed.add(suspect.test);
    }
  }
  return found.toSorted((a, b) => verdicts.indexOf(a.verdict) - verdicts.indexOf(b.verdict))[0] ?? { verdict: 'survived', by: '' };
}

/** Tries the test alone, which is quick, and then after the tests before it, on which it may depend. */
async function isConfirmed(mutant: Mutant, detector: Detector, test: string, timeoutMs: number): Promise<boolean> {
  for (const args of [detector.args(test), detector.args()]) {
    // A contract has the same test for the simulated and the real adapter, so every test of that name counts.
    const outcomesWith = async (planted: Mutant | null): Promise<readonly Result['outcome'][]> => {
      const stopsAt = (result: Result): boolean => result.test === test && result.outcome !== 'passed';
      const results = await runIsolated({ mutant: planted, args, timeoutMs, stopsAt });
      return results.filter((result) => result.test === test || result.test === '').map(({ outcome }) => outcome);
    };
    const control = await outcomesWith(null);
    if (control.length > 0 && control.every((outcome) => outcome === 'passed') && (await outcomesWith(mutant)).includes('failed'))
      return true;
  }
  return false;
}
