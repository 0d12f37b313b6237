import assert from 'node:assert/strict';
import { test } from 'node:test';
import { faults, observeRoles, type FaultContext, type InjectedFault } from '../../../../src/operations/verify/chaos/faults.ts';
import { awaitLoss, awaitOutcome, canLoseLeadersAgent } from '../../../../src/operations/verify/chaos/mix.ts';
import { FakeCluster, fakeContainer } from './fake-world.ts';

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

test('a container that is starting or dying, and has no address, is no follower', async () => {
  const cluster = new FakeCluster();
  cluster.containers = [fakeContainer(1), fakeContainer(2), { ...fakeContainer(3), address: '' }];
  const { followers } = await observeRoles(cluster.world, Math.random);
  assert.deepEqual(followers, [fakeContainer(2)]);
});

test('chaos mix takes no further member until the last one is really lost', async () => {
  const polls = { effect: 0, successor: 0 };
  const fault = { hasTakenEffect: async () => ++polls.effect === 3, successor: { isDone: async () => ++polls.successor === 2 } };
  await awaitLoss(fault as unknown as InjectedFault);
  assert.deepEqual(polls, { effect: 3, successor: 2 });
});

test('chaos mix announces each wait after its last fault', async () => {
  const log: string[] = [];
  let successes = 0;
  const stop = async () => (log.push('stop'), { did: 'saves', violations: ['a save is lost'] });
  const outcome = await awaitOutcome({
    recoveries: [Promise.resolve(['no new leader'])],
    workloads: [{ operation: 'save', successes: () => ++successes, stop }],
    check: async () => (log.push('check'), []),
    refresh: async () => [],
    onProgress: (message) => void log.push(message),
  });
  assert.match(log.join('\n'), /^waiting .*\nwaiting .*\ncheck\nchecking .*\nstop$/);
  assert.partialDeepStrictEqual(outcome, { used: ['saves'], failed: ['no new leader', 'a save is lost'] });
});

/** Injects a fault while the daemon reports these framework ids in turn; `undefined` is no response. Returns the violations. */
async function violationsOf(fault: 'kill-agent' | 'kill-daemon', ...ids: (string | null | undefined)[]) {
  const parts = {
    states: async () => [{ role: 'agent', state: 'is registered' }],
    list: () => [{ role: 'agent', pid: 2 }],
    signal() {},
    async daemon() {
      const frameworkId = ids.length > 1 ? ids.shift() : ids[0];
      return frameworkId === undefined ? null : { pid: 3, frameworkId, tags: frameworkId === null ? [] : ['subscribed'] };
    },
  };
  const context = { cluster: { parts }, pick: ([first]: unknown[]) => first } as unknown as FaultContext;
  return (await faults[fault].inject(context)).successor?.finish();
}

for (const fault of ['kill-agent', 'kill-daemon'] as const)
  test(`${fault} does not take a daemon that is restarting for a changed framework`, async () => {
    for (const restarting of [undefined, null]) {
      assert.deepEqual(await violationsOf(fault, restarting, 'F'), []);
      assert.deepEqual(await violationsOf(fault, 'F', restarting, 'F'), []);
      assert.match(String(await violationsOf(fault, 'F', restarting, 'G')), /changed from F to G/);
    }
  });
