import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adviceFor, quorumLossOf } from '../../../../src/domain/etcd/quorum-advice.ts';
import { planRecovery } from '../../../../src/domain/etcd/recovery-plan.ts';
import type { Sighting } from '../../../../src/domain/etcd/recovery-survey.ts';

const voters = (names: string) => names.split('').map((name) => ({ id: name, name, peerUrls: [], isLearner: false }));
const view = { hasJoined: true, members: voters('abcde'), clusterId: 'old' };
const responding = (taskId: string, index: number, more = {}): Sighting => ({
  taskId,
  view,
  status: {
    taskId,
    memberId: taskId,
    leaderId: '0',
    raftTerm: '2',
    isLearner: false,
    raftIndex: `${index}`,
    revision: `${index}0`,
    clusterId: 'old',
    ...more,
  },
});
const learner = (taskId: string): Sighting => responding(taskId, 9, { isLearner: true });
const restarted = (taskId: string): Sighting => ({ taskId, view });
const unjoined = (taskId: string, members: string): Sighting => ({ taskId, view: { hasJoined: false, members: voters(members) } });

/** Each letter of `mayLive` is a member on its own host. */
const situationOf = (mayLive: string, { policy = 'accept-loss', gone = '', listed = [] } = {}) => ({
  members: mayLive.split('').map((taskId) => ({ taskId, hostname: `host-${taskId}`, isMarkedGone: gone.includes(taskId) })),
  listed,
  policy,
});
function plan(mayLive: string, sightings: Sighting[], { confirmation = null, chosen = null, hasQuorum = false, ...options } = {}) {
  return planRecovery(situationOf(mayLive, options), { hasQuorum, sightings, chosen }, confirmation);
}
const kindOf = (...args: Parameters<typeof plan>): string => plan(...args).step.kind;
const confirmation = { taskId: null };

test('the survivor is the most up-to-date living voter, and only other hosts with an unresponsive member must stay off', () => {
  const situation = situationOf('abce');
  situation.members[3].hostname = 'host-b';
  const sightings = [responding('a', 9), responding('b', 10), responding('d', 11)];
  assert.partialDeepStrictEqual(planRecovery(situation, { hasQuorum: false, sightings, chosen: null }), { survivor: 'b', revision: '100' });
  assert.deepEqual(planRecovery(situation, { hasQuorum: false, sightings, chosen: null }).hostsToKeepOff, ['host-c']);
});

test('without an operator, a new cluster is forced only if the majority is dead and unresponsive, and the policy allows it', () => {
  const left = [responding('a', 7), responding('b', 8)];
  assert.deepEqual(plan('ab', left).step, {
    kind: 'force',
    survivor: { taskId: 'b', clusterId: 'old', raftTerm: '2' },
    leaves: 'old',
  });
  assert.equal(kindOf('abc', left), 'wait');
  assert.equal(kindOf('ab', left, { hasQuorum: true }), 'wait');
  assert.equal(kindOf('ab', left, { policy: 'ask' }), 'confirm');
  const kinds = ['unused', 'used', undefined].map((usage) => kindOf('a', [{ ...left[0], usage }], { policy: 'auto' }));
  assert.deepEqual(kinds, ['force', 'confirm', 'confirm']);
  assert.equal(kindOf('abc', left, { policy: 'ask', confirmation }), 'force');
});

test('a learner is no survivor, and is given up only if no other member may be running', () => {
  assert.deepEqual(plan('a', [learner('a')]), {
    survivor: null,
    hostsToKeepOff: [],
    possiblyAhead: ['a'],
    step: { kind: 'discard', taskIds: ['a'] },
  });
  assert.equal(kindOf('a', [learner('a')], { policy: 'auto' }), 'confirm');
  assert.equal(kindOf('ab', [learner('a')], { gone: 'b' }), 'refuse');
  assert.equal(kindOf('ab', [learner('a')], { confirmation }), 'refuse');
  assert.equal(kindOf('ab', [learner('a')], { confirmation, gone: 'b' }), 'discard');
});

