/** The model of the recovery statechart, over every combination of what two of five members may answer. */
import assert from 'node:assert/strict';
import type { Step } from '#model-tests';
import { quorumLossPolicies } from '../../../src/domain/etcd/quorum-recovery.ts';
import { planRecovery } from '../../../src/domain/etcd/recovery-plan.ts';
import type { RecoverySurvey, Sighting } from '../../../src/domain/etcd/recovery-survey.ts';
import { recoveryMachine, type RecoveryInput, type RecoveryOutput } from '../../../src/machines/etcd/recovery.machine.ts';
import { describeStatechart, fieldsOf } from './statechart.ts';

const tasks = ['a', 'b'];
const listed = ['a', 'b', 'c', 'd', 'e'].map((name) => ({ id: name, name, peerUrls: [], isLearner: false }));
const view = { hasJoined: true, members: listed, clusterId: 'old' };

function answersOf(taskId: string, raftIndex: string): Sighting[] {
  const status = { taskId, memberId: taskId, leaderId: '0', raftTerm: '2', isLearner: false, raftIndex, revision: '5', clusterId: 'old' };
  const answers: Omit<Sighting, 'taskId'>[] = [
    { status, view, local: 'present', usage: 'used' },
    { status: { ...status, isLearner: true }, view, local: 'present', usage: 'used' },
    { view, local: 'present', usage: 'used' },
    { local: 'present', usage: 'used' },
    { local: 'recovering' },
    { local: 'absent' },
    {},
  ];
  return answers.map((answer) => ({ taskId, ...answer }));
}

const surveys: RecoverySurvey[] = answersOf('a', '7').flatMap((a) =>
  answersOf('b', '8').flatMap((b) =>
    [null, { taskId: 'a', clusterId: 'old' }].map((chosen) => ({ hasQuorum: false, sightings: [a, b], chosen })),
  ),
);

const inputOf = (policy: RecoveryInput['situation']['policy'], confirmation: RecoveryInput['confirmation']): RecoveryInput => ({
  situation: { members: tasks.map((taskId) => ({ taskId, hostname: taskId, isMarkedGone: false })), listed, policy },
  endpoints: tasks.map((taskId) => ({ taskId, address: taskId })),
  confirmation,
});

const contextOf = ({ to }: Step) => to.context as RecoveryInput & { survey: RecoverySurvey };
const forcedIn = ({ started }: Step): string | undefined =>
  (started.find(({ slot }) => slot === 'forceNewCluster')?.input as { taskId: string } | undefined)?.taskId;
const discards = ({ to }: Step): boolean => (to.output as RecoveryOutput | undefined)?.step?.kind === 'discard';
const hasData = ({ local }: Sighting): boolean => local !== undefined && local !== 'absent';

describeStatechart(recoveryMachine, {
  inputs: [...quorumLossPolicies.map((policy) => inputOf(policy, null)), inputOf('auto', { taskId: null }), inputOf('auto', { taskId: 'b' })],
  events: () => [{ type: 'quorum.regained' }, { type: 'etcd.recover', taskId: null }, { type: 'etcd.recover', taskId: 'b' }],
  answers: {
    surveyMembers: () => [...surveys, { ...surveys[0], hasQuorum: true }],
    saveSurvivor: () => [undefined],
    acceptSnapshot: () => [undefined],
    forceNewCluster: () => ['5'],
  },
  requireComplete: true,
  rests: [],
  ends: ['recovered', 'noSurvivor', 'deferred', 'unnecessary', 'failed'],
  laws: {
    "the survivor is stored, with its cluster's id, before it is touched": () => (step) => {
      const taskId = forcedIn(step);
      if (taskId === undefined) return;
      const { sightings, chosen } = contextOf(step).survey;
      const isContinued = chosen?.taskId === taskId && sightings.some((seen) => seen.taskId === taskId && /recovering|failed/.test(seen.local ?? ''));
      const clusterId = isContinued || sightings.some((seen) => seen.view?.clusterId !== undefined) ? 'old' : null;
      assert.partialDeepStrictEqual(step.answered, { slot: 'saveSurvivor', state: 'done', input: { taskId, clusterId } });
    },
    'nothing is forced or discarded while etcd has a quorum': () => (step) => {
      if (forcedIn(step) !== undefined || discards(step)) assert.equal(contextOf(step).survey.hasQuorum, false);
    },
    'a leader ends the attempt, unless the survivor has been touched': () => (step) => {
      if (step.move?.kind !== 'event' || step.move.event.type !== 'quorum.regained') return;
      if (step.from.matches('forcingNewCluster')) assert.ok(step.to.matches('forcingNewCluster'));
      else assert.equal((step.to.output as RecoveryOutput).step?.kind, 'wait');
    },
    'a recovery that may be running is never joined by a second one': () => (step) => {
      const taskId = forcedIn(step);
      if (taskId === undefined) return;
      const { survey, confirmation } = contextOf(step);
      assert.ok(survey.sightings.every((seen) => seen.taskId === taskId || seen.local !== 'recovering'));
      const [a] = survey.sightings;
      if (survey.chosen === null || taskId === 'a' || a.local === 'absent' || a.status?.isLearner === true) return;
      assert.ok(confirmation !== null && (confirmation.taskId === 'b' || !hasData(a)), 'only an operator overrides the stored choice');
    },
    "users' writes are given up only by an operator, by `accept-loss`, or by a recovery that has begun": () => (step) => {
      const { survey, confirmation, situation } = contextOf(step);
      if (confirmation !== null || situation.policy === 'accept-loss') return;
      if (discards(step)) assert.ok(!survey.sightings.some(hasData));
      if (forcedIn(step) !== undefined) assert.equal(survey.sightings.find(({ taskId }) => taskId === forcedIn(step))?.local, 'recovering');
    },
    'the snapshot is used only if no voter is left, even one whose etcd has restarted or is down': () => (step) => {
      if (discards(step)) assert.ok(contextOf(step).survey.sightings.every(({ status, local }) => status?.isLearner || local === 'absent'));
    },
    'every member that may be ahead of the source is named before anything is done': () => (step) => {
      const stored = step.started.find(({ slot }) => slot === 'saveSurvivor')?.input as { taskId: string } | undefined;
      if (stored === undefined && !discards(step)) return;
      const [a, b] = contextOf(step).survey.sightings;
      const isBehind = (seen: Sighting): boolean => seen === a && stored?.taskId === 'b' && [a, b].every(({ status }) => status);
      const members = [a, b].filter((seen) => seen.taskId !== stored?.taskId && seen.local !== 'absent' && !isBehind(seen));
      assert.deepEqual(
        fieldsOf(step, 'quorum.discarding_members').flatMap((fields) => fields.members),
        members.map(({ taskId }) => taskId),
      );
    },
    'the survivor is the one that the status shows, unless an operator names another': () => (step) => {
      const { survey, confirmation, situation } = contextOf(step);
      if (forcedIn(step) !== undefined) assert.equal(forcedIn(step), confirmation?.taskId ?? planRecovery(situation, survey).survivor);
    },
    'a success is reported with the revision that the survivor held, and only then': () => (step) => {
      const isDone = step.answered?.slot === 'forceNewCluster' && step.answered.state === 'done';
      const code = contextOf(step).confirmation === null ? 'quorum.forced' : 'quorum.recovered';
      assert.deepEqual(fieldsOf(step, code), isDone ? [{ taskId: (step.answered.input as { taskId: string }).taskId, revision: '5' }] : []);
      if (step.to.matches('failed')) assert.equal((step.to.output as RecoveryOutput).step, null);
    },
  },
});
