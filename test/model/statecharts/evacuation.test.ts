/** The model of the evacuation statechart. */
import assert from 'node:assert/strict';
import type { SaveDeadline, SavedKernels, Work } from '../../../src/domain/jupyter/kernels.ts';
import { evacuationMachine } from '../../../src/machines/kernels/evacuation.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import type { ContextFrom } from 'xstate';
import type { Step } from '#model-tests';
import { describeStatechart, fewTimings, fieldsOf } from './statechart.ts';

const idle: Work = { id: 'k', notebook: 'work.ipynb', busy: false };
const unsaved = [{ id: 'k', variables: [{ name: 'log', reason: 'it holds a file' }] }];
const tooLarge = {
  saved: ['k'],
  failed: [],
  unsaved: [{ id: 'k', variables: [{ name: 'log', reason: 'not enough free space on the share' }] }],
  missingBytes: 56e6,
};

const program: Work = { id: 'p', notebook: 'make in terminal 1', busy: true, isProgram: true };

/** Shortened, so that the search need not step through the polls for so long. The simulator's tests use the real one. */
const kernelSilenceMs = 25_000;

const listed = ({ answered, move }: Step): readonly Work[] | null =>
  answered?.slot === 'listKernels' && move?.kind === 'answer' ? (move.output as Work[]) : null;
const isAwaited = ({ busy, isUnsavable }: Work): boolean => busy || isUnsavable === true;
type Context = ContextFrom<typeof evacuationMachine>;
const contextOf = ({ to }: Step): Context => to.context as Context;

describeStatechart(evacuationMachine.provide({ delays: { kernelSilenceMs } }), {
  inputs: [null, 60_000, 0].map((timeoutMs) => ({ taskId: 'a', address: '10.0.0.1', timeoutMs })),
  events: () => [],
  answers: {
    listKernels: () => [[], [idle], [{ ...idle, busy: true }], [{ ...idle, isUnsavable: true }], [program]],
    saveKernels: ({ input }) => [
      ...((input as { deadline: SaveDeadline }).deadline.mayWait === true ? [{ saved: [], failed: [], isBusy: true }] : []),
      tooLarge,
      { saved: ['k'], failed: [] },
      { saved: [], failed: [{ id: 'k', reason: 'the share is full' }] },
{ saved: ['k'], failed: [], unsaved },
{ saved: [], failed: [{ id: 'k', reason: 'the kernel has exited' }], unsaved },
    ],
  },
  // The counters matter only while they can start a save.
  shape: (context) => {
    const { timeoutMs, isOverdue, kernels, unsaved, missingMib, failures, pollsLeft } = context as Context;
    const counter = failures === 0 ? Math.min(pollsLeft, 4) : kernels.some(isAwaited) || unsaved.length > 0 ? 'failing' : -failures;
    return [timeoutMs, isOverdue, kernels, unsaved.length, missingMib, counter];
  },
  maxTimings: fewTimings,
  rests: [],
  ends: ['done'],
  laws: {
    'the wait is cut short only by its timeout, or by a container that has stopped answering': () => {
      let answeredMs = 0;
      let wasOverdue = false;
      return (step) => {
        const { timeoutMs, isOverdue, failures } = contextOf(step);
        if (listed(step) !== null) answeredMs = step.atMs;
        if (isOverdue && !wasOverdue) assert.ok(step.atMs >= (timeoutMs ?? Infinity) || (failures > 0 && step.atMs - answeredMs >= kernelSilenceMs));
        wasOverdue = isOverdue;
      };
    },
    'until then, a save interrupts nothing, and starts only after several polls in a row without work': () => {
      let quietPolls = 0;
      return (step) => {
        const { answered, stopped, started } = step;
        const polls = answered === null ? stopped.filter(({ slot }) => slot === 'listKernels').length : 1;
        quietPolls = listed(step)?.some(isAwaited) === true ? 0 : quietPolls + polls;
        const save = started.find(({ slot }) => slot === 'saveKernels');
        if (save === undefined || contextOf(step).isOverdue) return;
        assert.ok(quietPolls >= limits.kernelQuietPolls && !contextOf(step).kernels.some(isAwaited));
        assert.partialDeepStrictEqual(save.input, { deadline: { mayWait: true } });
      };
    },
    'no save starts before a poll has ended': () => {
      let hasPolled = false;
      return ({ answered, started, to }) => {
        hasPolled ||= answered?.slot === 'listKernels' || (to.context as Context).failures > 0;
        assert.ok(hasPolled || started.every(({ slot }) => slot !== 'saveKernels'));
      };
    },
    'work that was last seen running is named before it is interrupted': () => {
      let kernels: readonly (string | null)[] = [];
      return (step) => {
        kernels = listed(step)?.flatMap(({ busy, notebook }) => (busy ? [notebook] : [])) ?? kernels;
        const interrupts = kernels.length > 0 && step.started.some(({ slot }) => slot === 'saveKernels');
        assert.deepEqual(fieldsOf(step, 'kernel.interrupted'), interrupts ? [{ taskId: 'a', kernels }] : []);
      };
    },
    'a save that fails altogether or lacks space keeps a container that answers, until the wait is cut short': () => (step) => {
      const { isOverdue, failures } = contextOf(step);
      if (!step.from.matches('savingVariables') || !step.to.matches('done') || isOverdue) return;
      const result = step.move?.kind === 'answer' ? (step.move.output as SavedKernels) : null;
      assert.ok(result === null ? failures >= limits.kernelPollFailures : result.failed.length === 0 && result.missingBytes === undefined);
    },
    'a lack of space is reported once, until a save fails for another reason': () => {
      let hasLacked = false;
      return (step) => {
        if (!step.from.matches('savingVariables') || !step.to.matches('awaitingKernels')) return;
        const result = step.move?.kind === 'answer' ? (step.move.output as SavedKernels) : null;
        const lacks = result?.missingBytes !== undefined;
        assert.deepEqual(fieldsOf(step, 'kernel.space_awaited').map(({ missingMib }) => missingMib), lacks && !hasLacked ? [54] : []);
        if (result?.isBusy !== true) hasLacked = lacks;
      };
    },
    'every save that is not complete reports what was lost': () => (step) => {
      if (!step.from.matches('savingVariables') || !step.to.matches('done')) return;
      const result = step.move?.kind === 'answer' ? (step.move.output as SavedKernels) : null;
      const expected = result?.unsaved === undefined ? (result?.failed.length === 0 ? [] : ['*']) : ['log'];
      assert.deepEqual(fieldsOf(step, 'kernel.variables_lost').flatMap(({ variables }) => variables), expected);
    },
    'it ends without saving only if there is no kernel':
      () =>
      ({ from, to, move, started }) => {
        const hasSaved = from.matches('savingVariables') || started.some(({ slot }) => slot === 'saveKernels');
        if (to.matches('done') && !hasSaved) assert.deepEqual(move?.kind === 'answer' && move.output, []);
      },
  },
});
