import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { test } from 'node:test';
import { hasEnded } from '../../../src/adapters/listener.ts';

const host = '127.0.0.1';
/** Far more than a connection on one machine takes. */
const withinMs = 20_000;

test('a program that is just ending counts as ended once its port is closed', async () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    // As the kernel does it: the program's connections and its port are closed one after the other.
    if (sockets.length === 2) server.close();
    setTimeout(() => socket.resetAndDestroy(), 20);
  }).listen(0, host);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  assert.equal(await hasEnded(host, port, withinMs), true);
  assert.equal(sockets.length, 2);
  assert.equal(await hasEnded(host, port, withinMs), true);
});

test('a program that takes connections goes on, and says nothing before the time is over', async () => {
  const server = createServer(() => undefined).listen(0, host);
  await once(server, 'listening');
  assert.equal(await hasEnded(host, (server.address() as AddressInfo).port, 100), false);
  server.close();
});

test('a program that exits before it accepts the connection counts as ended', async () => {
  const server = createServer().listen(0, host);
  await once(server, 'listening');
  const ended = hasEnded(host, (server.address() as AddressInfo).port, withinMs);
  process.nextTick(() => server.close());
  assert.equal(await ended, true);
});