test('naming a learner or an unresponsive member does not select another', () => {
  for (const taskId of 'bcz') assert.equal(kindOf('abc', [responding('a', 1), learner('b')], { confirmation: { taskId } }), 'refuse');
});

test('a voter whose etcd has restarted or is down is a survivor, and counts as possibly ahead of one that responds', () => {
  for (const seen of [restarted('a'), { taskId: 'a', local: 'present' }]) {
    assert.partialDeepStrictEqual(plan('a', [seen], { listed: voters('abc') }), { survivor: 'a', step: { kind: 'force' } });
    assert.equal(kindOf('abc', [seen], { listed: voters('abc') }), 'wait');
    const { survivor, possiblyAhead, hostsToKeepOff } = plan('ab', [seen, responding('b', 1)]);
    assert.deepEqual([survivor, possiblyAhead, hostsToKeepOff], ['b', ['a'], []]);
  }
});

test('members without a first leader are given up only if too few are left to elect one, and no other may be running', () => {
  const both = (members: string) => [unjoined('a', members), unjoined('b', members)];
  assert.deepEqual(plan('ab', both('abcde'), { policy: 'auto' }).step, { kind: 'discard', taskIds: ['a', 'b'] });
  assert.equal(kindOf('ab', both('abcde'), { policy: 'ask' }), 'confirm');
  assert.equal(kindOf('ab', [unjoined('a', 'abcde')]), 'refuse');
  assert.equal(kindOf('ab', both('abc')), 'refuse');
  assert.equal(kindOf('a', [unjoined('a', 'a')], { confirmation }), 'refuse', 'it has been recovered, and has no leader yet');
});

test('a failed recovery is resumed under any policy, unless an operator has chosen another survivor since', () => {
  const sightings = [{ taskId: 'a', local: 'failed' }, responding('b', 8)];
  assert.partialDeepStrictEqual(plan('ab', sightings, { policy: 'ask' }), { survivor: 'a', step: { kind: 'force' } });
  assert.equal(plan('ab', sightings, { confirmation: { taskId: 'b' } }).step.survivor.taskId, 'b');
  assert.equal(plan('ab', sightings, { chosen: { taskId: 'b', clusterId: 'old' } }).survivor, 'b');
});

test('the stored survivor is given up only if it is dead, or if it is unreachable and an operator confirms', () => {
  const chosen = { taskId: 'a', clusterId: 'old' };
  const b = responding('b', 8);
  assert.equal(plan('ab', [responding('a', 7), b], { chosen }).survivor, 'a');
  assert.equal(plan('ab', [{ taskId: 'a', local: 'present' }, b], { chosen, confirmation }).survivor, 'a');
  assert.equal(kindOf('ab', [b], { chosen }), 'confirm');
  assert.partialDeepStrictEqual(plan('ab', [b], { chosen, confirmation }), { hostsToKeepOff: ['host-a'], step: { kind: 'force' } });
  assert.equal(kindOf('b', [b], { chosen }), 'force');
});

test('a completed recovery does not bind the next one, and the abandoned cluster does not compete in it', () => {
  const recovered = (taskId: string, index: number) => responding(taskId, index, { clusterId: 'new', revision: '9000' });
  const sightings = [recovered('a', 2), recovered('c', 3), responding('b', 80)];
  for (const chosen of [null, { taskId: 'a', clusterId: 'old' }]) assert.equal(plan('abc', sightings, { chosen }).survivor, 'c');
});

test('after the survivor has died, a restarted voter of its cluster goes before a responding member of the abandoned one', () => {
  const options = { chosen: { taskId: 'a', clusterId: 'old' }, listed: voters('af') };
  const b = responding('b', 80);
  for (const seen of [{ view: { hasJoined: true, members: voters('af'), clusterId: 'new' } }, { local: 'present' }])
    assert.equal(plan('bf', [b, { taskId: 'f', ...seen }], options).survivor, 'f');
  assert.equal(plan('b', [b], options).survivor, 'b');
});

