import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { quiet, VirtualClock } from '../../../src/sim/virtual-clock.ts';

test('timers fire by due time, then in creation order, and cancelled ones never fire', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(20), fc.boolean()), { maxLength: 60 }), (timers) => {
      const clock = new VirtualClock();
      const fired: number[] = [];
      const ids = timers.map(([atMs], k) =>
        clock.setTimeout(() => {
          assert.equal(clock.now(), atMs);
          fired.push(k);
        }, atMs),
      );
      timers.forEach(([, isCancelled], k) => {
        if (isCancelled) clock.clearTimeout(ids[k] ?? assert.fail());
      });
      while (clock.step());
      const wanted = timers
        .flatMap(([atMs, isCancelled], k) => (isCancelled ? [] : [{ atMs, k }]))
        .sort((a, b) => a.atMs - b.atMs || a.k - b.k)
        .map(({ k }) => k);
      assert.deepEqual(fired, wanted);
      assert.equal(clock.fired, wanted.length);
    }),
  );
});

test('a step runs through quiet timers, and stops after the first one that is not quiet', () => {
  const clock = new VirtualClock();
  const fired: string[] = [];
  clock.setTimeout(() => (fired.push('quiet'), quiet), 1);
  clock.setTimeout(() => void fired.push('loud'), 2);
  clock.setTimeout(() => void fired.push('later'), 3);
  assert.equal(clock.step(), true);
  assert.deepEqual([fired, clock.now()], [['quiet', 'loud'], 2]);
  assert.equal(clock.step(2), false, 'no timer may fire after untilMs');
  assert.equal(clock.step(), true);
  assert.equal(clock.step(), false);
});
