/** The calls that the actors make to etcd. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defineMembershipActors, defineTransferLeadershipActor, defineReadStatusesActor } from '../../../src/actors/etcd.actors.ts';
import { defineRecoveryActors } from '../../../src/actors/etcd-recovery.actors.ts';
import type { Leader, MemberStatus } from '../../../src/domain/etcd/leadership.ts';
import type { EtcdCluster } from '../../../src/ports/etcd-cluster.ts';
import { ask, follow, recordingPort } from './actors.ts';

const endpoints = [{ taskId: 'a', address: '10.0.0.1' }];
const peerUrl = 'https://10.0.0.4:2380';
const member = (url: string) => ({ id: '1', name: '', peerUrls: [url], isLearner: true });

test('a learner is added if no member has its address', async () => {
  const { port, calls } = recordingPort<EtcdCluster>({ members: () => Promise.resolve([member('https://10.0.0.1:2380')]) });
  await ask(defineMembershipActors(port).addLearner, { endpoints, peerUrl });
  assert.deepEqual(calls.at(-1), ['addLearner', endpoints, peerUrl]);
});

test('a learner is not added again after a lost response', async () => {
  const { port, calls } = recordingPort<EtcdCluster>({ members: () => Promise.resolve([member(peerUrl)]) });
  await ask(defineMembershipActors(port).addLearner, { endpoints, peerUrl });
  assert.ok(!calls.some(([name]) => name === 'addLearner'));
});

test('an actor that is stopped while it reads makes no change afterwards', async () => {
  const { port, calls } = recordingPort<EtcdCluster>({
    members: () => Promise.resolve([voter('a', 1), voter('b', 2)]),
    statuses: () => Promise.resolve([status('b', 'm-a')]),
  });
  follow(defineMembershipActors(port).addLearner, { endpoints, peerUrl }).stop();
  follow(defineTransferLeadershipActor(port), { leader, avoid: [] }).stop();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(calls.map(([name]) => name).toSorted(), ['members', 'members', 'statuses']);
});

test('a learner is not added while the members are unknown', async () => {
  const { port, calls } = recordingPort<EtcdCluster>({ members: () => Promise.reject(new Error('no leader')) });
  await assert.rejects(ask(defineMembershipActors(port).addLearner, { endpoints, peerUrl }), /no leader/);
  assert.equal(calls.length, 1);
});

const leader = { taskId: 'a', address: '10.0.0.1' };
const voter = (name: string, k: number, isLearner = false) => ({
  id: `m-${name}`,
  name,
  peerUrls: [`https://10.0.0.${k}:2380`],
  isLearner,
});
const status = (name: string, leaderId: string, isLearner = false) => ({
  taskId: name,
  memberId: `m-${name}`,
  leaderId,
  raftTerm: '2',
  isLearner,
});

test('the leadership is transferred only to a responsive voter that follows the leader', async () => {
  const { port, calls } = recordingPort<EtcdCluster>({
    members: () => Promise.resolve([voter('a', 1), voter('b', 2), voter('c', 3), voter('d', 4), voter('', 5), voter('l', 6, true)]),
    // b does not respond, and c follows no leader.
    statuses: () => Promise.resolve([status('c', '0'), status('d', 'm-a')]),
  });
  await ask(defineTransferLeadershipActor(port), { leader, avoid: [] });
  const asked = calls.find(([name]) => name === 'statuses')?.[1] as readonly { taskId: string }[];
  assert.deepEqual(
    asked.map(({ taskId }) => taskId),
    ['b', 'c', 'd'],
  );
  assert.deepEqual(calls.at(-1), ['moveLeader', leader, 'm-d']);
});

test('the leadership goes to a ready standby if there is one, and otherwise to any follower', async () => {
  const successorIf = async (isStandbyReady) => {
    const { port, calls } = recordingPort<EtcdCluster>({
      members: () => Promise.resolve([voter('a', 1), voter('b', 2), voter('c', 3)]),
      statuses: () => Promise.resolve([status('b', 'm-a'), status('c', 'm-a')]),
    });
    await ask(defineTransferLeadershipActor(port, { isStandbyReady }), { leader, avoid: [] });
    return calls.at(-1)[2];
  };
  assert.equal(await successorIf(({ taskId }) => Promise.resolve(taskId === 'c')), 'm-c');
  assert.equal(await successorIf(() => Promise.reject(new Error('no SSH connection'))), 'm-b');
});

test('the transfer fails with an error if no other voter responds', async () => {
  const { port, calls } = recordingPort<EtcdCluster>({
    members: () => Promise.resolve([voter('a', 1), voter('b', 2)]),
    statuses: () => Promise.resolve([]),
  });
  await assert.rejects(ask(defineTransferLeadershipActor(port), { leader, avoid: [] }), /no voting member other than a responds/);
  assert.ok(!calls.some(([name]) => name === 'moveLeader'));
});

const never = (): Promise<never> => Promise.reject(new Error('there is no pause after the only look'));

test('a poll returns as soon as a majority reports a new leader, and not before', async () => {
  const looks: boolean[] = [];
  const { port } = recordingPort<EtcdCluster>({
    statuses: (_: unknown, __: unknown, isEnough: (answers: readonly MemberStatus[]) => boolean) => {
      looks.push(isEnough([status('a', 'm-a')]), isEnough([status('a', 'm-a'), status('b', 'm-a')]));
      return Promise.resolve([]);
    },
  });
  const leads = (taskId: string, raftTerm: string) => ({ taskId, memberId: `m-${taskId}`, raftTerm });
  const poll = (leader: Leader | null, latest = leader): Promise<unknown> =>
    ask(defineReadStatusesActor(port, never), { endpoints, timeoutMs: 1, voters: 3, leader, latest, known: [], maxPolls: 1, pauseMs: 1 });
  await poll(null);
  await poll(leads('b', '1'));
  await poll(leads('a', '2'));
  assert.deepEqual(looks.splice(0), [false, true, false, true, false, false]);
  await poll(null, leads('b', '2'));
  assert.deepEqual(looks, [false, false], 'the term is still that of the former leader');
});

test('polls repeat, with a delay, until a status changes or the limit is reached', async () => {
  const quiet = [status('a', 'm-a'), status('b', 'm-a')];
  const answers: (readonly MemberStatus[])[] = [];
  const pauses: number[] = [];
  const { port } = recordingPort<EtcdCluster>({ statuses: () => Promise.resolve(answers.shift()) });
  const pause = (ms: number): Promise<void> => Promise.resolve(void pauses.push(ms));
  const poll = (...next: (readonly MemberStatus[])[]): Promise<unknown> => {
    answers.splice(0, answers.length, ...next);
    pauses.length = 0;
    const question = { endpoints, timeoutMs: 1, voters: 3, leader: null, latest: null, known: quiet, maxPolls: 3, pauseMs: 7 };
    return ask(defineReadStatusesActor(port, pause), question);
  };
  const written = quiet.map((each) => ({ ...each, raftIndex: '9' }));
  const news = [status('a', 'm-a'), { ...status('b', 'm-a'), alarms: ['NOSPACE'] }];
  assert.equal(await poll(written, news, quiet), news);
  assert.deepEqual(pauses, [7]);
  assert.equal(await poll(written, quiet.toReversed(), quiet, news), quiet);
  assert.deepEqual(pauses, [7, 7]);
  assert.deepEqual(await poll(quiet.slice(1)), quiet.slice(1), 'an unresponsive member counts as a change');
});

test('a stable cluster is polled through the leader and a rotating follower, and in full on the last poll or after a change', async () => {
  const all = ['a', 'b', 'c'].map((taskId, k) => ({ taskId, address: `10.0.0.${k + 1}` }));
  let said = new Map(['a', 'b', 'c'].map((name) => [name, status(name, 'm-a')]));
  const { port, calls } = recordingPort<EtcdCluster>({
    statuses: (asked: typeof all) => Promise.resolve(asked.flatMap(({ taskId }) => said.get(taskId) ?? [])),
  });
  const poll = async (known: readonly MemberStatus[], pause = (): Promise<void> => Promise.resolve()): Promise<readonly string[]> => {
    const before = calls.length;
    const question = { endpoints: all, timeoutMs: 1, voters: 3, leader: null, latest: null, known, maxPolls: 4, pauseMs: 1 };
    await ask(defineReadStatusesActor(port, pause), question);
    return calls.slice(before).map(([, asked]) => (asked as typeof all).map(({ taskId }) => taskId).join(''));
  };
  const quiet = [...said.values()];
  assert.deepEqual(await poll(quiet), ['ac', 'ab', 'ac', 'abc']);
  const learns = quiet.with(2, status('c', 'm-a', true));
  for (const known of [quiet.slice(1), quiet.with(2, status('c', '0')), learns]) {
    said = new Map(known.map((each) => [each.taskId, each]));
    assert.deepEqual(await poll(known), ['abc', 'abc', 'abc', 'abc'], 'not all members follow a leader');
  }
  said = new Map(quiet.map((each) => [each.taskId, each]));
  const elected = async (): Promise<void> => void (said = new Map(['b', 'c'].map((name) => [name, status(name, 'm-b')])));
  assert.deepEqual(await poll(quiet, elected), ['ac', 'ab', 'abc']);
  said = new Map(quiet.map((each) => [each.taskId, each]));
  for (const silent of ['a', 'b']) {
    said = new Map(quiet.map((each) => [each.taskId, each]));
    assert.deepEqual(
      await poll(quiet, async () => void said.delete(silent)),
      ['ac', 'ab', 'abc'],
      'an unresponsive member counts as a change',
    );
  }
});

test('a survey waits for a briefly unresponsive member, which may be the most up to date, and then asks its peer port', async () => {
  const view = { hasJoined: true, members: [] };
  const sight = async (silences: number): Promise<unknown> => {
    let polls = 0;
    const { port: etcd } = recordingPort<EtcdCluster>({
      statuses: () => Promise.resolve(++polls > silences ? [status('a', '0')] : []),
      members: () => Promise.reject(new Error('no leader')),
      membersKnownTo: () => Promise.resolve([]),
      peerView: () => Promise.resolve(view),
    });
    const shell = { probeEtcd: () => Promise.reject(new Error('no SSH connection')) };
    const { surveyMembers } = defineRecoveryActors({ etcd, shell, store: { readSurvivor: () => Promise.resolve(null) } });
    const { hasQuorum, sightings } = await ask(surveyMembers, { endpoints, needsUsage: true });
    return [hasQuorum, sightings[0].status, sightings[0].view, sightings[0].local];
  };
  assert.deepEqual(await sight(2), [false, status('a', '0'), view, undefined]);
  assert.deepEqual(await sight(Number.POSITIVE_INFINITY), [false, undefined, view, undefined]);
});

test('a survey ignores the member list of a process that is still replaying its log', async () => {
  const views = [null, { hasJoined: false, members: [] }];
  const { port: etcd } = recordingPort<EtcdCluster>({ statuses: () => Promise.resolve([]), peerView: () => Promise.resolve(views.pop()) });
  const shell = { probeEtcd: () => Promise.resolve('present'), readEtcdDisk: () => Promise.resolve({ missingMib: 0 }) };
  const { surveyMembers } = defineRecoveryActors({ etcd, shell, store: { readSurvivor: () => Promise.resolve(null) } });
  const { sightings } = await ask(surveyMembers, { endpoints, needsUsage: false });
  assert.deepEqual([sightings[0].view, sightings[0].local], [undefined, 'present']);
});
