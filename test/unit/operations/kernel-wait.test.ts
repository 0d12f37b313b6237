import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kernelReporter, kernelWaitOf, untilMoved } from '../../../src/operations/kernel-wait.ts';
import type { Output } from '../../../src/util/output.ts';
import { createEvent } from '../../../src/domain/events/catalog.ts';
import { maxKernelWaitMs } from '../../../src/domain/jupyter/kernels.ts';
import type { ClusterStatus } from '../../../src/domain/monitoring/status.ts';

const kernels = ['work.ipynb'];
const base = { whole: false, containers: [{ taskId: 't', name: 'lab-1' }], decisions: [], waitingFor: [] };
const waiting = { ...base, kernelWait: { taskId: 't', cause: 'drain', kernels, timeoutMs: 90_000 } };
const interrupted = { ...base, decisions: [{ ...createEvent('kernel.interrupted', { taskId: 't', kernels }), atMs: 5 }] };

/** Returns what was printed, and whether each wait had a deadline. */
async function follow(quiet: boolean): Promise<{ lines: string[]; deadlines: unknown[] }> {
  const statuses = [base, waiting, waiting, interrupted, { ...interrupted, whole: true }] as unknown as ClusterStatus[];
  const lines: string[] = [];
  const deadlines: unknown[] = [];
  const until = (isDone: (status: ClusterStatus) => boolean, deadline?: object): Promise<ClusterStatus> => {
    deadlines.push(deadline);
    for (;;) {
      const status = statuses.shift() ?? assert.fail('no status is left');
      if (isDone(status)) return Promise.resolve(status);
    }
  };
  const output = { quiet, err: (line: string) => void lines.push(line) } as Output;
  await untilMoved({ until }, 90_000, output)(({ whole }) => whole);
  return { lines, deadlines };
}

test('busy kernels are named once, and waiting for them does not use up the deadline', async () => {
  const { lines, deadlines } = await follow(false);
  assert.deepEqual([lines.length, lines[0]], [2, '  waiting up to 90 s for work on lab-1: work.ipynb\n']);
  const [first, during, last] = deadlines;
  assert.ok(first !== undefined && during === undefined && last !== undefined && last !== first);
});

test('--quiet still warns of an interrupted kernel', async () => {
  assert.match((await follow(true)).lines.join(''), /^regent: warning: interrupting .*work\.ipynb\n$/);
});

test('a wait without a limit names the work, and says once how to end it', () => {
  const lines: string[] = [];
  const report = kernelReporter({ quiet: false, err: (line: string) => void lines.push(line) } as Output);
  for (const label of ['make in terminal 1', 'make in terminal 1', 'rsync in an SSH login'])
    report({ ...base, kernelWait: { taskId: 't', cause: 'rollout', kernels: [label] } } as unknown as ClusterStatus);
  assert.match(lines.join(''), /^  waiting for work on lab-1: make in terminal 1\n.*--timeout.*\n  waiting .*: rsync in an SSH login\n$/);
});

test('--timeout sets the wait for kernels', () => {
  assert.deepEqual(
    [{}, { timeout: '90' }, { timeout: '9999h' }].map((options) => kernelWaitOf(options)),
    [{}, { kernelWaitMs: 90_000 }, { kernelWaitMs: maxKernelWaitMs }],
  );
  assert.throws(() => kernelWaitOf({ timeout: 'soon' }), /--timeout/);
});
