import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incarnationOf } from '../../../src/domain/mesos/task-id.ts';
import { containerInputs, type ClusterContext } from '../../../src/machines/cluster/context.ts';

function adoptedAmong(taskIds: string[]): string | undefined {
  const intents = taskIds.map((taskId) => ({ taskId, slot: 0, incarnation: incarnationOf(taskId) }));
  return containerInputs({ size: 1, stored: { intents, route: {} } } as ClusterContext)[0].adopt?.taskId;
}

test('of two intents in one slot, the later launch is adopted, even if its incarnations started again', () => {
  for (const [stale, current] of [
    ['c-s0-g9-i3', 'c-s0-g74-i1'],
    ['c-s0-g9-i9', 'c-s0-g9-i10'],
  ])
    assert.deepEqual([adoptedAmong([stale, current]), adoptedAmong([current, stale])], [current, current]);
});
