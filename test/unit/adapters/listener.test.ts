import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { test } from 'node:test';
import { hasListenerExited } from '../../../src/adapters/listener.ts';

const host = '127.0.0.1';
/** Far longer than a loopback connection takes. */
const timeoutMs = 20_000;

test('an exiting process counts as exited once its port is closed', async () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    // Like the kernel, close the process's connections and its port one after the other.
    if (sockets.length === 2) server.close();
    setTimeout(() => socket.resetAndDestroy(), 20);
  }).listen(0, host);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  assert.equal(await hasListenerExited(host, port, timeoutMs), true);
  assert.equal(sockets.length, 2);
  assert.equal(await hasListenerExited(host, port, timeoutMs), true);
});

test('a process that accepts connections counts as alive after the timeout', async () => {
  const server = createServer(() => undefined).listen(0, host);
  await once(server, 'listening');
  assert.equal(await hasListenerExited(host, (server.address() as AddressInfo).port, 100), false);
  server.close();
});

test('a process that exits before it accepts the connection counts as exited', async () => {
  const server = createServer().listen(0, host);
  await once(server, 'listening');
  const ended = hasListenerExited(host, (server.address() as AddressInfo).port, timeoutMs);
  process.nextTick(() => server.close());
  assert.equal(await ended, true);
});

test('an exit is detected although the first connection is never closed', async () => {
  const server = createServer(() => server.close()).listen(0, host);
  await once(server, 'listening');
  assert.equal(await hasListenerExited(host, (server.address() as AddressInfo).port, timeoutMs), true);
});
