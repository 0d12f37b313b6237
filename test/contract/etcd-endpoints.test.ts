/** The etcd client with a member that stops responding but closes no connection. Its own timeouts are too long to play a part. */
import assert from 'node:assert/strict';
import { createServer, request } from 'node:http';
import { after, before, describe, test, type TestContext } from 'node:test';
import { connect } from '../../src/adapters/store/connection.ts';
import { createDaemonLock } from '../../src/adapters/store/daemon-lock.ts';
import { createEtcdJsonClient } from '../../src/adapters/clients/etcd-json.ts';
import { until, within } from '../support/deadline.ts';
import { noEtcd, listening } from './servers.ts';
import { stopEtcdProcess, eventually, spawnEtcd, type EtcdProcess } from './ports/real-etcd.ts';
import { runLease } from '../support/daemon-lease.ts';

const address = '127.60.9.11';
const direct = `http://${address}:2379`;
const neverMs = 600_000;

async function startMember(t: TestContext) {
  const member = { url: '', isOff: false, delaysMs: new Map<string, number>(), paths: [] as string[] };
  const server = createServer((incoming, outgoing) => {
    const { url: path = '', method } = incoming;
    member.paths.push(path);
    if (member.isOff) return;
    const forwarded = request(`${direct}${path}`, { method }, (response) => {
      setTimeout(() => response.pipe(outgoing), member.delaysMs.get(path) ?? 0);
      response.on('error', () => undefined);
    });
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
  });
  t.after(() => server.close().closeAllConnections());
  member.url = `http://127.0.0.1:${await listening(server)}`;
  return member;
}

describe('an etcd client with several endpoints', { skip: noEtcd }, () => {
  let etcd: EtcdProcess;
  before(async () => {
    etcd = spawnEtcd('m', address, ['--initial-cluster', `m=http://${address}:2380`]);
    await eventually(() => createEtcdJsonClient([direct], 1_000).put('/key', 'value'));
  });
  after(() => stopEtcdProcess(etcd));

  test('moves its requests away from unresponsive members, and ends its watches there', async (t) => {
    const [first, second] = [await startMember(t), await startMember(t)];
    const client = createEtcdJsonClient([first.url, second.url, direct], neverMs, neverMs);
    let isWatching = false;
    const ended = new Promise((resolve) => void client.watch('/key', '1', () => (isWatching = true), resolve));
    await until('the watch runs', () => isWatching);
    first.isOff = second.isOff = true;
    assert.equal((await within('the read', client.get('/key'), 10_000))?.value, 'value');
    await within('the end of the watch', ended, 10_000);
    await client.get('/key');
    assert.equal([...first.paths, ...second.paths].filter((path) => path === '/v3/kv/range').length, 1);
  });

  test('does not repeat a write that is only slow', async (t) => {
    const [slow, other] = [await startMember(t), await startMember(t)];
    slow.delaysMs.set('/v3/kv/put', 1_000);
    await createEtcdJsonClient([slow.url, other.url], neverMs).put('/slow', 'value');
    assert.deepEqual([...new Set(other.paths)], ['/version']);
  });

  test('renews the daemon lock although every response is slow', async (t) => {
    const slow = await startMember(t);
    slow.delaysMs.set('/v3/lease/keepalive', 1_100);
    const { promise, resolve } = Promise.withResolvers<string>();
    const lock = createDaemonLock(connect({ endpoints: [slow.url], clusterName: 'slow', keyFile: '' }), async () => resolve('renewed'));
    t.after(runLease(lock, { onDeposed: resolve }).stop);
    const outcome = await promise;
    await lock.release();
    assert.equal(outcome, 'renewed');
  });
});
