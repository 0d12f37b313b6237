/** How a page's WebSocket (resume.js) closes, against a server that reads every input but may fail to pass it on. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { runInNewContext } from 'node:vm';
import { WebSocketServer } from 'ws';
import { pythonDirectory } from '../../../../src/host/image/image.ts';

const script = readFileSync(join(pythonDirectory, 'src/regent_jupyter/kernels/server/resume.js'), 'utf8');

/** Sends two inputs and closes. The first connections lose their inputs, and each takes 25 s on the page's clock. */
async function sendAndClose(t: TestContext, lossyConnections: number): Promise<{ delivered: string[]; wasClean: boolean }> {
  const delivered: string[] = [];
  let connections = 0;
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 }).on('connection', (socket) => {
    connections += 1;
    socket.send(`#${JSON.stringify({ stream: 's', position: 0, received: delivered.length })}`);
    if (connections > lossyConnections) socket.on('message', (data: Buffer) => delivered.push(data.toString()));
  });
  t.after(() => server.close());
  await once(server, 'listening');
  const location = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const builtIns = { WebSocket, EventTarget, Event, MessageEvent, CloseEvent, URL, crypto, setTimeout };
  const page = { ...builtIns, location, performance: { now: () => connections * 25_000 }, fetch: () => Promise.resolve({ status: 200 }) };
  runInNewContext(script, page);
  const socket = new page.WebSocket(`ws://${location.host}/terminals/websocket/1`);
  await once(socket, 'open');
  socket.send('a');
  socket.send('b');
  socket.close(1000);
  const [{ wasClean }] = (await once(socket, 'close')) as [CloseEvent];
  return { delivered, wasClean };
}

test('a closing page does not repeat inputs that have arrived', async (t) => {
  assert.deepEqual(await sendAndClose(t, 0), { delivered: ['a', 'b'], wasClean: true });
});

test('a page resends the inputs that Jupyter lost after a clean close', async (t) => {
  assert.deepEqual(await sendAndClose(t, 1), { delivered: ['a', 'b'], wasClean: true });
});

test('a close is not clean if the inputs are still unconfirmed after a minute', async (t) => {
  assert.deepEqual(await sendAndClose(t, Infinity), { delivered: [], wasClean: false });
});
