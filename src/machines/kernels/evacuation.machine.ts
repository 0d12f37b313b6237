/**
 * Prepares a container for its planned removal: waits for its busy kernels up to a timeout, then has their variables saved. It stores
 * nothing, so a restarted daemon begins again.
 */
import { assign, enqueueActions, or, sendParent, setup } from 'xstate';
import { createEvent, type RegentEvent } from '../../domain/events/catalog.ts';
import {
  labelOf,
  maxKernelWaitMs,
  type Kernel,
  type SaveDeadline,
  type SavedKernels,
  type LostVariable,
} from '../../domain/jupyter/kernels.ts';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import { delaysOf } from '../shared/delays.ts';
import type { EvacuationToCluster } from '../shared/events.ts';
import { limits } from '../shared/limits.ts';
import { reported, reportTaskError, reportTaskTimeout } from '../shared/report.ts';
import { promiseSlot } from '../shared/slots.ts';
import { advice, waiting, type StateMeta } from '../shared/labels.ts';

export interface EvacuationInput extends ReachableNode {
  readonly timeoutMs: number;
}

interface EvacuationContext extends EvacuationInput {
  /** The kernels that the latest successful poll found. */
  readonly kernels: readonly Kernel[];
  /** Consecutive polls that found no busy kernel, and consecutive polls that failed. */
  readonly quietPolls: number;
  readonly failures: number;
}

const busyOf = (kernels: readonly Kernel[]): readonly string[] => kernels.filter(({ busy }) => busy).map(labelOf);

/** How much longer a save may take while it makes progress. */
const extraSaveMs = ({ timeoutMs }: EvacuationInput): number => Math.min(timeoutMs, maxKernelWaitMs - limits.kernelSaveMs);

function lossEvent(taskId: string, lost: readonly LostVariable[]): RegentEvent {
  const list = (key: keyof LostVariable): readonly string[] => lost.map((variable) => variable[key]);
  return createEvent('kernel.variables_lost', { taskId, kernels: list('kernel'), variables: list('name'), reasons: list('reason') });
}

