/** The context, actors, actions and guards of the rollout statechart. */
import { assign, enqueueActions, sendParent, setup } from 'xstate';
import { createEvent, type RegentEvent } from '../../domain/events/catalog.ts';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import { describeSpec } from '../../domain/containers/container-spec.ts';
import {
  isActive,
  isAdvancing,
  nextRollout,
  nextStep,
  type Rollout,
  type RolloutStep,
  type RolloutView,
} from '../../domain/changes/rollout.ts';
import { delaysOf } from '../shared/delays.ts';
import type { ClusterToRollout, RolloutToCluster } from '../shared/events.ts';
import { limits } from '../shared/limits.ts';
import { required, type EventOf } from '../shared/params.ts';
import { reported } from '../shared/report.ts';
import { promiseSlot } from '../shared/slots.ts';
import type { StateMeta } from '../shared/labels.ts';

export interface RolloutContext {
  rollout: Rollout | undefined;
  view: RolloutView | null;
  /** New containers that have passed the health check. Not stored: the next daemon checks them again. */
  checked: readonly string[];
  /** The container that is being checked or replaced. */
  subject: string | null;
  /** Why each check since the last successful one failed. */
  failures: readonly string[];
}

export function stepOf({ rollout, view, checked }: RolloutContext): RolloutStep {
  return rollout === undefined || view === null ? { kind: 'wait' } : nextStep(rollout, view, checked);
}

/** Only members are checked, and a member has an address. */
export function nodeToCheck({ subject, view }: RolloutContext): ReachableNode {
  const taskId = required(subject, 'a container to check');
  return { taskId, address: required(view?.containers.find((container) => container.taskId === taskId)?.address, 'an address') };
}

const subjectOf = (step: RolloutStep): string | null => ('taskId' in step ? step.taskId : null);

function phaseEvent({ id, phase, to, reason }: Rollout): RegentEvent | null {
  if (phase === 'canary') return createEvent('rollout.started', { id, spec: describeSpec(to) });
  if (phase === 'rollingBack') return createEvent('rollout.failed', { id, reason });
  return phase === 'rolling' ? null : createEvent(phase === 'complete' ? 'rollout.completed' : 'rollout.rolled_back', { id });
}

export const rollout = setup({
  types: {
    input: {} as Pick<RolloutContext, 'rollout'>,
    context: {} as RolloutContext,
    events: {} as ClusterToRollout,
    meta: {} as StateMeta,
  },
  actors: {
    saveRollout: promiseSlot<void, { rollout: Rollout }>('saveRollout'),
    checkContainer: promiseSlot<void, { node: ReachableNode }>('checkContainer'),
  },
  actions: {
    report: sendParent((_, event: RegentEvent) => reported(event)),
    noteView: assign((_, { view }: { view: RolloutView }) => ({ view })),
    begin: assign(({ context }, { from, to, configured }: EventOf<ClusterToRollout, 'rollout.start'>) => ({
      rollout: nextRollout(context.rollout, from, to, configured),
      view: null,
      checked: [],
      failures: [],
    })),
    enterPhase: assign(({ context }, { phase }: Pick<Rollout, 'phase'>) => ({ rollout: context.rollout && { ...context.rollout, phase } })),
    rollBack: assign(({ context }, { reason }: Pick<Rollout, 'reason'>) => ({
      rollout: context.rollout && { ...context.rollout, phase: 'rollingBack' as const, reason },
    })),
    announce: enqueueActions(({ context, enqueue }) => {
      if (context.rollout === undefined) return;
      enqueue.sendParent({ type: 'rollout.saved', rollout: context.rollout } satisfies RolloutToCluster);
      const event = phaseEvent(context.rollout);
      if (event !== null) enqueue.sendParent(reported(event));
    }),
    selectContainer: assign({ subject: ({ context }) => subjectOf(stepOf(context)) }),
    retire: sendParent(({ context }): RolloutToCluster => ({ type: 'rollout.retiring', taskId: context.subject })),
    cancelRetirement: sendParent((): RolloutToCluster => ({ type: 'rollout.retiring', taskId: null })),
    notePassed: enqueueActions(({ context, enqueue }) => {
      const { taskId } = nodeToCheck(context);
      enqueue.assign({ checked: [...context.checked, taskId], failures: [] });
      enqueue.sendParent(reported(createEvent('rollout.check_passed', { taskId })));
    }),
    noteFailed: enqueueActions(({ context, enqueue }, { reason }: { reason: string }) => {
      enqueue.assign({ failures: [...context.failures, reason] });
      enqueue.sendParent(reported(createEvent('rollout.check_failed', { taskId: nodeToCheck(context).taskId, reason })));
    }),
  },
  guards: {
    isActive: ({ context }) => isActive(context.rollout),
    isAdvancing: ({ context }) => isAdvancing(context.rollout),
    canStart: ({ context }) => !isAdvancing(context.rollout),
    isCanary: ({ context }) => context.rollout?.phase === 'canary',
    isStep: ({ context }, kind: RolloutStep['kind']) => stepOf(context).kind === kind,
    isStepOver: ({ context }, kind: RolloutStep['kind']) => {
      const step = stepOf(context);
      return step.kind !== kind || subjectOf(step) !== context.subject;
    },
    isAwaitingKernels: ({ context }) => context.view?.isAwaitingKernels === true,
    hasFailedChecks: ({ context }) => context.failures.length >= limits.rolloutChecks,
  },
  delays: delaysOf('retryMs', 'rolloutBlockedMs', 'rolloutCheckMs', 'rolloutStepMs', 'storeMs'),
});
