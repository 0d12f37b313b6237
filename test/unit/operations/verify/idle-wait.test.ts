import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitForIdleCpus } from '../../../../src/operations/verify/chaos/idle-wait.ts';

/** Counts the samples after the initial one, on two cores. @param shares CPU utilization before each sample, as a fraction */
async function countSamples(shares: readonly number[]): Promise<number> {
  let samples = -1;
  let [busyMs, totalMs] = [0, 0];
  const read = (): { busyMs: number; totalMs: number } => {
    samples += 1;
    busyMs += 100 * (shares[Math.min(samples, shares.length) - 1] ?? 0);
    totalMs += 100;
    return { busyMs, totalMs };
  };
  await waitForIdleCpus(read, 2, 0);
  return samples;
}

test('the next round waits for four consecutive idle samples', async () => {
  assert.equal(await countSamples([0.1]), 4);
  assert.equal(await countSamples([0.9, 0.1, 0.1, 0.6, 0.1]), 8, 'a burst of work restarts the count');
});

test('the next round starts even if the host never becomes idle', async () => {
  assert.equal(await countSamples([1]), 24);
});
