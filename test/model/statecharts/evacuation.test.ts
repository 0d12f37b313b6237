/** The model of the evacuation statechart. */
import assert from 'node:assert/strict';
import type { Kernel, SaveDeadline, SavedKernels } from '../../../src/domain/jupyter/kernels.ts';
import { evacuationMachine } from '../../../src/machines/kernels/evacuation.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { describeStatechart, fieldsOf } from './statechart.ts';

const idle: Kernel = { id: 'k', notebook: 'work.ipynb', busy: false };
const unsaved = [{ id: 'k', variables: [{ name: 'log', reason: 'it holds a file' }] }];
const tooLarge = {
  saved: ['k'],
  failed: [],
  unsaved: [{ id: 'k', variables: [{ name: 'log', reason: 'not enough free space on the share' }] }],
  missingBytes: 56e6,
};

describeStatechart(evacuationMachine, {
  inputs: [60_000, 0].map((timeoutMs) => ({ taskId: 'a', address: '10.0.0.1', timeoutMs })),
  events: () => [],
  answers: {
    listKernels: () => [[], [idle], [{ ...idle, busy: true }]],
    saveKernels: ({ input }) => [
      ...((input as { deadline: SaveDeadline }).deadline.mayWait === true ? [{ saved: [], failed: [], isBusy: true }] : []),
      tooLarge,
      { saved: ['k'], failed: [] },
      { saved: [], failed: [{ id: 'k', reason: 'the share is full' }] },
{ saved: ['k'], failed: [], unsaved },
{ saved: [], failed: [{ id: 'k', reason: 'the kernel has exited' }], unsaved },
    ],
  },
  rests: [],
  ends: ['done'],
  laws: {
    'variables are saved only after the timeout, or after several polls in a row without a busy kernel': () => {
      let quietPolls = 0;
      return ({ move, answered, stopped, started, to, atMs }) => {
        const isBusy = answered?.slot === 'listKernels' && move?.kind === 'answer' && (move.output as Kernel[]).some(({ busy }) => busy);
        const polls = answered === null ? stopped.filter(({ slot }) => slot === 'listKernels').length : 1;
        quietPolls = isBusy ? 0 : quietPolls + polls;
        if (!started.some(({ slot }) => slot === 'saveKernels')) return;
        const isBusyKnown = (to.context as { kernels: Kernel[] }).kernels.some(({ busy }) => busy);
        assert.ok((quietPolls >= limits.kernelQuietPolls && !isBusyKnown) || atMs >= (to.context as { timeoutMs: number }).timeoutMs);
      };
    },
    'a kernel that was last seen busy is named before it is interrupted': () => {
      let isBusy = false;
      return (step) => {
        const { move, answered, started } = step;
        if (answered?.slot === 'listKernels' && move?.kind === 'answer') isBusy = (move.output as Kernel[]).some(({ busy }) => busy);
        const interrupts = isBusy && started.some(({ slot }) => slot === 'saveKernels');
        assert.deepEqual(fieldsOf(step, 'kernel.interrupted'), interrupts ? [{ taskId: 'a', kernels: ['work.ipynb'] }] : []);
      };
    },
    'variables that do not fit are given up only after the timeout, and the wait is reported once': () => {
      let hasLacked = false;
      return (step) => {
        const { move, answered, started, to, atMs } = step;
        const isDue = atMs >= Math.max((to.context as { timeoutMs: number }).timeoutMs, limits.kernelPollEveryMs);
        for (const { slot, input } of started)
          if (slot === 'saveKernels' && !isDue) assert.partialDeepStrictEqual(input, { deadline: { mayWait: true } });
        if (answered?.slot !== 'saveKernels') return;
        const lacks = move?.kind === 'answer' && (move.output as SavedKernels).missingBytes !== undefined;
        if (!isDue && (lacks || (hasLacked && move?.kind !== 'answer'))) assert.ok(to.matches('awaitingKernels'));
        const reported = fieldsOf(step, 'kernel.space_awaited').map(({ missingMib }) => missingMib);
        assert.deepEqual(reported, lacks && !hasLacked && to.matches('awaitingKernels') ? [54] : []);
        hasLacked ||= lacks;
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
      ({ from, to, move }) => {
        if (to.matches('done') && !from.matches('savingVariables')) assert.deepEqual(move?.kind === 'answer' && move.output, []);
      },
  },
});
