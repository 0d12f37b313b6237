/**
 * One attempt to recover etcd after a quorum loss. It surveys the members, and carries out the plan that follows. The survivor is stored
 * before it is touched, so the attempt can be stopped at any step: the next one, by any daemon, continues with the same survivor.
 */
import { assign, enqueueActions, sendParent, setup } from 'xstate';
import {
  confirmedIn,
  majorityResponds,
  planRecovery,
  type Confirmation,
  type RecoveryPlan,
  type RecoveryStep,
} from '../../domain/etcd/recovery-plan.ts';
import type { ChosenSurvivor, RecoverySurvey, Situation } from '../../domain/etcd/recovery-survey.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import { delaysOf } from '../shared/delays.ts';
import type { ClusterToRecovery } from '../shared/events.ts';
import { advice, waiting, type StateMeta } from '../shared/labels.ts';
import { required } from '../shared/params.ts';
import { reported, timedOut } from '../shared/report.ts';
import { promiseSlot, reasonOf } from '../shared/slots.ts';

export interface RecoveryInput {
  readonly situation: Situation;
  readonly endpoints: readonly ReachableNode[];
  readonly confirmation: Confirmation | null;
}

export interface RecoveryOutput {
  /** The step that was taken, or that is left to the parent; `null` after a failure, which has been reported. */
  readonly step: RecoveryStep | null;
  readonly survey: RecoverySurvey | null;
  readonly isConfirmed: boolean;
}

type RecoveryContext = RecoveryInput & { survey: RecoverySurvey | null; plan: RecoveryPlan | null };

const planOf = ({ plan }: RecoveryContext): RecoveryPlan => required(plan, 'a plan');

function forceOf(context: RecoveryContext): Extract<RecoveryStep, { kind: 'force' }> {
  const { step } = planOf(context);
  return required(step.kind === 'force' ? step : null, 'a survivor');
}

const survivorOf = (context: RecoveryContext): ChosenSurvivor => forceOf(context).survivor;

const onError = {
  target: 'failed',
  actions: { type: 'reportFailure', params: ({ event }: { event: { error: unknown } }) => reasonOf(event.error) },
} as const;
const onTimeout = { target: 'failed', actions: { type: 'reportFailure', params: timedOut } } as const;

