/** Tests a route that expired while the gateway was frozen, so that the proxy handles I/O before it is notified of the change. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, before, describe, test } from 'node:test';
import { WebSocket, WebSocketServer } from 'ws';
import type { JupyterRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import { Proxy } from '../../../src/gateway/proxy.ts';
import { listening } from '../servers.ts';
import { within } from '../../support/deadline.ts';

describe('a route that closed without the proxy being notified', () => {
  const received: string[] = [];
  let route: JupyterRoute;
  let open: JupyterRoute;
  /** Called when Jupyter accepts a WebSocket. */
  let onAccept: () => void = () => undefined;
  const jupyter = createServer();
  const sockets = new WebSocketServer({ server: jupyter });
  sockets.on('headers', () => onAccept());
  sockets.on('connection', (socket) => {
    socket.on('error', () => undefined);
    socket.on('message', (data: Buffer) => received.push(data.toString()));
  });
  const proxy = new Proxy({
    isFailsafe: () => false,
    waitMs: 100,
    maxWaiting: 10,
    idleMs: 60_000,
    connections: { maxPerAddress: 100, maxTotal: 100 },
    tls: null,
    origins: [],
    isTrustedProxy: () => false,
    route: () => route,
  });
  let url: string;
  before(async () => {
    open = route = { epoch: 1, container: 'a', address: '127.0.0.1', port: await listening(jupyter) };
    url = `ws://127.0.0.1:${await listening(proxy.server)}/kernel`;
  });
  after(() => {
    for (const socket of sockets.clients) socket.terminate();
    for (const server of [jupyter, proxy.server]) {
      server.close();
      server.closeAllConnections();
    }
  });
  const end = (): void => void (route = { epoch: 2, container: null });

  test('data that a client sends on an open WebSocket does not reach Jupyter', async () => {
    route = open;
    const socket = new WebSocket(url);
    await within('it opens', once(socket, 'open'));
    socket.send('in time');
    end();
    const closed = once(socket, 'close');
    socket.send('late');
    await within('it is closed', closed);
    assert.ok(!received.includes('late'));
  });

  test('a WebSocket that Jupyter accepts after the closure is not opened', async () => {
    route = open;
    onAccept = end;
    const socket = new WebSocket(url);
    const outcome = await within('it is refused', Promise.race([once(socket, 'open').then(() => 'opened'), once(socket, 'error')]));
    assert.notEqual(outcome, 'opened');
  });
});
