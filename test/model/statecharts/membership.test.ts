/** The model of etcd's membership. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { eventKey } from '../../../src/domain/events/catalog.ts';
import { nextMembershipStep, peerUrlOf, type ListedMember, type MembershipStep, type WantedMember } from '../../../src/domain/etcd/membership.ts';
import type { SeedPlan } from '../../../src/domain/etcd/seed-plan.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { membershipMachine } from '../../../src/machines/etcd/membership.machine.ts';
import { describeStatechart, eventsOf } from './statechart.ts';

const addresses: Readonly<Record<string, string>> = { a: '10.0.0.1', b: '10.0.0.2', c: '10.0.0.3', d: '10.0.0.4' };
const member = (name: string, more: Partial<ListedMember> = {}): ListedMember => ({
  id: `id-${name}`,
  name,
  peerUrls: [peerUrlOf(addresses[name] ?? '')],
  isLearner: false,
  ...more,
});
const container = (taskId: string, more: Partial<WantedMember> = {}): WantedMember => ({
  taskId,
  address: addresses[taskId] ?? '',
  started: true,
  healthy: true,
  ...more,
});

const fresh = { started: false, healthy: false };
const wantedSets: readonly (readonly WantedMember[])[] = [
  [],
  [container('a', { healthy: false })],
  [container('a'), container('b')],
  [container('a', { healthy: false }), container('b', { healthy: false })],
  [container('a', fresh), container('b', fresh), container('c', fresh)],
  [container('a', { healthy: false }), container('b', fresh), container('c', fresh)],
  [container('a'), container('b'), container('c')],
  [container('a'), container('b'), container('c', { healthy: false })],
  [container('a'), container('b'), container('d', fresh)],
  [container('a'), container('b'), container('d')],
];
const lists: readonly (readonly ListedMember[])[] = [
  [member('a'), member('b'), member('c')],
  [member('a'), member('b')],
  [member('a'), member('b'), member('d', { name: '', isLearner: true })],
  [member('a'), member('b'), member('d', { isLearner: true })],
  [member('a'), member('b'), member('d')],
];
const surveyOf = (seen: object) => ({ hasQuorum: false, chosen: null, sightings: ['a', 'b', 'c', 'd'].map((taskId) => ({ taskId, ...seen })) });
/** The members have never had a leader, or their etcd has not started yet. */
const emptySurveys = [surveyOf({ view: { hasJoined: false, members: [] }, local: 'present' }), surveyOf({ local: 'absent' })];
const surveys = [...emptySurveys, surveyOf({ view: { hasJoined: true, members: [] } }), surveyOf({ local: 'present' }), surveyOf({})];

const logOf = (taskId: string) => ({ taskId, memberId: taskId, clusterId: 'old', term: 2, index: 9, voters: ['x', 'y', 'z'], revision: '5' });
/** The containers find no log, one of three, or a majority. */
const logSurveys = ['', 'x', 'xy'].map((dead) => ({
  hosts: ['a', 'b', 'c'].map((readerId) => ({ readerId, logs: dead.split('').map(logOf) })),
  usage: 'used',
}));

interface Context {
  seed: SeedPlan | null;
  unconfirmedSeed: SeedPlan | null;
  confirmation: object | null;
  logFailures: object;
  formed: boolean;
  wanted: readonly WantedMember[];
  initialMembers: readonly WantedMember[];
  listed: readonly ListedMember[];
  step: MembershipStep;
}

const changes = ['addLearner', 'promoteMember', 'removeMember'];