test('a new daemon, which has no member list, also prefers a restarted voter that joined the dead survivor', () => {
  const chosen = { taskId: 'a', clusterId: 'old' };
  const b = responding('b', 80);
  const restartedIn = (clusterId: string, members: string) => ({
    taskId: 'f',
    view: { hasJoined: true, members: voters(members), clusterId },
  });
  assert.equal(plan('bf', [b, restartedIn('new', 'af')], { chosen }).survivor, 'f');
  assert.equal(plan('bf', [b, restartedIn('old', 'af')], { chosen }).survivor, 'b');
  assert.equal(plan('bf', [b, restartedIn('older', 'fgh')], { chosen }).survivor, 'b');
});

test('before the first survey, no host is to be marked gone', () => {
  const loss = quorumLossOf(situationOf('ab'), null, []);
  assert.deepEqual([loss.isProvisional, loss.hostsToKeepOff, adviceFor(loss).markGone], [true, [], []]);
  assert.equal(quorumLossOf(situationOf('ab'), null, [responding('a', 1).status]).survivor, 'a');
});

test('a continued recovery keeps the other members bound, although its survivor no longer names their cluster', () => {
  const b = responding('b', 8);
  for (const [local, before] of [
    ['recovering', { taskId: 'a', clusterId: 'old' }],
    ['failed', null],
  ]) {
    const chosen = plan('ab', [{ taskId: 'a', local }, b], { chosen: before }).step.survivor;
    assert.equal(kindOf('ab', [b], { chosen }), 'confirm');
    assert.equal(plan('ab', [{ taskId: 'a', local: 'present' }, b], { chosen }).survivor, 'a');
  }
});

test('a failed recovery that another has superseded has no priority, and needs a confirmation', () => {
  const options = { chosen: { taskId: 'b', clusterId: 'old' }, policy: 'ask', listed: voters('abc') };
  const failed = { taskId: 'a', local: 'failed' };
  const sightings = [failed, responding('c', 90, { clusterId: 'new' })];
  assert.partialDeepStrictEqual(plan('ac', sightings, options), { survivor: 'c', step: { kind: 'confirm' } });
  assert.equal(kindOf('a', [failed], options), 'confirm');
});

test('a choice that was never carried out ends once its cluster has elected a leader again', () => {
  const chosen = plan('a', [responding('a', 5)]).step.survivor;
  const later = (raftTerm: string) => [responding('a', 5, { raftTerm }), responding('b', 900, { raftTerm })];
  assert.deepEqual(
    ['2', '3'].map((raftTerm) => plan('ab', later(raftTerm), { chosen }).survivor),
    ['a', 'b'],
  );
});

test('members without a first leader may still elect a leader, but not once they are being evicted', () => {
  const situation = situationOf('ab', { listed: voters('abc') });
  const stepOf = (...sightings: Sighting[]) => planRecovery(situation, { hasQuorum: false, sightings, chosen: null }).step.kind;
  const absent = (taskId: string): Sighting => ({ taskId, local: 'absent' });
  assert.equal(stepOf(absent('a'), absent('b')), 'refuse');
  for (const member of situation.members) member.isEvicting = true;
  assert.equal(stepOf(absent('a'), absent('b')), 'discard');
  assert.equal(stepOf(absent('a'), unjoined('b', 'abc')), 'discard');
  assert.equal(stepOf(unjoined('a', 'abc'), unjoined('b', 'abc')), 'discard');
});

test('a recovered survivor that has no leader yet is kept, even if it was being evicted', () => {
  const situation = situationOf('a');
  situation.members[0].isEvicting = true;
  const survey = { hasQuorum: false, sightings: [unjoined('a', 'a')], chosen: null };
  for (const given of [null, confirmation]) assert.equal(planRecovery(situation, survey, given).step.kind, 'refuse');
});

