/** Timeouts that are extended while there is progress. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pollWhileProgressing } from '../../../src/util/progress-wait.ts';

test('a wait outlasts its timeout while there is progress', async () => {
  const readyMs = performance.now() + 200;
  assert.ok(await pollWhileProgressing(() => performance.now() > readyMs, Boolean, { timeoutMs: 20, isProgressing: () => true }));
});

test('a wait ends with the last result once the progress has stopped', async () => {
  let samples = 0;
  const limits = { timeoutMs: 20, isProgressing: () => (samples += 1) <= 30 };
  const last = await pollWhileProgressing(
    () => samples,
    () => false,
    limits,
  );
  assert.equal(last, samples);
  assert.ok(last > 30 && last < 50, String(last));
});

test('endless progress extends a wait only up to a limit', async () => {
  const beganMs = performance.now();
  assert.equal(await pollWhileProgressing(() => false, Boolean, { timeoutMs: 20, isProgressing: () => true, maxExtensionMs: 50 }), false);
  assert.ok(performance.now() - beganMs >= 70);
});

test('a quick wait takes no sample', async () => {
  assert.ok(await pollWhileProgressing(() => true, Boolean, { timeoutMs: 20, isProgressing: () => assert.fail('sampled') }));
});

test('an overload stretches both the timeout and its extension, but the wait still ends', async () => {
  for (const isProgressing of [() => true, () => false]) {
    const beganMs = performance.now();
    const limits = { timeoutMs: 40, isProgressing, maxExtensionMs: 10, isOverloaded: () => true };
    assert.equal(await pollWhileProgressing(() => false, Boolean, limits), false);
    assert.ok(performance.now() - beganMs >= 200);
  }
});
