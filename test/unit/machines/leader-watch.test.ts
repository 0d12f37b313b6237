/** Step-by-step tests of the leader watch, for cases in which order matters. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberStatus } from '../../../src/domain/etcd/leadership.ts';
import { leaderWatchMachine, type StatusPoll } from '../../../src/machines/etcd/leader-watch.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { Run } from '#model-tests';

const nodes = ['a', 'b', 'c'].map((taskId, k) => ({ taskId, address: `10.0.0.${k + 1}` }));
const ledByA: readonly MemberStatus[] = nodes.map(({ taskId }) => ({
  taskId,
  memberId: taskId,
  leaderId: 'a',
  raftTerm: '2',
  isLearner: false,
}));

test('a leader that was wrongly believed dead is settled again, and its real death triggers another election', () => {
  const run = new Run(leaderWatchMachine, undefined);
  const setMembers = (endpoints: typeof nodes): readonly string[] =>
    run.make({ kind: 'event', event: { type: 'members.changed', endpoints, voters: 3 } }).started.map(({ slot }) => slot);
  const poll = (): void => void run.make({ kind: 'answer', id: 'readStatuses', output: ledByA });
  setMembers(nodes);
  poll();
  assert.ok(run.snapshot.matches('settled'));
  assert.deepEqual(setMembers(nodes.slice(1)), ['callElection']);
  setMembers(nodes);
  run.make({ kind: 'answer', id: 'callElection', output: undefined });
  poll();
  assert.ok(run.snapshot.matches('settled'), JSON.stringify(run.snapshot.value));
  assert.deepEqual(setMembers(nodes.slice(1)), ['callElection']);
});

test('polling is faster until a new member is healthy, but not for a member that fails later', () => {
  const run = new Run(leaderWatchMachine, undefined);
  /** A changed number of voters restarts the poll. */
  const pauseMs = (voters: number): number => {
    const [poll] = run.make({ kind: 'event', event: { type: 'members.changed', endpoints: nodes, voters } }).started;
    return ((poll ?? assert.fail()).input as StatusPoll).pauseMs;
  };
  const answer = (members: number): void => void run.make({ kind: 'answer', id: 'readStatuses', output: ledByA.slice(0, members) });
  pauseMs(3);
  answer(2);
  assert.equal(pauseMs(2), limits.joiningPollMs);
  answer(3);
  assert.equal(pauseMs(3), limits.settledPollMs);
  answer(2);
  assert.equal(pauseMs(2), limits.settledPollMs);
});