test('a new daemon asks if it cannot tell whether a voter is from before or after the last recovery', () => {
  const chosen = { taskId: 'a', clusterId: 'old' };
  const b = responding('b', 80);
  // The survivor may have been chosen twice, so `f` may belong to an older cluster as well as to a newer one.
  for (const seen of [{ view: { hasJoined: true, members: voters('afg'), clusterId: 'other' } }, { local: 'present' }])
    assert.equal(kindOf('bf', [b, { taskId: 'f', ...seen }], { chosen }), 'confirm');
  assert.equal(kindOf('bf', [b, restarted('f')], { chosen }), 'force');
  assert.equal(kindOf('bf', [b, responding('f', 1, { clusterId: 'new', revision: '9000' })], { chosen }), 'force');
});

test('a request names the cluster that the survivor is to leave, but neither a guess nor the cluster that it is forming', () => {
  const chosen = { taskId: 'a', clusterId: 'old' };
  const forming = { taskId: 'a', local: 'recovering', view: { hasJoined: false, members: voters('a'), clusterId: 'new' } };
  assert.deepEqual(plan('a', [forming], { chosen }).step, { kind: 'force', survivor: chosen, leaves: 'old' });
  const down = [{ taskId: 'a', local: 'present' }, responding('b', 8)];
  assert.deepEqual(plan('ab', down, { confirmation: { taskId: 'a' } }).step, { kind: 'force', survivor: chosen, leaves: null });
});

test('the only voter of a cluster is a majority if it responds, even if the survey could not list the members', () => {
  const members = [...voters('a'), { ...voters('f')[0], isLearner: true }];
  assert.equal(kindOf('af', [{ ...responding('a', 2), view: { hasJoined: true, members } }], { confirmation }), 'wait');
});

test('a choice holds while its survivor catches up, because that needs no quorum and the command may still be on its way', () => {
  const chosen = plan('a', [responding('a', 5)]).step.survivor;
  assert.equal(plan('ba', [responding('a', 6), responding('b', 6)], { chosen }).survivor, 'a');
  assert.equal(kindOf('ba', [responding('a', 6), responding('b', 900)], { chosen }), 'confirm');
});

test('no member can be named as the survivor while the one that was recovered responds', () => {
  const recovered = { ...responding('a', 2, { clusterId: 'new' }), view: { hasJoined: true, members: voters('a') } };
  const options = { chosen: { taskId: 'a', clusterId: 'old' }, confirmation: { taskId: 'b' } };
  assert.equal(kindOf('ab', [recovered, responding('b', 5)], options), 'wait');
});

test('a stored survivor that reports no log position does not outrank a responding voter of its cluster without a confirmation', () => {
  const chosen = { taskId: 'a', clusterId: 'old' };
  const b = responding('b', 900);
  for (const a of [restarted('a'), { taskId: 'a', local: 'present' }])
    assert.equal(kindOf('ab', [a, b], { chosen, listed: view.members }), 'confirm');
  const recovered = { taskId: 'a', view: { hasJoined: true, members: voters('afg'), clusterId: 'new' } };
  assert.equal(kindOf('ab', [recovered, b], { chosen }), 'force');
  assert.equal(kindOf('ab', [{ taskId: 'a', local: 'present' }, b], { chosen, listed: voters('afg') }), 'force');
});

test('members that could elect a leader after the survey are discarded one at a time, unless an operator confirms', () => {
  const situation = situationOf('abc');
  for (const member of situation.members) member.isEvicting = true;
  const survey = { hasQuorum: false, sightings: ['a', 'b', 'c'].map((taskId) => unjoined(taskId, 'abc')), chosen: null };
  assert.deepEqual(planRecovery(situation, survey).step, { kind: 'discard', taskIds: ['a'] });
  assert.deepEqual(planRecovery(situation, survey, confirmation).step, { kind: 'discard', taskIds: ['a', 'b', 'c'] });
});

test('a stored survivor that was never touched does not outrank a later voter without a confirmation', () => {
  const chosen = plan('a', [responding('a', 5)]).step.survivor;
  const kindWith = (other: Sighting, options = {}): string => kindOf('ab', [responding('a', 5), other], { chosen, ...options });
  assert.equal(kindWith(responding('b', 6)), 'confirm');
  assert.deepEqual([kindWith(responding('b', 5)), kindWith(learner('b')), kindWith(restarted('b'))], ['force', 'force', 'force']);
  assert.equal(kindWith(responding('b', 6), { confirmation: { taskId: 'b' } }), 'force');
});

