import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jupyterCommands } from '../../../../src/adapters/ssh/jupyter.ts';
import { kernelCommands, parseKernels } from '../../../../src/adapters/ssh/kernels.ts';
import { describeKernel, lacksSpace } from '../../../../src/domain/jupyter/kernels.ts';
import { node, scriptedPool, signal } from './scripted-pool.ts';

test('a list of kernels is made printable, and malformed entries are left out', () => {
  const kernels = [
    { id: 'a', notebook: 'x\u001B[2J.ipynb', busy: true, more: 1 },
    null,
    7,
    { id: 8 },
    { id: 'b', notebook: 1, busy: 'yes' },
  ];
  assert.deepEqual(parseKernels(JSON.stringify({ kernels })), [
    { id: 'a', notebook: 'x?[2J.ipynb', busy: true },
    { id: 'b', notebook: null, busy: false },
  ]);
});

test("a notebook of VS Code keeps its name, although its path's UUIDs exceed the length of a label", () => {
  const id = '5f0c2c0e-3f0e-4c57-9a35-0b8f0a3c1d11';
  const [kernel] = parseKernels(JSON.stringify({ kernels: [{ id: 'a', notebook: `sales-jvsc-${id}-${id}.ipynb` }] })) ?? [];
  assert.equal(describeKernel(kernel?.notebook ?? ''), 'sales.ipynb (VS Code)');
});

test('anything but a list is refused, and a huge one is truncated', () => {
  for (const text of ['', 'null', '[]', '{"kernels":"a"}', '{"kernels":{}}', '{"kernels":[']) assert.equal(parseKernels(text), null, text);
  assert.equal(parseKernels(JSON.stringify({ kernels: Array.from({ length: 5_000 }, () => ({ id: 'a' })) }))?.length, 200);
});

test('a truncated list keeps what a removal waits for', () => {
  const awaited = [
    { id: 'r', notebook: 'r.ipynb', busy: false, isUnsavable: true },
    { id: 'p', notebook: 'make in terminal 1', busy: true, isProgram: true },
  ];
  const kernels = [...Array.from({ length: 300 }, () => ({ id: 'a' })), ...awaited];
  assert.deepEqual(parseKernels(JSON.stringify({ kernels }))?.slice(0, 2), awaited);
});

const roster = { version: [1, 2], placement: 'spread', hosts: [] } as const;
const json = JSON.stringify({ ...roster, self: node.taskId });

function jupyter(answers: Parameters<typeof scriptedPool>[0]) {
  const { pool, credentials, calls } = scriptedPool(answers);
  return { calls, ...jupyterCommands(pool, credentials, () => Promise.resolve(200)) };
}

test('a Jupyter that hangs up is asked again with the roster', async () => {
  const exiting = jupyter({ [`ask serve ${json}`]: ['', 'serving'] });
  await exiting.startJupyter(node, signal, roster);
  assert.ok(!exiting.calls.includes('ask serve'));
});

test('a roster counts as delivered only if Jupyter confirms it', async () => {
  const send = (reply: string | null) => jupyter({ [`ask roster ${json}`]: [reply] }).sendRoster(node, roster, signal);
  await send('ok');
  await assert.rejects(send(''), { code: 'REGENT_NODE_FAILED' });
  await assert.rejects(send(null), { code: 'REGENT_NODE_FAILED', message: 'Jupyter is not running' });
  await assert.rejects(send('stale roster'), { message: 'stale roster' });
});

test('an invalid response is a failure', async () => {
  const commands = (output: string) => kernelCommands(scriptedPool({ 'kernels list': [output], 'kernels save': [output] }).pool);
  await assert.rejects(commands('').listKernels(node, signal), { code: 'REGENT_NODE_FAILED' });
  await assert.rejects(commands('{}').listKernels(node, signal), { code: 'REGENT_NODE_FAILED' });
  const deadline = { withinMs: 1_000, extraMs: 0 };
  await assert.rejects(commands('{}').saveKernels(node, deadline, signal), { code: 'REGENT_NODE_FAILED' });
  const outcome = { saved: ['a'], failed: [{ id: 'b', reason: 'no space' }] };
  assert.deepEqual(await commands(JSON.stringify(outcome)).saveKernels(node, deadline, signal), outcome);
  const partial = JSON.stringify({ ...outcome, unsaved: [{ id: 'a', variables: { 'x\u001b': 'it holds a file', y: 1 } }] });
  const variables = [
    { name: 'x?', reason: 'it holds a file' },
    { name: 'y', reason: 'unknown' },
  ];
  assert.deepEqual((await commands(partial).saveKernels(node, deadline, signal)).unsaved, [{ id: 'a', variables }]);
});

test('a container can postpone only a save that may wait, and its missing space must be a number of bytes', async () => {
  const save = (extra: object, mayWait: boolean) =>
    kernelCommands(scriptedPool({ 'kernels save': [JSON.stringify({ saved: [], failed: [], ...extra })] }).pool).saveKernels(
      node,
      { withinMs: 1_000, extraMs: 0, mayWait },
      signal,
    );
  assert.deepEqual(await save({ isBusy: true, missingBytes: 7 }, true), { saved: [], failed: [], isBusy: true, missingBytes: 7 });
  assert.deepEqual(await save({ isBusy: true, missingBytes: '7' }, false), { saved: [], failed: [] });
});

test('a full disk and a quota are a lack of space, but a loss in an earlier move is not', () => {
  const reasons = {
    'not enough free space on the share': true,
    'Disk quota exceeded': true,
    'OSError: [Errno 27] File too large': true,
    'OSError: cannot save the variables: No space left on device': true,
    "OSError: [Errno 122] Disk quota exceeded: '/shared/home/k.pickle'": true,
    'not restored (not enough free space on the share)': false,
    'not enough free memory': false,
  };
  for (const [reason, expected] of Object.entries(reasons)) assert.equal(lacksSpace({ name: 'big', reason }), expected, reason);
});
