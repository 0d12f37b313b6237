/** Declares the steps of a journey, which use one cluster in turn. */
import assert from 'node:assert/strict';
import { afterEach, before, describe } from 'node:test';
import { prerequisitesOf, selectSteps, stepsVariable, type StepName } from './journey-steps.ts';

const selected = selectSteps(process.env[stepsVariable]?.match(/[^,]+/g) ?? []);
const failed = new Set<StepName>();

/**
 * Declares the tests of a step, unless `--step` leaves it out. The step fails at once if one of its prerequisites has failed.
 *
 * @param prepare provides the cluster on which the tests start
 */
export function step(name: StepName, defineTests: () => void, prepare?: () => Promise<void>): void {
  if (!selected.includes(name)) return;
  describe(name, () => {
    before(async () => {
      failed.add(name);
      for (const needed of prerequisitesOf(name)) assert.ok(!failed.has(needed), `${name} needs ${needed}, which has failed`);
      await prepare?.();
      failed.delete(name);
    });
    afterEach((t) => {
      if ('passed' in t && !t.passed) failed.add(name);
    });
    defineTests();
  });
}
