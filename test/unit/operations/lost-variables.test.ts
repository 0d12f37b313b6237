import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createEvent } from '../../../src/domain/events/catalog.ts';
import type { ClusterStatus } from '../../../src/domain/monitoring/status.ts';
import { kernelReporter } from '../../../src/operations/kernel-wait.ts';
import { reportingLostVariables } from '../../../src/operations/lost-variables.ts';
import { createOutput, printResult, type Output } from '../../../src/util/output.ts';

const lastLine = 'regent: warning: not kept in a.ipynb: log, out (it holds a file)\n';

function recording(json: boolean) {
  const lines: string[] = [];
  const stream = { write: (text: string) => lines.push(text) };
  return { lines, output: createOutput({ json, quiet: true, redraw: false }, stream, stream) };
}

function moveTwice(output: Output) {
  const fields = { kernels: ['a.ipynb', 'a.ipynb'], variables: ['log', 'out'], reasons: ['it holds a file', 'it holds a file'] };
  const events = [1, 2].map((atMs) => ({ ...createEvent('kernel.variables_lost', { taskId: `t${atMs}`, ...fields }), atMs }));
  const report = kernelReporter(output);
  for (const decisions of [[], events]) report({ decisions, containers: [] } as unknown as ClusterStatus);
}

test('the JSON and the last lines of a move name each lost variable once', async () => {
  const { lines, output } = recording(true);
  await reportingLostVariables(output, (reporting) => {
    moveTwice(reporting);
    printResult(reporting, { name: 'lab' }, 'Done.');
    return Promise.resolve(0);
  });
  const lostVariables = ['log', 'out'].map((name) => ({ kernel: 'a.ipynb', name, reason: 'it holds a file' }));
  assert.deepEqual([JSON.parse(lines.at(-2) ?? ''), lines.at(-1)], [{ name: 'lab', lostVariables }, lastLine]);
});

test('a move that fails names them too', async () => {
  const { lines, output } = recording(false);
  await assert.rejects(reportingLostVariables(output, (reporting) => (moveTwice(reporting), Promise.reject(new Error('rolled back')))));
  assert.equal(lines.at(-1), lastLine);
});

test("messages name VS Code's notebook and the kernels of other languages, and the JSON keeps their values", async () => {
  const id = '5f0c2c0e-3f0e-4c57-9a35-0b8f0a3c1d11';
  const reason = 'only IPython kernels can save their variables';
  const kernels = ['r.ipynb', `copy-jvsc-${id}-${id}.ipynb`];
  const event = createEvent('kernel.variables_lost', { taskId: 't', kernels, variables: ['*', '*'], reasons: [reason, reason] });
  const { lines, output } = recording(true);
  await reportingLostVariables(output, (reporting) => {
    const report = kernelReporter(reporting);
    for (const decisions of [[], [{ ...event, atMs: 1 }]]) report({ decisions, containers: [] } as unknown as ClusterStatus);
    printResult(reporting, {}, 'Done.');
    return Promise.resolve(0);
  });
  const [warning = '', json = '', ...summary] = lines;
  assert.match(warning, /cannot keep these variables in t: the unsaved ones of r\.ipynb, the unsaved ones of copy\.ipynb \(VS Code\)$/m);
  assert.deepEqual(JSON.parse(json), { lostVariables: kernels.map((kernel) => ({ kernel, name: '*', reason })) });
  assert.match(summary.at(-1) ?? '', /not kept in copy\.ipynb \(VS Code\): all unsaved variables/);
  assert.equal(createEvent('kernel.saved', { taskId: 't', kernels }).sentence, 'saved the variables of r.ipynb, copy.ipynb (VS Code) in t');
});
