/** What the statecharts' actors ask of etcd. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  defineAddLearnerActor,
  defineGiveRightActor,
  defineHandOverActor,
  defineReadStatusesActor,
  defineRebuildActor,
  defineRecoverActor,
} from '../../../src/actors/etcd.actors.ts';
import { EtcdOrigin } from '../../../src/actors/etcd-origin.ts';
import { RegentError } from '../../../src/domain/errors.ts';
import type { Leader, MemberStatus } from '../../../src/domain/leadership.ts';
import type { RightToServe } from '../../../src/domain/right-to-serve.ts';
import type { EtcdCluster } from '../../../src/ports/etcd-cluster.ts';
import type { NodeShell } from '../../../src/ports/node-shell.ts';
import { ask, follow, writtenDown } from './actors.ts';

const endpoints = [{ taskId: 'a', address: '10.0.0.1' }];
const peerUrl = 'https://10.0.0.4:2380';
const member = (url: string) => ({ id: '1', name: '', peerUrls: [url], isLearner: true });

test('a learner is added where none has its address', async () => {
  const { port, calls } = writtenDown<EtcdCluster>({ members: () => Promise.resolve([member('https://10.0.0.1:2380')]) });
  await ask(defineAddLearnerActor(port), { endpoints, peerUrl });
  assert.deepEqual(calls.at(-1), ['addLearner', endpoints, peerUrl]);
});

test('a learner that a lost answer did add is not added again', async () => {
  const { port, calls } = writtenDown<EtcdCluster>({ members: () => Promise.resolve([member(peerUrl)]) });
  await ask(defineAddLearnerActor(port), { endpoints, peerUrl });
  assert.ok(!calls.some(([name]) => name === 'addLearner'));
});

test('what was under way when its state was left, or Regent was paused, changes nothing any more', async () => {
  const { port, calls } = writtenDown<EtcdCluster>({
    members: () => Promise.resolve([voter('a', 1), voter('b', 2)]),
    statuses: () => Promise.resolve([status('b', 'm-a')]),
    readRight: () => Promise.resolve({ holder: 'a', revision: '7' }),
  });
  follow(defineAddLearnerActor(port), { endpoints, peerUrl }).stop();
  follow(defineHandOverActor(port), { leader, avoid: [] }).stop();
  follow(defineGiveRightActor(port, new EtcdOrigin()), { leader, holder: 'b' }).stop();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(calls.map(([name]) => name).toSorted(), ['members', 'members', 'readRight', 'statuses']);
});

test('the right to serve is given where it is not there already, and only over what was read', async () => {
  const { port, calls } = writtenDown<EtcdCluster>({ readRight: () => Promise.resolve({ holder: 'a', revision: '7' }) });
  await ask(defineGiveRightActor(port, new EtcdOrigin()), { leader, holder: 'a' });
  assert.deepEqual(calls, [['readRight', [leader]]]);
  await ask(defineGiveRightActor(port, new EtcdOrigin()), { leader, holder: null });
  assert.deepEqual(calls.at(-1), ['giveRight', [leader], null, '7']);
});

test('the right that this daemon gave last is given on without a question; where it does not stand any more, it is read first', async () => {
  let right: RightToServe = { holder: null, revision: '7' };
  let isLost = false;
  const { port, calls } = writtenDown<EtcdCluster>({
    readRight: () => Promise.resolve(right),
    giveRight: (_, holder, revision) => {
      if (revision !== right.revision) return Promise.reject(new RegentError('REGENT_ETCD_NOT_YET', 'given meanwhile'));
      right = { holder, revision: String(Number(revision) + 1) };
      return isLost ? Promise.reject(new RegentError('REGENT_ETCD_UNREACHABLE', 'no answer')) : Promise.resolve(right.revision);
    },
  });
  const actor = defineGiveRightActor(port, new EtcdOrigin());
  const give = async (holder: string | null): Promise<readonly string[]> => {
    const before = calls.length;
    await ask(actor, { leader, holder }).catch(() => undefined);
    return calls.slice(before).map(([name]) => name);
  };
  assert.deepEqual(await give('a'), ['readRight', 'giveRight']);
  assert.deepEqual(await give('b'), ['giveRight']);
  right = { holder: 'c', revision: '40' };
  assert.deepEqual(await give('a'), ['giveRight', 'readRight', 'giveRight']);
  isLost = true;
  assert.deepEqual(await give('b'), ['giveRight']);
  isLost = false;
  // What became of that write is not known: written once more, none that is on its way can change it.
  assert.deepEqual(await give('b'), ['readRight', 'giveRight']);
  assert.equal(right.holder, 'b');
  assert.equal(await ask(actor, { leader, holder: 'b' }), null, 'no container had it when this daemon first asked');
});

test('a learner is not added while the members are unknown', async () => {
  const { port, calls } = writtenDown<EtcdCluster>({ members: () => Promise.reject(new Error('no leader')) });
  await assert.rejects(ask(defineAddLearnerActor(port), { endpoints, peerUrl }), /no leader/);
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

test('the leadership is handed over to a voter that answers and follows the leader, and to no other', async () => {
  const { port, calls } = writtenDown<EtcdCluster>({
    members: () => Promise.resolve([voter('a', 1), voter('b', 2), voter('c', 3), voter('d', 4), voter('', 5), voter('l', 6, true)]),
    // b does not answer, c follows no leader.
    statuses: () => Promise.resolve([status('c', '0'), status('d', 'm-a')]),
  });
  await ask(defineHandOverActor(port), { leader, avoid: [] });
  const asked = calls.find(([name]) => name === 'statuses')?.[1] as readonly { taskId: string }[];
  assert.deepEqual(
    asked.map(({ taskId }) => taskId),
    ['b', 'c', 'd'],
  );
  assert.deepEqual(calls.at(-1), ['moveLeader', leader, 'm-d']);
});

test('where no other voter answers the leadership stays, and that is said', async () => {
  const { port, calls } = writtenDown<EtcdCluster>({
    members: () => Promise.resolve([voter('a', 1), voter('b', 2)]),
    statuses: () => Promise.resolve([]),
  });
  await assert.rejects(ask(defineHandOverActor(port), { leader, avoid: [] }), /no voting member other than a responds/);
  assert.ok(!calls.some(([name]) => name === 'moveLeader'));
});

const never = (): Promise<never> => Promise.reject(new Error('there is no pause after the only look'));

test('a look at the members is over as soon as a majority names another leader than the one that is known, and not before', async () => {
  const looks: boolean[] = [];
  const { port } = writtenDown<EtcdCluster>({
    statuses: (_: unknown, __: unknown, isEnough: (answers: readonly MemberStatus[]) => boolean) => {
      looks.push(isEnough([status('a', 'm-a')]), isEnough([status('a', 'm-a'), status('b', 'm-a')]));
      return Promise.resolve([]);
    },
  });
  const leads = (taskId: string, raftTerm: string) => ({ taskId, memberId: `m-${taskId}`, raftTerm });
  const look = (leader: Leader | null, latest = leader): Promise<unknown> =>
    ask(defineReadStatusesActor(port, never), { endpoints, timeoutMs: 1, voters: 3, leader, latest, known: [], looks: 1, pauseMs: 1 });
  await look(null);
  await look(leads('b', '1'));
  await look(leads('a', '2'));
  assert.deepEqual(looks.splice(0), [false, true, false, true, false, false]);
  await look(null, leads('b', '2'));
  assert.deepEqual(looks, [false, false], 'the term is still that of the former leader');
});

test('looks that find nothing new are made again, after a pause each, until there is news or enough of them', async () => {
  const quiet = [status('a', 'm-a'), status('b', 'm-a')];
  const answers: (readonly MemberStatus[])[] = [];
  const pauses: number[] = [];
  const { port } = writtenDown<EtcdCluster>({ statuses: () => Promise.resolve(answers.shift()) });
  const pause = (ms: number): Promise<void> => Promise.resolve(void pauses.push(ms));
  const look = (...next: (readonly MemberStatus[])[]): Promise<unknown> => {
    answers.splice(0, answers.length, ...next);
    pauses.length = 0;
    const question = { endpoints, timeoutMs: 1, voters: 3, leader: null, latest: null, known: quiet, looks: 3, pauseMs: 7 };
    return ask(defineReadStatusesActor(port, pause), question);
  };
  const written = quiet.map((each) => ({ ...each, raftIndex: '9' }));
  const news = [status('a', 'm-a'), { ...status('b', 'm-a'), alarms: ['NOSPACE'] }];
  assert.equal(await look(written, news, quiet), news);
  assert.deepEqual(pauses, [7]);
  assert.equal(await look(written, quiet.toReversed(), quiet, news), quiet);
  assert.deepEqual(pauses, [7, 7]);
  assert.deepEqual(await look(quiet.slice(1)), quiet.slice(1), 'a member that falls silent is news');
});

test('in a quiet cluster the leader and one follower after the other are asked, and all members for the last look or where one has news', async () => {
  const all = ['a', 'b', 'c'].map((taskId, k) => ({ taskId, address: `10.0.0.${k + 1}` }));
  let said = new Map(['a', 'b', 'c'].map((name) => [name, status(name, 'm-a')]));
  const { port, calls } = writtenDown<EtcdCluster>({
    statuses: (asked: typeof all) => Promise.resolve(asked.flatMap(({ taskId }) => said.get(taskId) ?? [])),
  });
  const look = async (known: readonly MemberStatus[], pause = (): Promise<void> => Promise.resolve()): Promise<readonly string[]> => {
    const before = calls.length;
    const question = { endpoints: all, timeoutMs: 1, voters: 3, leader: null, latest: null, known, looks: 4, pauseMs: 1 };
    await ask(defineReadStatusesActor(port, pause), question);
    return calls.slice(before).map(([, asked]) => (asked as typeof all).map(({ taskId }) => taskId).join(''));
  };
  const quiet = [...said.values()];
  assert.deepEqual(await look(quiet), ['ac', 'ab', 'ac', 'abc']);
  const learns = quiet.with(2, status('c', 'm-a', true));
  for (const known of [quiet.slice(1), quiet.with(2, status('c', '0')), learns]) {
    said = new Map(known.map((each) => [each.taskId, each]));
    assert.deepEqual(await look(known), ['abc', 'abc', 'abc', 'abc'], 'not all members follow a leader');
  }
  said = new Map(quiet.map((each) => [each.taskId, each]));
  const elected = async (): Promise<void> => void (said = new Map(['b', 'c'].map((name) => [name, status(name, 'm-b')])));
  assert.deepEqual(await look(quiet, elected), ['ac', 'ab', 'abc']);
  said = new Map(quiet.map((each) => [each.taskId, each]));
  for (const silent of ['a', 'b']) {
    said = new Map(quiet.map((each) => [each.taskId, each]));
    assert.deepEqual(await look(quiet, async () => void said.delete(silent)), ['ac', 'ab', 'abc'], 'a member that falls silent is news');
  }
});

test('the member that knows most goes on alone, and only where the majority is dead and does not answer', async () => {
  const left = [
    { taskId: 'a', address: '10.0.0.1' },
    { taskId: 'b', address: '10.0.0.2' },
  ];
  const all = ['a', 'b', 'c', 'd'].map((name, k) => voter(name, k));
  const statuses = (): Promise<unknown> =>
    Promise.resolve([
      { ...status('a', '0'), raftIndex: '7' },
      { ...status('b', '0'), raftIndex: '8' },
    ]);
  const rebuilt = async (members: () => Promise<unknown>, mayLive: readonly string[]) => {
    const { port } = writtenDown<EtcdCluster>({ members, statuses, membersKnownTo: () => Promise.resolve(all) });
    const shell = writtenDown<NodeShell>();
    const { kind } = (await ask(defineRebuildActor(port, shell.port), { endpoints: left, policy: 'accept-loss', mayLive })) as {
      readonly kind: string;
    };
    return [kind, ...shell.calls];
  };
  const noLeader = (): Promise<unknown> => Promise.reject(new Error('no leader'));
  assert.deepEqual(await rebuilt(noLeader, ['a', 'b']), ['alone', ['rebuildEtcd', left[1]]]);
  assert.deepEqual(await rebuilt(noLeader, ['a', 'b', 'c']), ['unchanged']);
  assert.deepEqual(await rebuilt(() => Promise.resolve(all), ['a', 'b']), ['unchanged']);
});

test('a member that is silent for a moment is waited for, because it may know most; one that stays silent is not', async () => {
  const left = [
    { taskId: 'a', address: '10.0.0.1' },
    { taskId: 'b', address: '10.0.0.2' },
  ];
  const chosen = async (silences: number): Promise<unknown> => {
    let looks = 0;
    const { port } = writtenDown<EtcdCluster>({
      members: () => Promise.reject(new Error('no leader')),
      statuses: () => {
        looks += 1;
        const late = looks > silences ? [{ ...status('b', '0'), raftIndex: '8' }] : [];
        return Promise.resolve([{ ...status('a', '0'), raftIndex: '7' }, ...late]);
      },
      membersKnownTo: () => Promise.resolve(['a', 'b', 'c', 'd'].map((name, k) => voter(name, k))),
    });
    const { taskId } = (await ask(defineRebuildActor(port, writtenDown<NodeShell>().port), {
      endpoints: left,
      policy: 'accept-loss',
      mayLive: ['a', 'b'],
    })) as {
      readonly taskId: string;
    };
    return taskId;
  };
  assert.equal(await chosen(2), 'b');
  assert.equal(await chosen(Number.POSITIVE_INFINITY), 'a');
});

test('learners never go on alone; that all that may live are learners is told, and not while another may live', async () => {
  const { port } = writtenDown<EtcdCluster>({
    members: () => Promise.reject(new Error('no leader')),
    statuses: () => Promise.resolve([{ ...status('a', '0'), isLearner: true }]),
  });
  const shell = writtenDown<NodeShell>();
  const rebuilt = (mayLive: readonly string[]): Promise<unknown> =>
    ask(defineRebuildActor(port, shell.port), { endpoints, policy: 'accept-loss', mayLive }) as Promise<unknown>;
  const recovered = (taskId: string | null): Promise<unknown> =>
    ask(defineRecoverActor(port, shell.port), { endpoints, taskId }) as Promise<unknown>;
  const voteless = { kind: 'voteless', taskIds: ['a'] };
  assert.deepEqual(await rebuilt(['a']), voteless);
  await assert.rejects(rebuilt(['a', 'b']), /possibly still running: a, b/);
  assert.deepEqual(await recovered(null), voteless, 'by the word of an operator the others are dead');
  await assert.rejects(recovered('a'), { code: 'REGENT_NO_VOTE' });
  await assert.rejects(recovered('b'), /b does not answer/, 'an operator who names a silent member loses no other one');
  assert.deepEqual(shell.calls, []);
});
