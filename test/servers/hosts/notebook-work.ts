/** A user's work that must outlast an upgrade: a kernel's saved variables, an output that was merged, and one that is only in the journal. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { until } from '../../support/deadline.ts';
import type { HostedCluster } from './hosted-cluster.ts';
import { JupyterClient } from './site/jupyter-client.ts';

const path = 'work.ipynb';
const sources = {
  variables: '%load_ext regent\nrates = {"a": 41}\ndef next_rate(): return rates["a"] + 1',
  merged: 'import time; time.sleep(1); print("merged".upper())',
  held: 'import time; time.sleep(1); print("held".upper())',
};
const open = (cluster: HostedCluster): Promise<JupyterClient> => JupyterClient.open(cluster.host.pid, cluster.jupyterUrl, { slowdown: 4 });

/** Runs the notebook's cells as a page does that closes before they finish. Resolves to the kernel's id. */
export async function leaveWork(cluster: HostedCluster): Promise<string> {
  await using client = await open(cluster);
  const asUser = (script: string): Promise<string> => cluster.run('ssh', `${cluster.name}-0`, '--', script);
  const cells = Object.entries(sources).map(([id, source]) => ({
    cell_type: 'code',
    id,
    source,
    metadata: {},
    outputs: [],
    execution_count: null,
  }));
  await client.request('PUT', `/api/contents/${path}`, {
    type: 'notebook',
    content: { cells, metadata: {}, nbformat: 4, nbformat_minor: 5 },
  });
  const session = await client.request('POST', '/api/sessions', { path, name: path, type: 'notebook', kernel: { name: 'python3' } });
  const { kernel } = JSON.parse(String(session)) as { kernel: { id: string } };

  const runAndLeave = async (cellId: keyof typeof sources, writtenTo: string): Promise<void> => {
    const socket = await client.connectToKernel(kernel.id);
    const header = { msg_id: randomUUID(), msg_type: 'execute_request', session: 'test', username: '', version: '5.3', date: new Date() };
    const content = { code: sources[cellId], silent: false, store_history: true, user_expressions: {}, allow_stdin: false };
    let hasStarted = false;
    socket.on('message', (data: Buffer) => (hasStarted ||= data.includes('execute_input') && data.includes(header.msg_id)));
    socket.send(JSON.stringify({ channel: 'shell', header, parent_header: {}, metadata: { cellId }, content, buffers: [] }));
    await until('the cell starts', () => hasStarted, 60_000);
    socket.close();
    const search = `grep -rls ${cellId.toUpperCase()} ${writtenTo}; true`;
    await until(`the output is in ${writtenTo}`, async () => (await asUser(search)) !== '', 60_000, 500);
  };
  assert.doesNotMatch(await client.runInKernel(kernel.id, sources.variables), /Error/);
  await runAndLeave('merged', `/shared/notebooks/${path}`);
  await asUser(`chmod a-w /shared/notebooks/${path}`);
  await runAndLeave('held', '/shared/.jupyter/outputs');
  return kernel.id;
}

export async function assertWorkKept(cluster: HostedCluster, kernelId: string): Promise<void> {
  await using client = await open(cluster);
  const { cells } = JSON.parse(await cluster.download(path)) as { cells: { outputs: { text: string[] }[] }[] };
  assert.deepEqual(
    cells.map(({ outputs }) => outputs.flatMap(({ text }) => text).join('')),
    ['', 'MERGED\n', ''],
  );

  const follow = async (cursors: object): Promise<{ id: string; cellId: string; pieces: unknown }[]> =>
    (JSON.parse(String(await client.request('POST', '/api/regent/outputs/follow', { path, cursors }))) as { runs: [] }).runs;
  const held = await until('the held run is offered', async () => (await follow({})).find(({ cellId }) => cellId === 'held'), 60_000, 500);
  const restored = (await follow({ [held.id]: [0, 0] })).find(({ id }) => id === held.id);
  assert.match(JSON.stringify(restored?.pieces), /HELD/);

  assert.match(await client.runInKernel(kernelId, 'print("rate", next_rate())'), /rate 42/);
  await client.stopKernel(kernelId);
}
