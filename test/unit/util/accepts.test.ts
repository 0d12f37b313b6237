import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { accepts } from '../../../src/util/accepts.ts';

test('a listening port is found although the probing process stalls past the timeout', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  await new Promise(setImmediate);
  const probe = accepts('127.0.0.1', (server.address() as AddressInfo).port);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100);
  assert.equal(await probe, true);
});
