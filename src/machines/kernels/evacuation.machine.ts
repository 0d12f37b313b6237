/**
 * Prepares a container for its planned removal: waits for its work, then has the kernels' variables saved, and waits again if a save fails
 * altogether or does not fit on the share. Only the timeout, if there is one, or a container that stops answering ends these waits. It
 * stores nothing, so a restarted daemon begins again.
 *
 * The wait for space repeats the save without interrupting a cell. The missing amount that it reports includes the reserve that checkpoints
 * leave free. If a quota is the limit, the amount is the size of the unsaved variables.
 */
import { assign, enqueueActions, sendParent, setup } from 'xstate';
import { createEvent, type RegentEvent } from '../../domain/events/catalog.ts';
import {
  awaitedWork,
  failedKernelsOf,
  labelIn,
  labelOf,
  lacksSpace,
  lostVariablesOf,
  maxKernelWaitMs,
  unsavedLabel,
  type Work,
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
  /** `null` for no limit. */
  readonly timeoutMs: number | null;
}

interface EvacuationContext extends EvacuationInput {
  /** What the latest successful poll found. */
  readonly kernels: readonly Work[];
  /** The labels of the kernels for which the latest save must be repeated. */
  readonly unsaved: readonly string[];
  /** The labels that have been logged. A script may start thousands of programs, so each is logged once. */
  readonly logged: readonly string[];
  /** The polls without work that must still precede a save. */
  readonly pollsLeft: number;
  /** The polls between the next unsuccessful save and its repetition. They increase, because each save pickles all variables. */
  readonly spacePolls: number;
  /** Consecutive polls that failed. */
  readonly failures: number;
  /** The space that the latest save lacked: 0 if the amount is unknown, `null` if it failed for another reason. */
  readonly missingMib: number | null;
  /** The timeout may expire during a save, which it must not abort. */
  readonly isOverdue: boolean;
}

const maxLogged = 200;

const busyOf = (work: readonly Work[]): readonly string[] => work.filter(({ busy }) => busy).map(labelOf);

/** The labels of everything that has variables. */
const kernelsOf = (work: readonly Work[]): readonly string[] => work.filter(({ isProgram }) => isProgram !== true).map(labelOf);

const hasWork = ({ kernels }: EvacuationContext): boolean => awaitedWork(kernels).length > 0;

/** The labels of what the removal waits for. */
const awaitedOf = (context: EvacuationContext): readonly string[] => (hasWork(context) ? awaitedWork(context.kernels) : context.unsaved);

/** The space that the removal waits for, unless it waits for work. */
export const awaitedMibOf = (context: EvacuationContext): number | null => (hasWork(context) ? null : context.missingMib);

const timeoutSecondsOf = ({ timeoutMs }: EvacuationInput): number | null => (timeoutMs === null ? null : Math.ceil(timeoutMs / 1_000));

/** How much longer a save may take while it makes progress. */
const extraSaveMs = ({ timeoutMs }: EvacuationInput): number =>
  Math.min(timeoutMs ?? limits.kernelSaveExtraMs, maxKernelWaitMs - limits.kernelSaveMs);

const awaiting = (kernels: readonly string[]): EvacuationToCluster => ({ type: 'kernels.awaited', kernels });

const failuresOf = ({ failed }: SavedKernels, kernels: readonly Work[]): string =>
  failed.map(({ id, reason }) => `${labelIn(kernels, id)}: ${reason}`).join('; ');

function lossEvent(taskId: string, lost: readonly LostVariable[]): RegentEvent {
  const list = (key: keyof LostVariable): readonly string[] => lost.map((variable) => variable[key]);
  return createEvent('kernel.variables_lost', { taskId, kernels: list('kernel'), variables: list('name'), reasons: list('reason') });
}