const withLog = (seen: Sighting, term: number, index: number, members = 'abcde'): Sighting => ({
  local: 'present',
  ...seen,
  log: { memberId: seen.taskId, clusterId: 'old', term, index, voters: members.split('') },
});

test('the later log on disk decides, whether its etcd responds, has restarted or is down', () => {
  const states = [(taskId: string) => responding(taskId, 7), restarted, (taskId: string) => ({ taskId })];
  for (const lagging of states)
    for (const later of states)
      for (const order of ['ab', 'ba']) {
        // A later term outranks a longer log.
        for (const [term, index] of [
          [2, 9],
          [3, 7],
        ]) {
          const sightings = [withLog(lagging('a'), 2, 8), withLog(later('b'), term, index)];
          const { survivor, possiblyAhead, step } = plan(order, sightings, { listed: view.members });
          assert.deepEqual([survivor, possiblyAhead, step.kind], ['b', [], 'force']);
        }
      }
});

test('a stopped member that is a learner by its own log is no survivor, but is named if it is ahead', () => {
  const { survivor, possiblyAhead } = plan('ab', [withLog({ taskId: 'a' }, 2, 9, 'bcd'), withLog(responding('b', 8), 2, 8)]);
  assert.deepEqual([survivor, possiblyAhead], ['b', ['a']]);
});

test('a confirmation covers only the plan that was shown', () => {
  const sightings = [withLog(restarted('a'), 2, 8), withLog(restarted('b'), 2, 9)];
  const kindAfter = (mayLive: string, survivor: string | null, possiblyAhead: string[]): string =>
    kindOf(mayLive, sightings, { confirmation: { taskId: null, shown: { survivor, possiblyAhead } } });
  assert.deepEqual([kindAfter('ab', 'b', []), kindAfter('ab', 'b', ['a']), kindAfter('abc', 'b', ['c'])], ['force', 'force', 'force']);
  assert.deepEqual(
    [kindAfter('ab', 'a', ['b']), kindAfter('ab', null, ['a', 'b']), kindAfter('abc', 'b', [])],
    ['refuse', 'refuse', 'refuse'],
  );
});

test('a survivor on a full disk is not touched, and the refusal and the advice name that disk', () => {
  const sightings = [{ ...responding('a', 7), local: 'present', missingMib: 90 }];
  for (const given of [null, confirmation])
    assert.deepEqual(plan('a', sightings, { confirmation: given }).step, {
      kind: 'refuse',
      why: 'the disk of host-a is full, and a recovery needs 90 MiB more',
    });
  const { message } = adviceFor(quorumLossOf(situationOf('a'), { hasQuorum: false, sightings, chosen: null }, []));
  assert.match(message, /disk of host-a is full.*Free up space/);
  assert.doesNotMatch(message, /regent recover/);
});

test('a stored survivor that never joined, and is being evicted, does not get a voter discarded', () => {
  const situation = situationOf('ab');
  situation.members[0].isEvicting = true;
  const survey = { hasQuorum: false, sightings: [unjoined('a', 'abc'), restarted('b')], chosen: { taskId: 'a', clusterId: 'old' } };
  assert.partialDeepStrictEqual(planRecovery(situation, survey, confirmation), { survivor: 'b', step: { kind: 'force' } });
});

test('a failed recovery stays superseded after the later choice has ended, because its cluster has had a quorum without it', () => {
  const chosen = { taskId: 'b', clusterId: 'old', raftTerm: '2' };
  const sightings = [{ taskId: 'a', local: 'failed' }, responding('b', 90, { raftTerm: '3' })];
  assert.partialDeepStrictEqual(plan('ab', sightings, { chosen, policy: 'ask' }), { survivor: 'b', step: { kind: 'confirm' } });
});
