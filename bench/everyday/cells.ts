/** Times cells as a page runs them: in a notebook's session, with cell ids, over one WebSocket. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { on } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { WebSocket } from 'ws';
import type { JupyterClient } from '../../test/servers/hosts/site/jupyter-client.ts';
import { elapsedMs, notebookCells } from './jobs.ts';

export interface CellSizes {
  readonly trivialCells: number;
  readonly printedLines: number;
}

/** Jupyter drops output above 1 MB per second, averaged over 3 s. */
const pauseMs = 1_000;

interface Message {
  readonly msg_type: string;
  readonly parent_header: { readonly msg_id?: string };
  readonly content: { readonly text?: string; readonly execution_state?: string };
}

/** Opens a session, and resolves to a function that times its cells. The notebook has the cells `cell-0`, `cell-1` and so on. */
export async function openCells(
  client: JupyterClient,
  path: string,
  { trivialCells, printedLines }: CellSizes,
  cleanup: AsyncDisposableStack,
): Promise<() => Promise<Record<'cell' | 'print', number>>> {
  const session = await client.request('POST', '/api/sessions', { path, name: path, type: 'notebook', kernel: { name: 'python3' } });
  const { id, kernel } = JSON.parse(String(session)) as { id: string; kernel: { id: string } };
  // A later failover would restart this kernel, which takes the spare from the kernel that is timed.
  cleanup.defer(async () => {
    await client.request('DELETE', `/api/sessions/${id}`);
  });
  const socket = cleanup.adopt(await client.connectToKernel(kernel.id), (open) => open.close());
  await execute(socket, 'cell-0', 'pass');
  return async () => {
    await delay(pauseMs);
    const startMs = performance.now();
    for (let k = 0; k < trivialCells; k += 1) assert.equal(await execute(socket, `cell-${k % notebookCells}`, `print(${k})`), `${k}\n`);
    const middleMs = performance.now();
    const output = await execute(socket, 'cell-0', `for line in range(${printedLines}): print(line)`);
    const print = performance.now() - middleMs;
    assert.equal(output.split('\n').length - 1, printedLines);
    return { cell: middleMs - startMs, print };
  };
}

/** Times a new notebook's session until its first cell has run, a restart until the next one has, and the shutdown. */
export async function timeKernel(client: JupyterClient, path: string): Promise<Record<'start' | 'restart' | 'shutdown', number>> {
  const runCell = async (kernel: string): Promise<void> => assert.equal(await client.runInKernel(kernel, 'print(6 * 7)'), '42\n');
  const startMs = performance.now();
  const session = await client.request('POST', '/api/sessions', { path, name: path, type: 'notebook', kernel: { name: 'python3' } });
  const { id, kernel } = JSON.parse(String(session)) as { id: string; kernel: { id: string } };
  await runCell(kernel.id);
  const start = performance.now() - startMs;
  await delay(pauseMs);
  const restart = await elapsedMs(() => client.request('POST', `/api/kernels/${kernel.id}/restart`).then(() => runCell(kernel.id)));
  await delay(pauseMs);
  return { start, restart, shutdown: await elapsedMs(() => client.request('DELETE', `/api/sessions/${id}`)) };
}

async function execute(socket: WebSocket, cellId: string, code: string): Promise<string> {
  const id = randomUUID();
  const header = {
    msg_id: id,
    msg_type: 'execute_request',
    session: 'bench',
    username: '',
    version: '5.3',
    date: new Date().toISOString(),
  };
  const content = { code, silent: false, store_history: true, user_expressions: {}, allow_stdin: true, stop_on_error: true };
  socket.send(JSON.stringify({ channel: 'shell', header, parent_header: {}, metadata: { cellId }, content, buffers: [] }));
  let [output, hasReplied, isIdle] = ['', false, false];
  for await (const [data] of on(socket, 'message', { close: ['close'], signal: AbortSignal.timeout(120_000) })) {
    const message = JSON.parse(String(data)) as Message;
    if (message.parent_header.msg_id !== id) continue;
    output += message.content.text ?? '';
    hasReplied ||= message.msg_type === 'execute_reply';
    isIdle ||= message.content.execution_state === 'idle';
    if (hasReplied && isIdle) return output;
  }
  throw new Error('the kernel closed its WebSocket');
}