const evacuation = setup({
  types: { input: {} as EvacuationInput, context: {} as EvacuationContext, meta: {} as StateMeta },
  actors: {
    listKernels: promiseSlot<readonly Work[], { node: ReachableNode }>('listKernels'),
    saveKernels: promiseSlot<SavedKernels, { node: ReachableNode; deadline: SaveDeadline }>('saveKernels'),
  },
  actions: {
    report: sendParent((_, event: RegentEvent) => reported(event)),
    countFailure: assign({ failures: ({ context }) => Math.min(context.failures + 1, limits.kernelPollFailures) }),
    noteKernels: enqueueActions(({ context, enqueue }, kernels: readonly Work[]) => {
      const { taskId, pollsLeft, logged } = context;
      const busy = awaitedWork(kernels);
      enqueue.assign({ kernels, failures: 0, pollsLeft: busy.length === 0 ? pollsLeft - 1 : limits.kernelQuietPolls });
      const awaited = awaitedOf({ ...context, kernels });
      if (awaited.length > 0 && awaited.join() !== awaitedOf(context).join()) enqueue.sendParent(awaiting(awaited));
      if (busy.every((label) => logged.includes(label))) return;
      enqueue.assign({ logged: [...new Set([...busy, ...logged])].slice(0, maxLogged) });
      enqueue.sendParent(reported(createEvent('kernel.awaited', { taskId, kernels: busy, timeoutSeconds: timeoutSecondsOf(context) })));
    }),
    awaitSpace: enqueueActions(({ context, enqueue }, result: SavedKernels) => {
      const lacking = lostVariablesOf(result, context.kernels).filter(lacksSpace);
      const kernels = [...new Set(lacking.map(({ kernel }) => kernel))];
      const missingMib = Math.ceil((result.missingBytes ?? 0) / 2 ** 20);
      enqueue.assign({ missingMib, unsaved: kernels });
      enqueue.sendParent(awaiting(kernels));
      const fields = { taskId: context.taskId, kernels, missingMib, timeoutSeconds: timeoutSecondsOf(context) };
      if (context.missingMib === null) enqueue.sendParent(reported(createEvent('kernel.space_awaited', fields)));
    }),
    /** Waits to repeat a save that has failed. Without a result, it has failed for all kernels. */
    awaitRetry: enqueueActions(({ context, enqueue }, { result }: { result?: SavedKernels }) => {
      const { taskId, kernels } = context;
      const unsaved = (result === undefined ? kernelsOf(kernels) : failedKernelsOf(result, kernels)).map(unsavedLabel);
      enqueue.assign({ unsaved, missingMib: null });
      enqueue.sendParent(awaiting(unsaved));
      if (result !== undefined && unsaved.join() !== context.unsaved.join())
        enqueue.sendParent(reported(createEvent('kernel.save_failed', { taskId, reason: failuresOf(result, kernels) })));
    }),
    endWait: assign({ isOverdue: true }),
    awaitQuiet: assign({ pollsLeft: limits.kernelQuietPolls, failures: 0 }),
    backOff: assign(({ context: { spacePolls } }) => ({
      pollsLeft: spacePolls,
      spacePolls: Math.min(2 * spacePolls, limits.maxKernelSpacePolls),
      failures: 0,
    })),
    reportInterrupted: enqueueActions(({ context: { taskId, kernels }, enqueue }) => {
      const busy = busyOf(kernels);
      if (busy.length > 0) enqueue.sendParent(reported(createEvent('kernel.interrupted', { taskId, kernels: busy })));
    }),
    reportSaved: enqueueActions(({ context: { taskId, kernels }, enqueue }, result: SavedKernels) => {
      const { saved, failed } = result;
      const label = (id: string): string => labelIn(kernels, id);
      if (saved.length > 0) enqueue.sendParent(reported(createEvent('kernel.saved', { taskId, kernels: saved.map(label) })));
      const reason = failuresOf(result, kernels);
      if (failed.length > 0) enqueue.sendParent(reported(createEvent('kernel.save_failed', { taskId, reason })));
      const lost = lostVariablesOf(result, kernels);
      if (lost.length > 0) enqueue.sendParent(reported(lossEvent(taskId, lost)));
    }),
    reportAllLost: sendParent(({ context: { taskId, kernels } }) => {
      const known = kernelsOf(kernels).length > 0 ? kernelsOf(kernels) : [`any kernel of ${taskId}`];
      const lost = known.map((kernel) => ({ kernel, name: '*', reason: 'the container did not confirm the save' }));
      return reported(lossEvent(taskId, lost));
    }),
    noteSaving: sendParent(({ context }) => awaiting(context.kernels.map(labelOf))),
  },
  guards: {
    isQuiet: ({ context }) => context.pollsLeft <= 0,
    /** The first poll may outlast the timeout, so that the report can name the interrupted work. */
    isOverdue: ({ context }) => context.isOverdue && (context.kernels.length > 0 || context.failures > 0),
    hasTimeout: ({ context }) => context.timeoutMs !== null,
    canAwaitSpace: ({ context }, result: SavedKernels) => !context.isOverdue && lostVariablesOf(result, context.kernels).some(lacksSpace),
    canAwaitRetry: ({ context }, result: SavedKernels) => !context.isOverdue && failedKernelsOf(result, context.kernels).length > 0,
    /** Whether an unconfirmed save is repeated. It is not if the container has answered no poll either. */
    canRepeatSave: ({ context }) => !context.isOverdue && context.failures < limits.kernelPollFailures,
    /** Whether too many polls have failed. They do not shorten the wait for work that has been seen. */
    isUnobservable: ({ context }) => context.failures >= limits.kernelPollFailures && awaitedOf(context).length === 0,
  },
  delays: {
    ...delaysOf('kernelPollMs', 'kernelSaveNoticeMs', 'kernelSilenceMs'),
    kernelPollEveryMs: ({ context }) => (hasWork(context) ? limits.kernelBusyPollEveryMs : limits.kernelPollEveryMs),
    kernelSaveMs: ({ context }) => limits.kernelSaveMs + extraSaveMs(context),
    kernelWait: ({ context }) => context.timeoutMs ?? maxKernelWaitMs,
  },
});

