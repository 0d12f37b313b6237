/** The follower's watch, log and cleanup. follower.test.ts covers its lease. */
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { BlockList } from 'node:net';
import { test, type TestContext } from 'node:test';
import { RouteFollower } from '../../../src/gateway/route-follower.ts';
import { until } from '../../support/deadline.ts';
import { listening } from '../servers.ts';
import { FakeEtcd } from './fake-etcd.ts';
import { publicKey, signedFor } from './signer.ts';

const key = '/regent/c/exposure';
const timers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;

/** Follows an open route. `stall` advances its clock, as if the process had been frozen. */
async function following(t: TestContext) {
  let nowMs = 1_000_000;
  const realNow = performance.now.bind(performance);
  const timersBefore = timers();
  const etcd = await FakeEtcd.start();
  const jupyter = createServer((_, response) => response.end('{"container":"a","remainingMs":3000}'));
  const route = { epoch: 1, container: 'a', address: '127.0.0.1', port: await listening(jupyter) };
  etcd.put(key, signedFor('c', route));
  const pool = new BlockList();
  pool.addSubnet('127.0.0.0', 8);
  const logged: string[] = [];
  t.mock.method(performance, 'now', () => nowMs + realNow());
  const follower = new RouteFollower({
    endpoints: [etcd.url],
    clusterName: 'c',
    signer: publicKey,
    pool,
    id: 'g',
    leaseTtlSeconds: 3,
    act: () => undefined,
    log: (event) => void logged.push(event),
  });
  t.after(async () => {
    etcd.close();
    jupyter.close();
    await follower.stop();
  });
  follower.start();
  await until('it is open, and watches', () => follower.route.container !== null && etcd.watches === 1);
  return { etcd, route, follower, logged, timersBefore, stall: (ms: number): void => void (nowMs += ms) };
}

test('the watch delivers a new route without a read, and ignores other keys', async (t) => {
  const { etcd, follower, logged } = await following(t);
  etcd.intercept = (path) => path === '/v3/kv/txn';
  etcd.put(`${key}-other`, 'no route');
  etcd.put(key, signedFor('c', { epoch: 2, container: null }));
  await until('it has followed', () => follower.route.epoch === 2);
  assert.doesNotMatch(logged.join(), /refused/);
});

test('a watch that missed a route is replaced, and a stopped follower leaves no watch or timer', async (t) => {
  const { etcd, route, follower, timersBefore } = await following(t);
  etcd.isMute = true;
  etcd.put(key, signedFor('c', { ...route, epoch: 3 }));
  await until('a second watch', () => etcd.asked.filter(({ path }) => path === '/v3/watch').length >= 2);
  await until('the first watch is closed', () => etcd.watches === 1);
  await follower.stop();
  assert.equal(timers(), timersBefore);
  await until('the second watch is closed', () => etcd.watches === 0);
});

test('the start and the end of failsafe mode are logged', async (t) => {
  const { etcd, follower, logged, stall } = await following(t);
  const changes = (): readonly string[] => logged.filter((event) => event.startsWith('failsafe'));
  etcd.intercept = (_, response) => (response.writeHead(500).end('{}'), true);
  stall(3_000);
  await until('a proof reopens the route', () => follower.route.container !== null);
  assert.equal(changes()[0], 'failsafe mode started');
  etcd.intercept = () => false;
  await until('the lease covers the route again', () => !follower.isFailsafe && follower.route.container !== null);
  assert.equal(changes().at(-1), 'failsafe mode ended');
});
