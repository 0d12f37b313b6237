/** The model of the evacuation statechart. */
import assert from 'node:assert/strict';
import type { Kernel, SavedKernels } from '../../../src/domain/jupyter/kernels.ts';
import { evacuationMachine } from '../../../src/machines/kernels/evacuation.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { describeStatechart, fieldsOf } from './statechart.ts';

const idle: Kernel = { id: 'k', notebook: 'work.ipynb', busy: false };
const unsaved = [{ id: 'k', variables: [{ name: 'log', reason: 'it holds a file' }] }];

describeStatechart(evacuationMachine, {
  inputs: [60_000, 0].map((timeoutMs) => ({ taskId: 'a', address: '10.0.0.1', timeoutMs })),
  events: () => [],
  answers: {
    listKernels: () => [[], [idle], [{ ...idle, busy: true }]],
    saveKernels: () => [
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
      return ({ move, answered, stopped, started, taken, to }) => {
        const isBusy = answered?.slot === 'listKernels' && move?.kind === 'answer' && (move.output as Kernel[]).some(({ busy }) => busy);
        const polls = answered === null ? stopped.filter(({ slot }) => slot === 'listKernels').length : 1;
        quietPolls = isBusy ? 0 : quietPolls + polls;
        if (!started.some(({ slot }) => slot === 'saveKernels')) return;
        const isBusyKnown = (to.context as { kernels: Kernel[] }).kernels.some(({ busy }) => busy);
        assert.ok((quietPolls >= limits.kernelQuietPolls && !isBusyKnown) || taken.includes('evacuation.awaitingKernels after kernelWait'));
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