const polling = (id: string) =>
  evacuation.createStateConfig({
    invoke: {
      id,
      src: 'listKernels',
      input: ({ context: { taskId, address } }) => ({ node: { taskId, address } }),
      onDone: [
        { guard: ({ event }) => event.output.length === 0, target: '#evacuation.done' },
        { target: '#evacuation.awaitingKernels.awaitingNextPoll', actions: { type: 'noteKernels', params: ({ event }) => event.output } },
      ],
      onError: { target: '#awaitingRetry', actions: ['countFailure', reportTaskError('kernel.list_failed')] },
    },
    after: { kernelPollMs: { target: '#awaitingRetry', actions: ['countFailure', reportTaskTimeout('kernel.list_failed')] } },
  });

export const evacuationMachine = evacuation.createMachine({
  id: 'evacuation',
  context: ({ input }) => ({
    ...input,
    kernels: [],
    unsaved: [],
    logged: [],
    pollsLeft: limits.kernelQuietPolls,
    spacePolls: limits.kernelSpacePolls,
    failures: 0,
    missingMib: null,
    isOverdue: false,
  }),
  after: { kernelWait: { guard: 'hasTimeout', actions: 'endWait' } },
  initial: 'awaitingKernels',
  states: {
    awaitingKernels: {
      meta: waiting('the cells, jobs and programs to end, or the variables to become savable', advice.shortenWait),
      description: 'A kernel is briefly idle between two queued cells, so several polls must agree.',
      always: { guard: 'isOverdue', target: 'savingVariables', actions: 'reportInterrupted' },
      initial: 'polling',
      states: {
        polling: polling('listKernels'),
        awaitingNextPoll: {
          always: { guard: 'isQuiet', target: '#evacuation.savingVariables' },
          after: { kernelPollEveryMs: 'polling' },
        },
        unresponsive: {
          description: 'The last poll has failed. A container that no longer answers must not hold up the change for ever.',
          after: { kernelSilenceMs: { actions: 'endWait' } },
          initial: 'awaitingRetry',
          states: {
            awaitingRetry: {
              id: 'awaitingRetry',
              always: { guard: 'isUnobservable', target: '#evacuation.savingVariables' },
              after: { kernelPollEveryMs: 'pollingAgain' },
            },
            pollingAgain: polling('listKernelsAgain'),
          },
        },
      },
    },
    savingVariables: {
      tags: 'saving',
      meta: waiting('the kernels to save their variables', advice.storage),
      description: 'A lack of space or a failure of a whole save keeps the container. Single variables that cannot be saved are reported.',
      invoke: {
        id: 'saveKernels',
        src: 'saveKernels',
        input: ({ context }) => ({
          node: { taskId: context.taskId, address: context.address },
          deadline: { withinMs: limits.kernelSaveMs - limits.kernelPollMs, extraMs: extraSaveMs(context), mayWait: !context.isOverdue },
        }),
        onDone: [
          { guard: ({ event }) => event.output.isBusy === true, target: 'awaitingKernels', actions: 'awaitQuiet' },
          {
            guard: { type: 'canAwaitSpace', params: ({ event }) => event.output },
            target: 'awaitingKernels',
            actions: [{ type: 'awaitSpace', params: ({ event }) => event.output }, 'backOff'],
          },
          {
            guard: { type: 'canAwaitRetry', params: ({ event }) => event.output },
            target: 'awaitingKernels',
            actions: [{ type: 'awaitRetry', params: ({ event }) => ({ result: event.output }) }, 'backOff'],
          },
          { target: 'done', actions: { type: 'reportSaved', params: ({ event }) => event.output } },
        ],
        onError: [
          {
            guard: 'canRepeatSave',
            target: 'awaitingKernels',
            actions: [reportTaskError('kernel.save_failed'), { type: 'awaitRetry', params: {} }, 'backOff'],
          },
          { target: 'done', actions: [reportTaskError('kernel.save_failed'), 'reportAllLost'] },
        ],
      },
      after: {
        kernelSaveNoticeMs: { actions: 'noteSaving' },
        kernelSaveMs: [
          {
            guard: 'canRepeatSave',
            target: 'awaitingKernels',
            actions: [reportTaskTimeout('kernel.save_failed'), { type: 'awaitRetry', params: {} }, 'backOff'],
          },
          { target: 'done', actions: [reportTaskTimeout('kernel.save_failed'), 'reportAllLost'] },
        ],
      },
    },
    done: { type: 'final' },
  },
});
