import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { shrink } from './shrink.ts';
import { drawSchedule, strikesOf, withStrikes } from './schedule.ts';

test('shrinking keeps exactly the items that cause the failure', async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(fc.nat(200), { minLength: 1, maxLength: 40 }),
      fc.array(fc.nat(), { maxLength: 4 }),
      async (items, picks) => {
        const culprits = new Set(picks.map((pick) => items[pick % items.length] ?? 0));
        const left = await shrink(items, (part) => Promise.resolve([...culprits].every((culprit) => part.includes(culprit))));
        assert.deepEqual(new Set(left), culprits);
      },
    ),
  );
});

test('a failure that needs no fault is shrunk to none', async () => {
  assert.deepEqual(await shrink([1, 2, 3], () => Promise.resolve(true)), []);
});

test('omitting a fault from a schedule does not change the others', () => {
  const schedule = drawSchedule({ seed: 11, among: ['kill-leader', 'loss'], strikes: 5 });
  const strikes = strikesOf(schedule);
  assert.ok(strikes.length >= 5);
  assert.deepEqual(strikesOf(withStrikes(schedule, strikes.slice(1))), strikes.slice(1));
  assert.deepEqual(drawSchedule({ seed: 11, among: ['kill-leader', 'loss'], strikes: 5 }), schedule);
});
