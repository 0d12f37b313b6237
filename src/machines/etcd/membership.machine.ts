/**
 * Reconciles etcd's members with the containers, and reads the member list again after each step. The initial members bootstrap together.
 * Later, members are removed, added as learners and promoted, one at a time.
 */
import { assign, enqueueActions, sendParent, setup } from 'xstate';
import { createEvent, eventKey, type RegentEvent } from '../../domain/events/catalog.ts';
import {
  initialCluster,
  membersOf,
  nextMembershipStep,
  quorum,
  type ListedMember,
  type MembershipStep,
  type SparedMember,
  type WantedMember,
} from '../../domain/etcd/membership.ts';
import type { OnQuorumLoss } from '../../domain/etcd/quorum-recovery.ts';
import { confirmedIn, killsPerSurvey, type Confirmation } from '../../domain/etcd/recovery-plan.ts';
import { roleOf, type RecoverySurvey } from '../../domain/etcd/recovery-survey.ts';
import { planSeed, whyInconclusive, type LogSurvey, type SeedPlan, type SeedSource } from '../../domain/etcd/seed-plan.ts';
import { delaysOf } from '../shared/delays.ts';
import { limits } from '../shared/limits.ts';
import { required, withEvent, type EventOf } from '../shared/params.ts';
import { reported, timedOut } from '../shared/report.ts';
import { promiseSlot, reasonOf } from '../shared/slots.ts';
import { advice, stable, waiting, type StateMeta } from '../shared/labels.ts';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import type { ClusterToMembership, MembershipToCluster } from '../shared/events.ts';

const initialMembersLabel = waiting('all initial members to be provisioned', 'Check the missing container.');

export interface MembershipInput {
  readonly size: number;
  /** Whether the cluster has already been formed. If so, it is not bootstrapped again unless all members die. */
  readonly formed: boolean;
  readonly policy: OnQuorumLoss;
}

interface MembershipContext {
  size: number;
  formed: boolean;
  policy: OnQuorumLoss;
  /** What the next bootstrap starts from. */
  seed: SeedPlan | null;
  /** The plan that an operator is asked to confirm. It stays while the logs are tried again. */
  unconfirmedSeed: SeedPlan | null;
  confirmation: Confirmation | null;
  /** Why a dead member's log could not be saved, by its task id. */
  logFailures: Readonly<Record<string, string>>;
  wanted: readonly WantedMember[];
  /** The containers of the latest bootstrap, including those that have died since. */
  initialMembers: readonly WantedMember[];
  spared: readonly SparedMember[];
  /** The containers whose etcd may respond. */
  endpoints: readonly ReachableNode[];
  listed: readonly ListedMember[];
  step: MembershipStep;
  /** Keys of the latest events, so that a retry is reported once. */
  reportedKeys: readonly string[];
}

/** A step alternates with its refusals, so several events must be remembered. */
const rememberedEvents = 4;

const assumeFormed = { target: '#membership.listingMembers', actions: 'noteFormed' } as const;
const noSeed = { seed: null, unconfirmedSeed: null, confirmation: null, logFailures: {} } as const;
/** Notes the containers without interrupting the current step, unless they turn out to have had a leader. */
const continueUnlessFormed = {
  'members.wanted': [
    { guard: withEvent('hasHadLeader'), target: '#membership.listingMembers', actions: [withEvent('noteWanted'), 'noteFormed'] },
    { actions: withEvent('noteWanted') },
  ],
} as const;
const retrySeed = <const Type extends string>(type: Type) => {
  const target = '#membership.forming.retryingBootstrap';
  return {
    onError: { target, actions: { type, params: ({ event }: { event: { error: unknown } }) => reasonOf(event.error) } },
    onTimeout: { target, actions: { type, params: timedOut } },
  } as const;
};
const relistOnChange = { 'members.wanted': { target: 'listingMembers', actions: withEvent('noteWanted') } };

