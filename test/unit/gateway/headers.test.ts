import assert from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { respondOnSocket, refusalOf, headersToJupyter } from '../../../src/gateway/headers.ts';
import { holdTimers } from '../../contract/virtual-timers.ts';

test("only a trusted proxy's claims about the client reach Jupyter", () => {
  const claims = ['X-Forwarded-Port', '1', 'Forwarded', 'for=a', 'X-Real-IP', 'a', 'X-Scheme', 'https'];
  const incoming = { rawHeaders: ['Accept', '*', ...claims], headersDistinct: {}, socket: {} } as IncomingMessage;
  for (const isFromTrustedProxy of [false, true]) {
    const headers = headersToJupyter(incoming, { protocol: 'http', host: undefined, isFromTrustedProxy });
    assert.deepEqual(headers.slice(0, headers.indexOf('X-Forwarded-For')), [
      'Host',
      '127.0.0.1',
      'Accept',
      '*',
      ...(isFromTrustedProxy ? claims : []),
    ]);
    assert.ok(!headers.includes('X-Forwarded-Host'));
  }
});

test('a request that cannot be parsed is refused by its cause, and its connection is closed a second later', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  for (const [code, status] of Object.entries({ HPE_HEADER_OVERFLOW: 431, ERR_HTTP_REQUEST_TIMEOUT: 408, OTHER: 400 })) {
    const socket = new PassThrough();
    respondOnSocket(socket, ...refusalOf(code, false));
    assert.match(String(socket.read()), new RegExp(`^HTTP/1.1 ${status} \\w`));
    assert.equal(socket.destroyed, false);
    t.mock.timers.tick(1_000);
    assert.equal(socket.destroyed, true);
  }
});

test('a refused client that hangs up leaves no timer behind', (t) => {
  const timers = holdTimers(t, () => true);
  const socket = new PassThrough();
  respondOnSocket(socket, 400, '');
  assert.equal(timers.size, 1);
  socket.emit('close');
  assert.equal(timers.size, 0);
});

test('a port with TLS never claims to have none, and a slow handshake is a timeout', () => {
  assert.match(refusalOf('HPE_INVALID_METHOD', false)[1], /does not use TLS/);
  assert.doesNotMatch(refusalOf('HPE_INVALID_METHOD', true)[1], /TLS/);
  assert.equal(refusalOf('ERR_TLS_HANDSHAKE_TIMEOUT', true)[0], 408);
});