export const evacuationMachine = setup({
  types: { input: {} as EvacuationInput, context: {} as EvacuationContext, meta: {} as StateMeta },
  actors: {
    listKernels: promiseSlot<readonly Kernel[], { node: ReachableNode }>('listKernels'),
    saveKernels: promiseSlot<SavedKernels, { node: ReachableNode; deadline: SaveDeadline }>('saveKernels'),
  },
  actions: {
    report: sendParent((_, event: RegentEvent) => reported(event)),
    countFailure: assign({ failures: ({ context }) => Math.min(context.failures + 1, limits.kernelPollFailures) }),
    noteKernels: enqueueActions(({ context: { taskId, timeoutMs, kernels: before, quietPolls }, enqueue }, kernels: readonly Kernel[]) => {
      const busy = busyOf(kernels);
      enqueue.assign({ kernels, failures: 0, quietPolls: busy.length === 0 ? quietPolls + 1 : 0 });
      if (busy.length === 0 || busy.join() === busyOf(before).join()) return;
      enqueue.sendParent({ type: 'kernels.awaited', kernels: busy } satisfies EvacuationToCluster);
      enqueue.sendParent(reported(createEvent('kernel.awaited', { taskId, kernels: busy, timeoutSeconds: Math.ceil(timeoutMs / 1_000) })));
    }),
    reportInterrupted: enqueueActions(({ context: { taskId, kernels }, enqueue }) => {
      const busy = busyOf(kernels);
      if (busy.length > 0) enqueue.sendParent(reported(createEvent('kernel.interrupted', { taskId, kernels: busy })));
    }),
    reportSaved: enqueueActions(({ context: { taskId, kernels }, enqueue }, { saved, failed, unsaved = [] }: SavedKernels) => {
      const label = (id: string): string => labelOf(kernels.find((kernel) => kernel.id === id) ?? { id, notebook: null, busy: false });
      if (saved.length > 0) enqueue.sendParent(reported(createEvent('kernel.saved', { taskId, kernels: saved.map(label) })));
      const reason = failed.map((failure) => `${label(failure.id)}: ${failure.reason}`).join('; ');
      if (failed.length > 0) enqueue.sendParent(reported(createEvent('kernel.save_failed', { taskId, reason })));
      const unnamed = failed.map((failure) => ({ id: failure.id, variables: [{ name: '*', reason: failure.reason }] }));
      const byKernel = new Map([...unnamed, ...unsaved].map(({ id, variables }) => [id, variables]));
      const lost = [...byKernel].flatMap(([id, variables]) => variables.map((variable) => ({ kernel: label(id), ...variable })));
      if (lost.length > 0) enqueue.sendParent(reported(lossEvent(taskId, lost)));
    }),
    reportAllLost: sendParent(({ context: { taskId, kernels } }) => {
      const known = kernels.length > 0 ? kernels.map(labelOf) : [`any kernel of ${taskId}`];
      const lost = known.map((kernel) => ({ kernel, name: '*', reason: 'the container did not confirm the save' }));
      return reported(lossEvent(taskId, lost));
    }),
    noteSaving: sendParent(({ context }): EvacuationToCluster => ({ type: 'kernels.awaited', kernels: context.kernels.map(labelOf) })),
  },
  guards: {
    isQuiet: ({ context }) => context.quietPolls >= limits.kernelQuietPolls,
    /** Whether too many polls have failed. Failed polls never shorten the wait for a kernel that was seen busy. */
    isUnobservable: ({ context }) => context.failures >= limits.kernelPollFailures && busyOf(context.kernels).length === 0,
  },
  delays: {
    ...delaysOf('kernelPollEveryMs', 'kernelPollMs', 'kernelSaveNoticeMs'),
    kernelSaveMs: ({ context }) => limits.kernelSaveMs + extraSaveMs(context),
    // The wait lasts at least one poll interval, so that the report can name the interrupted kernels.
    kernelWait: ({ context }) => Math.max(context.timeoutMs, limits.kernelPollEveryMs),
  },
}).createMachine({
  id: 'evacuation',
  context: ({ input }) => ({ ...input, kernels: [], quietPolls: 0, failures: 0 }),
  initial: 'awaitingKernels',
  states: {
    awaitingKernels: {
      meta: waiting('the running cells to finish', advice.shortenWait),
      description: 'A kernel is briefly idle between two queued cells, so several polls must agree.',
      after: { kernelWait: { target: 'savingVariables', actions: 'reportInterrupted' } },
      initial: 'polling',
      states: {
        polling: {
          invoke: {
            id: 'listKernels',
            src: 'listKernels',
            input: ({ context: { taskId, address } }) => ({ node: { taskId, address } }),
            onDone: [
              { guard: ({ event }) => event.output.length === 0, target: '#evacuation.done' },
              { target: 'awaitingNextPoll', actions: { type: 'noteKernels', params: ({ event }) => event.output } },
            ],
            onError: { target: 'awaitingNextPoll', actions: ['countFailure', reportTaskError('kernel.list_failed')] },
          },
          after: { kernelPollMs: { target: 'awaitingNextPoll', actions: ['countFailure', reportTaskTimeout('kernel.list_failed')] } },
        },
        awaitingNextPoll: {
          always: { guard: or(['isQuiet', 'isUnobservable']), target: '#evacuation.savingVariables' },
          after: { kernelPollEveryMs: 'polling' },
        },
      },
    },
    savingVariables: {
      tags: 'saving',
      meta: waiting('the kernels to save their variables', advice.storage),
      description: 'A failure is reported, but does not keep the container.',
      invoke: {
        id: 'saveKernels',
        src: 'saveKernels',
        input: ({ context }) => ({
          node: { taskId: context.taskId, address: context.address },
          deadline: { withinMs: limits.kernelSaveMs - limits.kernelPollMs, extraMs: extraSaveMs(context) },
        }),
        onDone: { target: 'done', actions: { type: 'reportSaved', params: ({ event }) => event.output } },
        onError: { target: 'done', actions: [reportTaskError('kernel.save_failed'), 'reportAllLost'] },
      },
      after: {
        kernelSaveNoticeMs: { actions: 'noteSaving' },
        kernelSaveMs: { target: 'done', actions: [reportTaskTimeout('kernel.save_failed'), 'reportAllLost'] },
      },
    },
    done: { type: 'final' },
  },
});