export const membershipMachine = setup({
  types: {
    input: {} as MembershipInput,
    context: {} as MembershipContext,
    events: {} as ClusterToMembership,
    meta: {} as StateMeta,
  },
  actors: {
    surveyMembers: promiseSlot<RecoverySurvey, { endpoints: readonly ReachableNode[]; needsUsage: boolean }>('surveyMembers'),
    surveyLogs: promiseSlot<LogSurvey, { endpoints: readonly ReachableNode[] }>('surveyLogs'),
    saveLog: promiseSlot<void, { reader: ReachableNode; taskId: string }>('saveLog'),
    listMembers: promiseSlot<readonly ListedMember[], { endpoints: readonly ReachableNode[] }>('listMembers'),
    addLearner: promiseSlot<void, { endpoints: readonly ReachableNode[]; peerUrl: string }>('addLearner'),
    promoteMember: promiseSlot<void, { endpoints: readonly ReachableNode[]; memberId: string }>('promoteMember'),
    removeMember: promiseSlot<void, { endpoints: readonly ReachableNode[]; memberId: string }>('removeMember'),
  },
  actions: {
    noteWanted: assign((_, { wanted, spared, endpoints }: EventOf<ClusterToMembership, 'members.wanted'>) => ({
      wanted,
      spared,
      endpoints,
    })),
    forgetCluster: assign({
      formed: false,
      wanted: [],
      initialMembers: [],
      spared: [],
      endpoints: [],
      listed: [],
      step: { kind: 'none' },
      reportedKeys: [],
    }),
    noteFormed: assign({ formed: true }),
    forgetSeed: assign(noSeed),
    reportSurveyFailure: sendParent((_, reason: string) => reported(createEvent('etcd.log_failed', { reason }))),
    noteLogFailure: enqueueActions(({ context, enqueue }, reason: string) => {
      enqueue.assign({ logFailures: { ...context.logFailures, [sourceOf(context).taskId]: reason } });
      enqueue.sendParent(reported(createEvent('etcd.log_failed', { reason })));
    }),
    reportSeedRisk: enqueueActions(({ context: { seed }, enqueue }) => {
      if (seed?.risk != null) enqueue.sendParent(reported(createEvent('etcd.logs_missing', { reason: seed.risk })));
    }),
    requestConfirmation: enqueueActions(({ context: { seed }, enqueue }) => {
      enqueue.assign({ unconfirmedSeed: seed, confirmation: null });
      enqueue.sendParent(reported(createEvent('quorum.confirmation_needed', { reason: required(seed?.risk ?? null, 'a risk') })));
    }),
    notify: sendParent((_, params: MembershipToCluster): MembershipToCluster => params),
    report: sendParent((_, event: RegentEvent) => reported(event)),
    requestMemberStart: sendParent(({ context }): MembershipToCluster => {
      const step = stepOf(context, 'start');
      return { type: 'member.start', taskId: step.taskId, initialCluster: step.initialCluster };
    }),
    requestReplacement: sendParent(({ context }): MembershipToCluster => {
      const { taskId, why } = stepOf(context, 'replace');
      return { type: 'member.replace', taskId, why };
    }),
    requestBootstrap: sendParent(({ context }): MembershipToCluster => ({
      type: 'membership.bootstrap',
      taskIds: context.wanted.map((container) => container.taskId),
      initialCluster: initialCluster(context.wanted),
    })),
    notifyFormationFailed: sendParent(({ context }): MembershipToCluster => {
      const survivors = remaining(context, context.endpoints).map(({ taskId }) => taskId);
      return { type: 'membership.formationFailed', taskIds: killsPerSurvey(survivors, survivors.length >= quorum(context.size)) };
    }),
    /** Reports the current step, unless it was reported recently. Retries therefore do not flood the event log. */
    reportMembershipStep: enqueueActions(({ context, enqueue }) => {
      const event = eventOf(context.step);
      if (event === null || context.reportedKeys.includes(eventKey(event))) return;
      enqueue.sendParent(reported(event));
      enqueue.assign({ reportedKeys: [...context.reportedKeys, eventKey(event)].slice(-rememberedEvents) });
    }),
    clearReported: assign({ reportedKeys: [] }),
    notifyListed: sendParent(({ context }): MembershipToCluster => ({ type: 'members.listed', listed: context.listed })),
    /**
     * Until etcd has listed its members, they are the initial ones. Without a list, the cluster chart would not count etcd as formed, and
     * would neither protect nor recover it, while this chart no longer bootstraps.
     */
    assumeInitialMembers: enqueueActions(({ context: { listed, initialMembers }, enqueue }) => {
      if (listed.length > 0 || initialMembers.length === 0) return;
      enqueue.sendParent({ type: 'members.listed', listed: membersOf(initialCluster(initialMembers)) } satisfies MembershipToCluster);
    }),
    decide: assign({ step: ({ context }) => nextMembershipStep(context.listed, context.wanted, context.spared) }),
  },
  guards: {
    isFormed: ({ context }) => context.formed,
    /** A quorum is healthy, so the cluster exists, whichever daemon bootstrapped it. */
    hasHealthyQuorum: ({ context }) => context.wanted.filter(({ healthy }) => healthy).length >= quorum(context.size),
    canForm: ({ context }) => context.wanted.length === context.size,
    /** An earlier daemon has begun this bootstrap, and all initial members must start from the same snapshot. */
    canResumeForming: ({ context }) => context.wanted.length === context.size && context.wanted.some(({ started }) => started),
    hasHadLeader: (_, { formed }: EventOf<ClusterToMembership, 'members.wanted'>) => formed,
    /** A confirmation covers only the log that it names or that was shown, or any log if it has neither. */
    isSeedUnconfirmed: ({ context: { seed, confirmation } }) =>
      seed?.needsConfirmation === true &&
      (confirmation === null ||
        ((confirmation.taskId ?? confirmation.shown) !== undefined && confirmedIn(confirmation) !== (seed.source?.taskId ?? null))),
    /** A container that has started meanwhile may be on a host with other logs. */
    isSurveyCurrent: ({ context: { wanted, size } }, { output }: { output: LogSurvey }) =>
      wanted.length === size && wanted.every(({ taskId }) => output.hosts.some(({ readerId }) => readerId === taskId)),
    isSurveyInconclusive: (_, { output }: { output: LogSurvey }) => whyInconclusive(output) !== null,
    isSnapshotTheSeed: ({ context }) => context.seed?.source === null,
    hasSurvivors: ({ context }) => remaining(context, context.endpoints).length > 0,
    /** Members that have died during the survey do not count. */
    areSurvivorsEmpty: ({ context }, { output }: { output: RecoverySurvey }) =>
      remaining(context, context.endpoints).every(({ taskId }) =>
        output.sightings.some((seen) => seen.taskId === taskId && roleOf(seen) === 'empty'),
      ),
    isComplete: ({ context }) => context.step.kind === 'none' && context.wanted.length === context.size,
    isPartial: ({ context }) => context.step.kind === 'none',
    isRemoving: ({ context }) => context.step.kind === 'remove',
    isAdding: ({ context }) => context.step.kind === 'add',
    isStarting: ({ context }) => context.step.kind === 'start',
    isReplacing: ({ context }) => context.step.kind === 'replace',
    isPromoting: ({ context }) => context.step.kind === 'promote',
  },
  delays: delaysOf(
    'bootstrapRetryMs',
    'membersAuditMs',
    'membershipCallMs',
    'membershipWaitMs',
    'retryLogsMs',
    'saveLogMs',
    'startEtcdMs',
    'surveyMs',
  ),
}).createMachine({
  id: 'membership',
  context: ({ input }) => ({
    size: input.size,
    formed: input.formed,
    policy: input.policy,
    ...noSeed,
    wanted: [],
    initialMembers: [],
    spared: [],
    endpoints: [],
    listed: [],
    step: { kind: 'none' },
    reportedKeys: [],
  }),
  initial: 'deciding',
  on: {
    'members.wanted': { actions: withEvent('noteWanted') },
    // Mesos has reported all members dead, so discard the old cluster's state and bootstrap again.
    'members.dead': { target: '.forming', actions: 'forgetCluster' },
  },
  states: {
    deciding: { always: [{ guard: 'isFormed', target: 'listingMembers' }, { target: 'forming' }] },

    forming: {
      initial: 'awaitingInitialMembers',
      exit: 'forgetSeed',
      on: {
        'etcd.recover': {
          guard: ({ context }) => context.unconfirmedSeed !== null,
          actions: assign({ confirmation: ({ event }) => event }),
        },
      },
      states: {
        awaitingInitialMembers: {
          meta: initialMembersLabel,
          always: [
            { guard: 'hasHealthyQuorum', target: '#membership.listingMembers', actions: 'noteFormed' },
            // A kill that has not taken effect is repeated, but only after another survey.
            { guard: 'hasSurvivors', target: 'probingSurvivors' },
            { guard: 'canResumeForming', target: 'bootstrapping' },
            { guard: 'canForm', target: 'seeding' },
          ],
          on: {
            'members.wanted': [
              // The cluster has had a leader, so an earlier daemon bootstrapped it, even if too few members are known to be healthy yet.
              {
                guard: ({ event }) => event.formed,
                target: '#membership.listingMembers',
                actions: [withEvent('noteWanted'), 'noteFormed'],
              },
              { actions: withEvent('noteWanted'), target: 'awaitingInitialMembers', reenter: true },
            ],
          },
        },
        seeding: {
          description: "The latest log that the dead members have left on the containers' hosts becomes the newest snapshot.",
          initial: 'readingLogs',
          on: continueUnlessFormed,
          onDone: [{ guard: 'canForm', target: 'bootstrapping', actions: 'reportSeedRisk' }, { target: 'awaitingInitialMembers' }],
          states: {
            readingLogs: {
              meta: waiting("the containers to read the logs of etcd's former members", advice.container),
              invoke: {
                id: 'surveyLogs',
                src: 'surveyLogs',
                input: ({ context }) => ({ endpoints: context.wanted.map(({ taskId, address }) => ({ taskId, address })) }),
                onDone: [
                  {
                    guard: withEvent('isSurveyInconclusive'),
                    target: '#membership.forming.retryingBootstrap',
                    actions: { type: 'reportSurveyFailure', params: ({ event }) => required(whyInconclusive(event.output), 'a failure') },
                  },
                  {
                    guard: withEvent('isSurveyCurrent'),
                    target: 'choosingSeed',
                    actions: assign({ seed: ({ context, event }) => planSeed(event.output, context.policy, context.logFailures) }),
                  },
                  { target: '#membership.forming.awaitingInitialMembers' },
                ],
                onError: retrySeed('reportSurveyFailure').onError,
              },
              after: { saveLogMs: retrySeed('reportSurveyFailure').onTimeout },
            },
            choosingSeed: {
              always: [
                { guard: 'isSeedUnconfirmed', target: 'awaitingConfirmation' },
                { guard: 'isSnapshotTheSeed', target: 'seeded' },
                { target: 'savingLog' },
              ],
            },
            savingLog: {
              meta: waiting("the latest log of etcd's former members to be saved as a snapshot", advice.container),
              invoke: {
                id: 'saveLog',
                src: 'saveLog',
                input: ({ context }) => ({ reader: readerOf(context), taskId: sourceOf(context).taskId }),
                onDone: {
                  target: 'seeded',
                  actions: { type: 'report', params: ({ context }) => createEvent('etcd.log_saved', { taskId: sourceOf(context).taskId }) },
                },
                onError: retrySeed('noteLogFailure').onError,
              },
              after: { saveLogMs: retrySeed('noteLogFailure').onTimeout },
            },
            awaitingConfirmation: {
              meta: waiting("an operator to accept the loss of etcd's latest writes", 'Run `./regent recover`.', { tone: 'bad' }),
              entry: 'requestConfirmation',
              always: { guard: ({ context }) => context.confirmation !== null, target: '#membership.forming.awaitingInitialMembers' },
              after: { retryLogsMs: { target: '#membership.forming.awaitingInitialMembers', actions: assign({ logFailures: {} }) } },
            },
            seeded: { type: 'final' },
          },
        },
        probingSurvivors: {
          meta: waiting('the surviving initial members to say whether they have had a leader', advice.etcd),
          description: 'The daemon may have missed the first election. A survivor then has writes, and only a recovery may give them up.',
          invoke: {
            id: 'surveyMembers',
            src: 'surveyMembers',
            input: ({ context }) => ({ endpoints: remaining(context, context.endpoints), needsUsage: false }),
            onDone: [
              { guard: withEvent('areSurvivorsEmpty'), target: 'retryingBootstrap', actions: 'notifyFormationFailed' },
              assumeFormed,
            ],
            onError: assumeFormed,
          },
          after: { surveyMs: assumeFormed },
          on: continueUnlessFormed,
        },
        retryingBootstrap: {
          meta: initialMembersLabel,
          description: 'Limits the relaunch rate if initial members keep dying.',
          after: { bootstrapRetryMs: 'awaitingInitialMembers' },
        },
        bootstrapping: {
          meta: waiting('the initial members to elect a leader', advice.etcd),
          entry: [
            'forgetSeed',
            assign({ initialMembers: ({ context }) => context.wanted }),
            { type: 'report', params: ({ context }) => createEvent('etcd.bootstrapping', { size: context.wanted.length }) },
            'requestBootstrap',
          ],
          on: {
            'members.wanted': [
              {
                // The containers changed, but a leader was elected or a quorum of the initial members is healthy. The cluster exists, so
                // repair it.
                guard: ({ context, event }) =>
                  remaining(context, event.wanted).length < context.size &&
                  (event.formed || remaining(context, event.wanted).filter(({ healthy }) => healthy).length >= quorum(context.size)),
                target: '#membership.listingMembers',
                actions: [withEvent('noteWanted'), 'noteFormed'],
              },
              {
                // Too few initial members are left for an election. A quorum is kept: it may have elected a leader since the last poll.
                // Silent members do not count, because no deadline would end the wait for them.
                guard: ({ context, event }) =>
                  remaining(context, event.wanted).filter(({ isSilent }) => !isSilent).length < quorum(context.size),
                target: 'probingSurvivors',
                actions: withEvent('noteWanted'),
              },
              {
                guard: ({ event }) => event.wanted.every((container) => container.healthy),
                target: '#membership.listingMembers',
                actions: [withEvent('noteWanted'), 'noteFormed'],
              },
              { actions: withEvent('noteWanted') },
            ],
          },
          // One initial member may have been started for a different cluster. Proceed with a quorum: the member list will reveal it.
          after: { startEtcdMs: { guard: 'hasHealthyQuorum', target: '#membership.listingMembers', actions: 'noteFormed' } },
        },
      },
    },

    listingMembers: {
      meta: waiting("etcd's member list", advice.etcd),
      invoke: {
        id: 'listMembers',
        src: 'listMembers',
        input: ({ context }) => ({ endpoints: context.endpoints }),
        onDone: { target: 'choosingChange', actions: [assign({ listed: ({ event }) => event.output }), 'notifyListed', 'decide'] },
        onError: {
          target: 'deferringChange',
          actions: [
            'assumeInitialMembers',
            assign({
              step: ({ event }) => ({ kind: 'wait', why: `no etcd member returned the member list: ${reasonOf(event.error)}` }),
            }),
          ],
        },
      },
      after: {
        membershipCallMs: {
          target: 'deferringChange',
          actions: [
            'assumeInitialMembers',
            assign({
              step: { kind: 'wait', why: `no etcd member returned the member list within ${limits.membershipCallMs / 1_000} s` },
            }),
          ],
        },
      },
    },

    choosingChange: {
      always: [
        { guard: 'isComplete', target: 'complete' },
        { guard: 'isRemoving', target: 'removingMember' },
        { guard: 'isAdding', target: 'addingLearner' },
        { guard: 'isStarting', target: 'startingMember' },
        { guard: 'isPromoting', target: 'promotingLearner' },
        { guard: 'isReplacing', target: 'evictingRemovedMember' },
        { guard: 'isPartial', target: 'awaitingContainer' },
        { target: 'deferringChange' },
      ],
    },

    removingMember: {
      meta: waiting('etcd to remove a member', advice.etcd),
      entry: ['reportMembershipStep', { type: 'notify', params: { type: 'membership.changing' } }],
      invoke: {
        id: 'removeMember',
        src: 'removeMember',
        input: ({ context }) => ({ endpoints: context.endpoints, memberId: stepOf(context, 'remove').memberId }),
        onDone: 'listingMembers',
        onError: { target: 'deferringChange', actions: assign({ step: ({ event }) => deferredStep('removed', event.error) }) },
      },
      after: { membershipCallMs: 'listingMembers' },
    },
    addingLearner: {
      meta: waiting('etcd to add a member', advice.etcd),
      entry: ['reportMembershipStep', { type: 'notify', params: { type: 'membership.changing' } }],
      invoke: {
        id: 'addLearner',
        src: 'addLearner',
        input: ({ context }) => ({ endpoints: context.endpoints, peerUrl: stepOf(context, 'add').peerUrl }),
        onDone: 'listingMembers',
        onError: { target: 'deferringChange', actions: assign({ step: ({ event }) => deferredStep('added', event.error) }) },
      },
      after: { membershipCallMs: 'listingMembers' },
    },
    startingMember: {
      meta: waiting('etcd to be started in the container that was added', advice.container),
      entry: ['reportMembershipStep', 'requestMemberStart'],
      on: relistOnChange,
      after: { startEtcdMs: 'listingMembers' },
    },
    evictingRemovedMember: {
      meta: waiting('Mesos to kill the container whose member was removed', advice.retries),
      entry: ['reportMembershipStep', 'requestReplacement'],
      on: relistOnChange,
      after: { membershipCallMs: 'listingMembers' },
    },
    promotingLearner: {
      meta: waiting('etcd to promote a learner', advice.etcd),
      entry: 'reportMembershipStep',
      invoke: {
        id: 'promoteMember',
        src: 'promoteMember',
        input: ({ context }) => ({ endpoints: context.endpoints, memberId: stepOf(context, 'promote').memberId }),
        onDone: 'listingMembers',
        onError: { target: 'deferringChange', actions: assign({ step: ({ event }) => deferredStep('promoted', event.error) }) },
      },
      after: { membershipCallMs: 'listingMembers' },
    },

    deferringChange: {
      meta: waiting('etcd to be ready for the next membership change', advice.etcd),
      description: 'etcd or a container is not ready for the next step. This is normal.',
      entry: [{ type: 'notify', params: { type: 'membership.changing' } }, 'reportMembershipStep'],
      on: relistOnChange,
      after: { membershipWaitMs: 'listingMembers' },
    },

    awaitingContainer: {
      meta: waiting('another container to be provisioned', 'Check the missing container.'),
      description: 'All running containers are voters, but some containers are missing.',
      entry: { type: 'notify', params: { type: 'membership.changing' } },
      on: relistOnChange,
    },

    complete: {
      meta: stable(),
      entry: [{ type: 'notify', params: ({ context }) => ({ type: 'membership.whole', voters: context.listed.length }) }, 'clearReported'],
      on: relistOnChange,
      after: { membersAuditMs: 'listingMembers' },
    },
  },
});

