import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseEviction } from '../../../src/domain/disk-guard.ts';
import { isLeaked } from '../../../src/domain/leaked-endpoints.ts';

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

test('the disk guard picks the largest writer on a full disk', () => {
  const innocent = [
    { id: 'on another disk', freeBytes: 5e9, writtenBytes: 9e9 },
    { id: 'wrote little', freeBytes: 0, writtenBytes: 1e6 },
    { id: 'unreadable', freeBytes: NaN, writtenBytes: NaN },
  ];
  assert.equal(chooseEviction(innocent, 1e9), null);
  const writers = [1e9, 3e9, 2e9].map((writtenBytes) => ({ id: 'writer', freeBytes: 0, writtenBytes }));
  assert.equal(chooseEviction([...innocent, ...writers], 1e9), writers[1]);
});
