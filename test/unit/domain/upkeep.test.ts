import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isLeaked } from '../../../src/domain/containers/leaked-endpoints.ts';

test('an endpoint is leaked only if it is ours, its agent is active and nobody knows its task', () => {
  const cluster = { name: 'ops', taskIds: ['launching'] };
  const mesos = { activeAgents: ['agent1'], taskIds: ['running'] };
  const leaked = { node: 'agent1', cluster: 'ops', taskId: 'gone' };
  assert.equal(isLeaked([leaked], cluster, mesos), true);
  assert.equal(isLeaked([], cluster, mesos), false);
  for (const doubt of [
    { cluster: 'other' },
    { cluster: undefined },
    { taskId: undefined },
    { taskId: 'launching' },
    { taskId: 'running' },
    { node: 'agent2' },
  ])
    assert.equal(isLeaked([leaked, { ...leaked, ...doubt }], cluster, mesos), false, Object.entries(doubt).join());
});