/** The step that `choosingChange` has routed to the current state. */
function stepOf<Kind extends MembershipStep['kind']>({ step }: MembershipContext, kind: Kind): Extract<MembershipStep, { kind: Kind }> {
  return required(step.kind === kind ? (step as Extract<MembershipStep, { kind: Kind }>) : null, `a ${kind} step`);
}

const sourceOf = ({ seed }: MembershipContext): SeedSource => required(seed?.source ?? null, 'a log');

/** The container that has found the chosen log. */
function readerOf(context: MembershipContext): ReachableNode {
  const { taskId, address } = required(context.wanted.find((each) => each.taskId === sourceOf(context).readerId) ?? null, 'a reader');
  return { taskId, address };
}

function deferredStep(what: string, error: unknown): MembershipStep {
  return { kind: 'wait', why: `etcd has not ${what} a member yet: ${reasonOf(error)}` };
}

/** The initial members that are still wanted, at the address that they were started with. */
function remaining<Member extends ReachableNode>({ initialMembers }: MembershipContext, wanted: readonly Member[]): readonly Member[] {
  return wanted.filter((now) => initialMembers.some(({ taskId, address }) => taskId === now.taskId && address === now.address));
}

function eventOf(step: MembershipStep): RegentEvent | null {
  switch (step.kind) {
    case 'remove':
      return createEvent('member.removing', { memberId: step.memberId, reason: step.why });
    case 'add':
      return createEvent('member.adding', { taskId: step.taskId });
    case 'start':
      return createEvent('member.starting', { taskId: step.taskId });
    case 'promote':
      return createEvent('member.promoting', { taskId: step.taskId });
    case 'replace':
      return createEvent('member.replacing', { taskId: step.taskId, reason: step.why });
    case 'wait':
      return createEvent('member.change_deferred', { reason: step.why });
    case 'none':
      return null;
  }
}