describeStatechart(membershipMachine, {
  inputs: [
    { size: 3, formed: false, policy: 'auto' },
    { size: 3, formed: true, policy: 'auto' },
  ],
  events: () => [
    ...wantedSets.flatMap((wanted) =>
      [false, true].map((formed) => ({
        type: 'members.wanted',
        wanted,
        spared: [],
        endpoints: wanted.map(({ taskId, address }) => ({ taskId, address })),
        formed,
      })),
    ),
    { type: 'members.dead' },
    { type: 'etcd.recover', taskId: null, shown: { survivor: 'x', possiblyAhead: [] } },
  ],
  answers: {
    surveyMembers: () => surveys,
    surveyLogs: () => [...logSurveys, { hosts: [{ readerId: 'a', logs: [], failure: 'the share does not respond' }], usage: 'used' }],
    saveLog: () => [undefined],
    listMembers: () => lists,
    addLearner: () => [undefined],
    promoteMember: () => [undefined],
    removeMember: () => [undefined],
  },
  shape: ({ formed, wanted, initialMembers, listed, step, seed, unconfirmedSeed, confirmation, logFailures }: Context) => [
    [seed?.source?.taskId, seed?.needsConfirmation, unconfirmedSeed !== null, confirmation !== null, Object.keys(logFailures)],
    formed,
    wanted,
    listed.length > 0 ? [] : initialMembers.map(({ taskId }) => taskId),
    listed,
    step.kind,
  ],
  silent: Object.fromEntries(
    [
      ...['addingLearner', 'promotingLearner', 'removingMember'].map((state) => `${state} after membershipCallMs`),
      'forming.probingSurvivors after surveyMs',
      'forming.probingSurvivors when surveyMembers fails',
    ].map((failure) => [
      `membership.${failure}`,
      'the members are listed again: an etcd that does not list them either is told',
    ]),
  ),
  alike: { size: 'it is given at the start and stays', endpoints: 'the model derives them from `wanted`' },
  rests: ['forming.awaitingInitialMembers', 'forming.bootstrapping', 'awaitingContainer'],
  laws: {
    'bootstraps only after it has saved the chosen log, and without a majority of the logs only as an operator has confirmed': () => (step) => {
      const { seed, confirmation } = step.to.context as Context;
      if (step.started.some(({ slot }) => slot === 'saveLog') && seed?.risk !== null) assert.ok(confirmation !== null && seed?.source?.taskId === 'x');
      if (!step.told.some(({ type }) => type === 'membership.bootstrap')) return;
      const isSaved = step.answered?.slot === 'saveLog' && step.answered.state === 'done';
      const hasNoLogs = step.move?.kind === 'answer' && isDeepStrictEqual(step.move.output, logSurveys[0]);
      assert.ok(isSaved || hasNoLogs || (step.to.context as Context).wanted.some(({ started }) => started));
    },
    'makes one change at a time, each from a fresh member list': () => {
      let isListed = false;
      return ({ started, answered }, run) => {
        const running = run.running.filter(({ slot }) => changes.includes(slot));
        assert.ok(running.length <= 1);
        if (answered?.slot === 'listMembers') isListed = answered.state === 'done';
        for (const { slot } of started) {
          if (!changes.includes(slot)) continue;
          assert.ok(isListed, `${slot} from a stale member list`);
          isListed = false;
        }
      };
    },
    'makes exactly the change that is planned for the listed and the wanted members': () => {
      let wanted: readonly WantedMember[] = [];
      return ({ move, answered, started, told }) => {
        if (move?.kind === 'event' && move.event.type !== 'etcd.recover') wanted = (move.event['wanted'] as readonly WantedMember[] | undefined) ?? [];
        if (move?.kind !== 'answer' || answered?.slot !== 'listMembers') return;
        const step = nextMembershipStep(move.output as readonly ListedMember[], wanted);
        const [change] = started;
        const input = change?.input as { memberId?: string; peerUrl?: string } | undefined;
        const start = told.find(({ type }) => type === 'member.start');
        const replace = told.find(({ type }) => type === 'member.replace');
        const seen =
          change?.slot === 'removeMember'
            ? { kind: 'remove', memberId: input?.memberId }
            : change?.slot === 'promoteMember'
              ? { kind: 'promote', memberId: input?.memberId }
              : change?.slot === 'addLearner'
                ? { kind: 'add', peerUrl: input?.peerUrl }
                : start !== undefined
                  ? { kind: 'start', taskId: start['taskId'], initialCluster: start['initialCluster'] }
                  : replace !== undefined
                    ? { kind: 'replace', taskId: replace['taskId'] }
                    : { kind: step.kind === 'none' ? 'none' : 'wait' };
        assert.deepEqual({ ...step, ...seen }, step);
        assert.deepEqual(told.find(({ type }) => type === 'members.listed')?.['listed'], move.output);
      };
    },
    'bootstraps once, with all containers, and again only after all members have died': () => {
      let isFormed: boolean | null = null;
      return ({ from, told, move, to }) => {
        isFormed ??= (from.context as Context).formed;
        // The cluster has had a leader, even if too few members are known to be healthy yet.
        if (move?.kind === 'event' && move.event['formed'] === true) isFormed = true;
        if (move?.kind === 'event' && move.event.type === 'members.dead') {
          isFormed = false;
          assert.ok(to.matches({ forming: 'awaitingInitialMembers' }), 'it keeps the dead members');
          assert.deepEqual((to.context as Context).listed, []);
        }
        const bootstrap = told.find(({ type }) => type === 'membership.bootstrap');
        if (bootstrap !== undefined) {
          assert.ok(!isFormed, 'formed twice');
          assert.equal((bootstrap['taskIds'] as readonly string[]).length, 3);
          assert.equal(String(bootstrap['initialCluster']).split(',').length, 3);
        }
        if (from.matches('forming') && !to.matches('forming')) {
          const { wanted } = to.context as Context;
          const isSeen = (move?.kind === 'event' && move.event['formed'] === true) || wanted.filter(({ healthy }) => healthy).length >= 2;
          assert.ok(isSeen || from.matches({ forming: 'probingSurvivors' }));
          isFormed = true;
        }
      };
    },
    'losing most initial members restarts the bootstrap after a delay, but only if no survivor can have had a leader': () => {
      let initialMembers: readonly unknown[] | null = null;
      let failedAtMs: number | null = null;
      return ({ told, atMs, from, to, move, answered }) => {
        if (move?.kind === 'event' && move.event.type === 'members.dead') [initialMembers, failedAtMs] = [null, null];
        if (
          initialMembers !== null &&
          move?.kind === 'event' &&
          move.event.type === 'members.wanted' &&
          from.matches({ forming: 'bootstrapping' })
        ) {
          const wanted = move.event['wanted'] as readonly WantedMember[];
          const lives =
            move.event['formed'] === true || wanted.filter(({ taskId }) => initialMembers?.includes(taskId) === true).length >= 2;
          assert.equal(to.matches({ forming: 'probingSurvivors' }), !lives);
        }
        const failed = told.find(({ type }) => type === 'membership.formationFailed');
        const isEmpty =
          answered?.slot === 'surveyMembers' &&
          move?.kind === 'answer' &&
          ((from.context as Context).wanted.length === 0 || emptySurveys.some((survey) => isDeepStrictEqual(survey, move.output)));
        const survivors = (from.context as Context).wanted.flatMap(({ taskId }) => (initialMembers?.includes(taskId) ? taskId : []));
        // Two could still elect a leader, so each survey allows one kill.
        assert.deepEqual(failed?.['taskIds'], isEmpty ? survivors.slice(0, 1) : undefined);
        if (failed !== undefined) {
          failedAtMs = atMs;
          assert.ok(to.matches({ forming: 'retryingBootstrap' }));
        }
        const bootstrap = told.find(({ type }) => type === 'membership.bootstrap');
        if (bootstrap === undefined) return;
        const wanted = (to.context as Context).wanted.map(({ taskId }) => taskId);
        assert.ok(!wanted.some((taskId) => initialMembers?.includes(taskId)), 'a member of the failed bootstrap is used again');
        if (failedAtMs !== null) assert.ok(atMs - failedAtMs >= limits.bootstrapRetryMs);
        initialMembers = bootstrap['taskIds'] as readonly unknown[];
      };
    },
    'reports a complete membership only if all wanted members vote, and audits it periodically':
      () =>
      ({ told, to }, run) => {
        const whole = told.find(({ type }) => type === 'membership.whole');
        if (whole !== undefined) {
          assert.equal(whole['voters'], 3);
          const { listed, wanted } = to.context as Context;
          assert.deepEqual(nextMembershipStep(listed, wanted), { kind: 'none' });
        }
        assert.equal(to.matches('complete') && !run.pending.includes('xstate.after.membersAuditMs.membership.complete'), false);
      },
    'a step is reported once, and not on its retries': () => {
      let said: string[] = [];
      return (step) => {
        if (step.to.matches('complete') && !step.from.matches('complete')) said = [];
        if (step.move?.kind === 'event' && step.move.event.type === 'members.dead') said = [];
        for (const event of eventsOf(step)) {
          if (!event.code.startsWith('member.')) continue;
          assert.ok(!said.slice(-4).includes(eventKey(event)), `${eventKey(event)} is reported again`);
          said.push(eventKey(event));
        }
      };
    },
  },
});
