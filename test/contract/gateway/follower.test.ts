/** Tests the gateway's route follower against a fake etcd that produces rare failures. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { BlockList, createServer, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { RouteFollower } from '../../../src/gateway/route-follower.ts';
import type { JupyterRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import { listening } from '../servers.ts';
import { until } from '../../support/deadline.ts';
import { FakeEtcd } from './fake-etcd.ts';
import { publicKey, signedFor } from './signer.ts';

const routeSigningKey = '/regent/c/exposure';
const loopback = new BlockList();
loopback.addSubnet('127.0.0.0', 8);
const reportKey = '/regent/c/gateway/g';
/** The port of a fake Jupyter that gives no proof of its serving lease. */
const jupyterPort = await listening(createServer((socket) => socket.destroy()).unref());
const open = (epoch: number): JupyterRoute => ({ epoch, container: `c${epoch}`, address: '127.0.0.1', port: jupyterPort });

describe("the gateway's route follower", () => {
  let etcd: FakeEtcd;
  let follower: RouteFollower;
  /** Each applied route, with the report stored in etcd and the number of etcd requests at that moment. */
  let acted: { readonly route: JupyterRoute; readonly report: string | null; readonly asked: number }[];
  let logged: string[];
  const start = (endpoints: readonly string[] = [etcd.url]): void => {
    follower = new RouteFollower({
      endpoints,
      clusterName: 'c',
      signer: publicKey,
      pool: loopback,
      id: 'g',
      leaseTtlSeconds: 3,
      act: (route) => acted.push({ route, report: etcd.values.get(reportKey)?.value ?? null, asked: etcd.asked.length }),
      log: (event) => logged.push(event),
    });
    follower.start();
  };
  const isOpen = (epoch: number) => (): boolean => follower.route.container !== null && follower.route.epoch === epoch;

  beforeEach(async () => {
    [acted, logged] = [[], []];
    etcd = await FakeEtcd.start();
    etcd.put(routeSigningKey, signedFor('c', open(1)));
  });
  afterEach(async () => {
    await follower.stop();
    etcd.close();
  });

  const refusingPuts = (count: number) => {
    let left = count;
    etcd.intercept = (path, outgoing) => {
      if (path !== '/v3/kv/put' || left === 0) return false;
      left -= 1;
      outgoing.writeHead(429).end('{"code":8,"message":"etcdserver: too many requests"}');
      return true;
    };
  };
  const neverUnreported = (): void => {
    for (const { route, report } of acted)
      if (route.container !== null) assert.notEqual(report, null, `epoch ${route.epoch} was opened while etcd had no report`);
  };

  test('opens only after etcd has stored its report, however often that is rejected', async () => {
    refusingPuts(3);
    start();
    await until('it is open', isOpen(1));
    neverUnreported();
  });

  test('reopens after losing its lease only when its report is stored again', async () => {
    start();
    await until('it is open', isOpen(1));
    etcd.endLeases();
    refusingPuts(2);
    await until('the route closes', () => follower.route.container === null);
    await until('it is open again', isOpen(1));
    neverUnreported();
  });

  test('is closed immediately when its process resumes after a freeze longer than the lease', async () => {
    start();
    await until('it is open', isOpen(1));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_000);
    assert.equal(follower.route.container, null);
  });

  const invalidRoutes: Readonly<Record<string, () => string>> = {
    'that has no signature': () => JSON.stringify(open(2)),
    'that was signed for another cluster': () => signedFor('d', open(2)),
    'that was changed after it was signed': () => signedFor('c', open(2)).replace('127.0.0.1', '127.0.0.2'),
    'to an address outside the pool': () => signedFor('c', { ...open(2), address: '10.0.0.1' }),
  };
  for (const [what, value] of Object.entries(invalidRoutes))
    test(`a route ${what} is rejected and logged, and the current one stays open`, async () => {
      start();
      await until('it is open', isOpen(1));
      etcd.put(routeSigningKey, value());
      await until('the refusal is logged', () => logged.some((event) => event.startsWith('refused: the route is not signed')));
      assert.ok(isOpen(1)());
      etcd.put(routeSigningKey, signedFor('c', open(2)));
      await until("the daemon's next route is open", isOpen(2));
    });

  test('requires an etcd leader for every watch', async () => {
    start();
    await until('it watches', () => etcd.asked.some(({ path }) => path === '/v3/watch'));
    assert.ok(etcd.asked.filter(({ path }) => path === '/v3/watch').every(({ hasLeader }) => hasLeader));
  });

  test('sees a closure even if its watch has stalled', async () => {
    start();
    await until('it is open', isOpen(1));
    etcd.isMute = true;
    etcd.put(routeSigningKey, signedFor('c', { epoch: 2, container: null }));
    await until('it has closed', () => etcd.values.get(reportKey)?.value.includes('"epoch":2,"state":"closed"'), 2_000);
    assert.equal(follower.route.container, null);
  });

  test('closes if it can renew its lease but cannot read the route', async () => {
    start();
    await until('it is open', isOpen(1));
    etcd.intercept = (path, outgoing) => {
      if (path !== '/v3/kv/txn') return false;
      outgoing.writeHead(500).end('{}');
      return true;
    };
    await until('the route closes', () => follower.route.container === null, 4_000);
    etcd.intercept = () => false;
    await until('it is open again', isOpen(1));
    const [closed, opened] = acted.slice(-2);
    const between = etcd.asked.slice(closed?.asked, opened?.asked).map(({ path }) => path);
    assert.ok(between.includes('/v3/lease/keepalive'), `a renewal is requested before it reopens: ${between.join(', ')}`);
    assert.ok(logged.includes('closing: the lease may have expired'));
  });

  test('restores a report that another program deleted before it reopens', async () => {
    start();
    await until('it is open', isOpen(1));
    await until('its report is stored', () => etcd.values.get(reportKey)?.value.includes('open'));
    etcd.values.delete(reportKey);
    await until('it reports again', () => etcd.values.has(reportKey), 2_000);
    await until('it is open again', isOpen(1));
    assert.deepEqual(
      acted.map(({ route }) => route.container),
      ['c1', null, 'c1'],
    );
    neverUnreported();
  });

  test('skips an etcd member that accepts connections but never responds, and restarts a hung watch', async () => {
    const held: Socket[] = [];
    const silent = createServer((socket) => void held.push(socket.on('error', () => undefined)));
    const port = await listening(silent);
    let isSilent = false;
    etcd.intercept = (path, outgoing) => {
      if (path !== '/v3/watch' || isSilent) return false;
      isSilent = true;
      // The first watch request hangs too.
      outgoing.on('error', () => undefined);
      return true;
    };
    start([`http://127.0.0.1:${port}`, etcd.url]);
    await until('it is open', isOpen(1));
    etcd.put(routeSigningKey, signedFor('c', open(2)));
    await until('the new epoch is open', isOpen(2), 4_000);
    await until('the watch is restarted', () => etcd.asked.filter(({ path }) => path === '/v3/watch').length >= 2, 4_000);
    for (const socket of held) socket.destroy();
    silent.close();
    await once(silent, 'close');
  });

  test('does not treat an etcd error during a renewal as an expired lease', async () => {
    start();
    await until('it is open', isOpen(1));
    let refused = 0;
    etcd.intercept = (path, outgoing) => {
      if (path !== '/v3/lease/keepalive' || refused > 0) return false;
      refused += 1;
      outgoing.end('{"error":{"code":14,"message":"etcdserver: no leader"}}');
      return true;
    };
    await until('a renewal was refused', () => refused > 0);
    await until('the renewal is retried', () => etcd.asked.filter(({ path }) => path === '/v3/lease/keepalive').length >= 2);
    assert.ok(!logged.includes('the lease expired'));
    assert.equal(acted.length, 1);
  });
});
