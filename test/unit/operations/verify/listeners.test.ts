// @tags linux
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { Canary, listeningPorts } from '../../../../src/operations/verify/listeners.ts';

test('each port that is reachable at the address is listed once', () => {
  const shown = [
    'LISTEN 0 128 0.0.0.0:24007 0.0.0.0:*',
    'LISTEN 0 511 10.50.0.11:5051 0.0.0.0:*',
    'LISTEN 0 511 10.99.0.1:7 0.0.0.0:*',
    'LISTEN 0 511 127.0.0.53%lo:53 0.0.0.0:*',
    'LISTEN 0 4096 *:22 *:*',
    'LISTEN 0 4096 [::]:24007 [::]:*',
    'LISTEN 0 4096 [::ffff:10.50.0.11]:9099 *:*',
    'LISTEN 0 4096 [::1]:631 [::]:*',
    '',
  ].join('\n');
  assert.deepEqual(listeningPorts(shown, '10.50.0.11'), [24_007, 5051, 22, 9099]);
});

test("other programs' ports are not listed, even on the cluster's address", () => {
  const shown = [
    'LISTEN 0 128 0.0.0.0:22 0.0.0.0:* users:(("sshd",pid=700,fd=3))',
    'LISTEN 0 128 10.50.0.1:53 0.0.0.0:* users:(("named",pid=7,fd=3))',
    'LISTEN 0 128 0.0.0.0:2049 0.0.0.0:*',
    'LISTEN 0 128 10.50.0.1:2379 0.0.0.0:* users:(("etcd",pid=70,fd=8))',
    'LISTEN 0 128 0.0.0.0:8888 0.0.0.0:* users:(("node",pid=71,fd=20))',
  ].join('\n');
  assert.deepEqual(listeningPorts(shown, '10.50.0.1', [70, 71]), [2379, 8888]);
  assert.deepEqual(listeningPorts(shown, '10.50.0.1', []), []);
});

test('the canary accepts connections on one port until it is closed', async () => {
  const canary = new Canary('127.0.0.1');
  const [{ address, port }, again] = await Promise.all([canary.open(), canary.open()]);
  assert.equal(again.port, port);
  await once(connect(port, address).resume(), 'close');
  canary.close();
  await assert.rejects(once(connect(port, address), 'connect'), { code: 'ECONNREFUSED' });
});
