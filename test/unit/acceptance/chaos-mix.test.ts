import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FaultContext, InjectedFault } from '../../../src/verify/chaos/faults.ts';
import { awaitLoss, canLoseLeadersAgent } from '../../../src/verify/chaos/mix.ts';

/** Healthy voters on these agents. The first is the leader. */
function votersOn(...agents: string[]): FaultContext {
  const tasks = agents.map((hostname, k) => ({ taskId: `task${k}`, hostname }));
  const etcd = {
    members: async () => tasks.map(({ taskId }) => ({ name: taskId, isLearner: false })),
    statuses: async () => tasks.map(({ taskId }) => ({ taskId, leaderId: '1', isLearner: false })),
  };
  const cluster = { size: tasks.length, etcd, tasks: async () => tasks };
  return { cluster, leader: tasks[0], followers: tasks.slice(1) } as unknown as FaultContext;
}

test('chaos mix loses an agent only if etcd keeps its quorum without every member on it', async () => {
  assert.equal(await canLoseLeadersAgent(votersOn('a', 'b', 'c')), true);
  assert.equal(await canLoseLeadersAgent(votersOn('a', 'b', 'b')), true);
  assert.equal(await canLoseLeadersAgent(votersOn('a', 'a', 'b')), false);
  assert.equal(await canLoseLeadersAgent(votersOn('a', 'a', 'b', 'b', 'c')), true);
});

test('chaos mix takes no further member until the last one is really lost', async () => {
  const polls = { effect: 0, successor: 0 };
  const fault = { hasTakenEffect: async () => ++polls.effect === 3, successor: { isDone: async () => ++polls.successor === 2 } };
  await awaitLoss(fault as unknown as InjectedFault);
  assert.deepEqual(polls, { effect: 3, successor: 2 });
});
