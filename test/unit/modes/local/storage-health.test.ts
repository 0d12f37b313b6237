import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { countOnlineBricks } from '../../../../src/storage/bricks.ts';
import { accepts } from '../../../../src/util/accepts.ts';
import { redundancyWarnings } from '../../../../src/modes/local/share/gluster/gluster.ts';

test('a dead brick is not counted in any position, although an online self-heal daemon follows the last', () => {
  const node = (path: string, isOnline: boolean): string => `<node>\n<path>${path}</path>\n<status>${Number(isOnline)}</status>\n</node>\n`;
  const status = (dead: number): string =>
    [0, 1, 2].map((k) => node(`/brick${k}`, k !== dead)).join('') + node('localhost', true).repeat(3);
  assert.deepEqual(
    [-1, 0, 1, 2].map((dead) => countOnlineBricks(status(dead))),
    [3, 2, 2, 2],
  );
});

test('fewer than three agents get a warning that names the risk', () => {
  assert.match(redundancyWarnings(1).join(), /no redundancy/);
  assert.match(redundancyWarnings(2).join(), /no quorum.*--agents 3/);
  assert.deepEqual([3, 5].flatMap(redundancyWarnings), []);
});

test('a listening port is found although the probing process stalls past the timeout', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  await new Promise(setImmediate);
  const probe = accepts('127.0.0.1', (server.address() as AddressInfo).port);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100);
  assert.equal(await probe, true);
});
