import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { requestLeaseProof } from '../../../src/gateway/lease-proof.ts';
import { listening } from '../../contract/servers.ts';
import { until, within } from '../../support/deadline.ts';

test('only a complete, short and successful response is a proof', async () => {
  const proof = { container: 'a', remainingMs: 1 };
  const body = JSON.stringify(proof);
  const response = (status: number, text: string, length = text.length): string =>
    `HTTP/1.1 ${status} X\r\nContent-Length: ${length}\r\n\r\n${text}`;
  for (const [sent, expected] of [
    [response(200, body), proof],
    [response(503, body), null],
    [response(200, body, body.length + 1), null],
    [response(200, body.padEnd(200_000)), null],
    ['HTTP/1.1 101 X\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n', null],
    ['', null],
  ] as const) {
    const server = createServer((socket) => void socket.on('error', () => undefined).once('data', () => socket.end(sent)));
    const route = { epoch: 1, container: 'a', address: '127.0.0.1', port: await listening(server) };
    assert.deepEqual(await within('the proof', requestLeaseProof(route)).finally(() => server.close()), expected, sent.slice(0, 60));
  }
});

test('the connection of an upgrade or an endless response is closed', async (t) => {
  // Without a timeout, only the request itself can close the connection.
  t.mock.method(AbortSignal, 'timeout', () => t.signal);
  for (const sent of ['HTTP/1.1 101 X\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n', `HTTP/1.1 200 X\r\n\r\n${' '.repeat(2_000)}`]) {
    let isClosed = false;
    const server = createServer((socket) => {
      t.after(() => socket.destroy());
      socket.on('error', () => undefined).on('close', () => (isClosed = true));
      socket.once('data', () => socket.write(sent));
    });
    t.after(() => server.close());
    const route = { epoch: 1, container: 'a', address: '127.0.0.1', port: await listening(server) };
    assert.equal(await within('the proof', requestLeaseProof(route)), null);
    await until('the connection is closed', () => isClosed);
  }
});
