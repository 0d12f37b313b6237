import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Counters } from '../../../src/daemon/metrics/counters.ts';

/** Each step names the routed container, or `-` for none; `!` marks a leadership transfer for maintenance. */
function count(steps: string): readonly number[] {
  const counters = new Counters();
  for (const step of steps.split(' ')) counters.observeRoute(step.startsWith('-') ? null : step.charAt(0), step.endsWith('!'));
  return [counters.failovers, counters.switchovers];
}

test('only an unplanned move to another container is a failover', () => {
  assert.deepEqual(count('- a - a'), [0, 0]);
  assert.deepEqual(count('a - b - a'), [2, 0]);
  assert.deepEqual(count('a a! a - b'), [0, 1]);
  assert.deepEqual(count('a a! -! b! b! b - c'), [1, 1]);
});

test('a move after a failed transfer is a failover', () => {
  const counters = new Counters();
  counters.observeRoute('a', true);
  counters.observeEvent('leader.transfer_failed');
  counters.observeRoute('b', false);
  assert.equal(counters.failovers, 1);
});
