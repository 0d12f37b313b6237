import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chart } from '../../../src/machines/cluster/chart.ts';
import { required, withEvent } from '../../../src/machines/shared/params.ts';

// The type check is the test of these three.
chart.createStateConfig({ on: { 'leader.settled': { actions: withEvent('noteLeader') } } });
// @ts-expect-error -- the action does not handle this event
chart.createStateConfig({ on: { 'leader.vanished': { actions: withEvent('noteLeader') } } });
// @ts-expect-error -- the action needs its event
chart.createStateConfig({ on: { 'leader.settled': { actions: 'noteLeader' } } });

test('required returns any value that is set, and names a missing one', () => {
  assert.deepEqual([required('', 'a name'), required(0, 'a count')], ['', 0]);
  for (const missing of [null, undefined]) assert.throws(() => required(missing, 'a leader'), /needs a leader/);
});