export const recoveryMachine = setup({
  types: {
    input: {} as RecoveryInput,
    context: {} as RecoveryContext,
    events: {} as ClusterToRecovery,
    output: {} as RecoveryOutput,
    meta: {} as StateMeta,
  },
  actors: {
    surveyMembers: promiseSlot<RecoverySurvey, { endpoints: readonly ReachableNode[]; needsUsage: boolean }>('surveyMembers'),
    saveSurvivor: promiseSlot<void, ChosenSurvivor>('saveSurvivor'),
    acceptSnapshot: promiseSlot<void, undefined>('acceptSnapshot'),
    /** Resolves to the last revision that the survivor held. */
    forceNewCluster: promiseSlot<string, ReachableNode & { leaves: string | null }>('forceNewCluster'),
  },
  actions: {
    announceLoss: enqueueActions(({ context, enqueue }) => {
      const { survivor, possiblyAhead: members } = planOf(context);
      if (members.length > 0) enqueue.sendParent(reported(createEvent('quorum.discarding_members', { survivor, members })));
    }),
    reportSuccess: sendParent(({ context }, revision: string) =>
      reported(createEvent(context.confirmation ? 'quorum.recovered' : 'quorum.forced', { taskId: survivorOf(context).taskId, revision })),
    ),
    reportFailure: sendParent(({ context }, reason: string) =>
      reported(createEvent(context.confirmation ? 'quorum.recovery_failed' : 'quorum.force_failed', { reason })),
    ),
  },
  guards: {
    isOtherSurvivor: ({ context: { confirmation } }, other: Confirmation) =>
      confirmation === null || confirmedIn(other) !== confirmedIn(confirmation),
    mayForce: ({ context }) => planOf(context).step.kind === 'force',
    isDiscardConfirmed: ({ context }) => planOf(context).step.kind === 'discard' && context.confirmation !== null,
    mayDiscard: ({ context }) => planOf(context).step.kind === 'discard',
  },
  delays: delaysOf('rebuildMs', 'storeMs', 'surveyMs'),
}).createMachine({
  id: 'recovery',
  context: ({ input }) => ({ ...input, survey: null, plan: null }),
  initial: 'surveyingMembers',
  output: ({ context: { plan, survey, confirmation } }) => ({ step: plan?.step ?? null, survey, isConfirmed: confirmation !== null }),
  states: {
    surveyingMembers: {
      meta: waiting('the remaining etcd members and their containers to respond', advice.container),
      invoke: {
        id: 'surveyMembers',
        src: 'surveyMembers',
        input: ({ context: { endpoints, situation, confirmation } }) => ({
          endpoints,
          needsUsage: confirmation === null && situation.policy === 'auto',
        }),
        onDone: {
          target: 'choosingStep',
          actions: assign(({ context, event: { output } }) => ({
            survey: output,
            plan: planRecovery(context.situation, output, context.confirmation),
          })),
        },
        onError,
      },
      on: {
        'quorum.regained': 'unnecessary',
        // Either command may be the mistake, and either survivor may have the only copy of a write.
        'etcd.recover': {
          guard: { type: 'isOtherSurvivor', params: ({ event }) => event },
          target: 'failed',
          actions: { type: 'reportFailure', params: 'two commands disagree on the survivor; repeat the one that you want' },
        },
      },
      after: { surveyMs: onTimeout },
    },
    choosingStep: {
      always: [
        { guard: 'mayForce', target: 'savingSurvivor', actions: 'announceLoss' },
        { guard: 'isDiscardConfirmed', target: 'acceptingSnapshot' },
        { guard: 'mayDiscard', target: 'noSurvivor', actions: 'announceLoss' },
        { target: 'deferred' },
      ],
    },
    savingSurvivor: {
      meta: waiting('the infra etcd to store the chosen survivor', advice.infraEtcd),
      invoke: {
        id: 'saveSurvivor',
        src: 'saveSurvivor',
        input: ({ context }) => survivorOf(context),
        onDone: 'forcingNewCluster',
        onError,
      },
      on: { 'quorum.regained': 'unnecessary' },
      after: { storeMs: onTimeout },
    },
    acceptingSnapshot: {
      meta: waiting('the infra etcd to store the confirmation', advice.infraEtcd),
      description: 'The next bootstrap would otherwise ask again before it starts from the snapshot.',
      invoke: { id: 'acceptSnapshot', src: 'acceptSnapshot', onDone: { target: 'noSurvivor', actions: 'announceLoss' }, onError },
      on: { 'quorum.regained': 'unnecessary' },
      after: { storeMs: onTimeout },
    },
    forcingNewCluster: {
      meta: waiting('the survivor to lead a new etcd cluster', advice.etcd),
      description: 'The command continues in the container if this state is left.',
      invoke: {
        id: 'forceNewCluster',
        src: 'forceNewCluster',
        input: ({ context }) => {
          const { survivor, leaves } = forceOf(context);
          const node = context.endpoints.find(({ taskId }) => taskId === survivor.taskId);
          return { ...required(node, "the survivor's address"), leaves };
        },
        onDone: { target: 'recovered', actions: { type: 'reportSuccess', params: ({ event }) => event.output } },
        onError,
      },
      after: { rebuildMs: onTimeout },
    },
    recovered: { type: 'final' },
    noSurvivor: { type: 'final', description: 'The cluster chart kills what is left, and a new etcd cluster is bootstrapped.' },
    deferred: { type: 'final', description: 'The plan allows nothing yet.' },
    unnecessary: {
      type: 'final',
      description: 'etcd has a leader again, perhaps through an earlier attempt. A confirmation does not apply to that cluster.',
      entry: assign({ plan: { survivor: null, hostsToKeepOff: [], possiblyAhead: [], step: majorityResponds } }),
    },
    failed: { type: 'final', entry: assign({ plan: null }) },
  },
});
