/** Finding and following the leading master, with a fake ZooKeeper and, if it is installed, a real one. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import {
  calls,
  createMesosClient,
  keepSubscribed,
  RegentError,
  type KeptNews,
  type SubscriptionNews,
} from '../../src/adapters/mesos/index.ts';
import { followLeader } from '../../src/adapters/zookeeper/follow-leader.ts';
import { leadingNode, masterUrl } from '../../src/protocols/mesos/leading-master.ts';
import { until } from '../support/deadline.ts';
import { FakeMaster } from './mesos-client/fake-master.ts';
import { FakeZooKeeper, framed, int, reply } from './mesos-client/fake-zookeeper.ts';
import { EventLog } from './mesos-client/event-log.ts';
import { RealZooKeeper, realZooKeeperIsMissing } from './mesos-client/real-zookeeper.ts';

const framework = { user: 'root', name: 'client', roles: ['*'] };
interface Znodes {
  readonly path: string;
  readonly children: readonly string[];
  readonly data: Readonly<Record<string, string>>;
}
const znodes = (name: string): Znodes =>
  JSON.parse(readFileSync(join(import.meta.dirname, `recordings/mesos/masters/zookeeper-${name}.json`), 'utf8')) as Znodes;

const info = (url: string): string =>
  JSON.stringify({
    address: { hostname: '127.0.0.1', ip: '127.0.0.1', port: Number(new URL(url).port) },
    id: 'm',
    ip: 16_777_343,
    port: Number(new URL(url).port),
    pid: 'master@127.0.0.1',
    version: '1.12.0',
  });

async function started<T extends { start(): Promise<T>; stop(): Promise<void> }>(t: TestContext, server: T): Promise<T> {
  await server.start();
  t.after(() => server.stop());
  return server;
}

test('the recorded nodes name the leader that the recorded redirect points to', () => {
  const [before, after] = [znodes('before'), znodes('after')];
  const leader = ({ children, data }: Znodes): string | null => masterUrl(data[leadingNode(children) ?? ''] ?? '', 'http');
  const { headers } = JSON.parse(
    readFileSync(join(import.meta.dirname, 'recordings/mesos/masters/01-follower-subscribe/response.headers.json'), 'utf8'),
  ) as { headers: { location: string } };
  assert.equal(leader(before), `http:${headers.location.replace('/master/api/v1/scheduler', '')}`);
  assert.equal(leader(after), 'http://127.0.0.1:5052');
});

test('the numerically lowest sequence number leads, and other nodes are ignored', () => {
  assert.equal(
    leadingNode(['log_replicas', 'json.info_0000000010', 'json.info_0000000009', 'info_0000000001', 'json.info_x']),
    'json.info_0000000009',
  );
  assert.equal(leadingNode(['json.info_9999999999', 'json.info_10000000000']), 'json.info_9999999999');
  assert.equal(leadingNode(['log_replicas']), null);
});

test("a master's URL uses its address, its hostname for TLS, or the legacy fields", () => {
  assert.equal(masterUrl('{"address":{"hostname":"h","ip":"10.0.0.1","port":5050}}', 'http'), 'http://10.0.0.1:5050');
  assert.equal(masterUrl('{"address":{"hostname":"h","ip":"10.0.0.1","port":5050}}', 'https'), 'https://h:5050');
  assert.equal(masterUrl('{"ip":16777343,"port":5050}', 'http'), 'http://127.0.0.1:5050');
  assert.equal(masterUrl('{"address":{"ip":"::1","port":5050}}', 'http'), 'http://[::1]:5050');
  for (const broken of [
    '',
    '{',
    'null',
    '[]',
    '{}',
    '{"address":{"ip":"10.0.0.1"}}',
    '{"address":{"ip":"10.0.0.1","port":"5050"}}',
    '{"address":{"ip":7,"port":5050}}',
    '{"address":null,"port":1}',
    '{"address":{"ip":"a b","port":5050}}',
    '{"address":{"ip":"h","port":70000}}',
  ]) {
    assert.equal(masterUrl(broken, 'http'), null, broken);
  }
});

test('the client subscribes to the leader in ZooKeeper, and follows a change of leader', async (t) => {
  const [first, second] = [await started(t, new FakeMaster()), await started(t, new FakeMaster())];
  const zookeeper = await started(
    t,
    new FakeZooKeeper('/mesos', { 'json.info_0000000003': info(second.url), 'json.info_0000000002': info(first.url), log_replicas: '' }),
  );
  const client = createMesosClient({ masters: `zk://${zookeeper.address}/mesos`, framework });
  const controller = new AbortController();
  t.after(() => client.close());
  t.after(() => controller.abort());
  const log = new EventLog<KeptNews>();
  void keepSubscribed(client, { frameworkId: null, signal: controller.signal, firstMs: 1 }, log.listener);
  await first.waitForCalls('SUBSCRIBE');
  first.subscribed('F-1');
  await log.waitFor('event');
  // A change of the standbys does not affect the subscription.
  zookeeper.change({ 'json.info_0000000002': info(first.url), 'json.info_0000000004': info(second.url), log_replicas: '' });
  await client.call(calls.revive());
  assert.deepEqual(
    log.entries.filter((news) => news.type === 'mastersKnown').map(({ urls }) => urls),
    [[first.url, second.url]],
  );
  zookeeper.change({ 'json.info_0000000004': info(second.url), log_replicas: '' });
  const { error } = await log.waitFor('ended');
  assert.equal(error.code, 'REGENT_MESOS_LEADER_CHANGED');
  await second.waitForCalls('SUBSCRIBE');
  second.subscribed('F-1');
  await log.waitFor(
    'event',
    ({ event }) => event.type === 'SUBSCRIBED' && log.entries.filter((news) => news.type === 'event').length === 2,
  );
  await client.call(calls.revive());
  assert.deepEqual(
    second.calls('SUBSCRIBE').map(({ framework_id }) => framework_id?.value),
    ['F-1'],
  );
  assert.deepEqual([first.calls('REVIVE').length, second.calls('REVIVE').length], [1, 1]);
});

test('every change of the masters is reported, leader first', async (t) => {
  const [first, second, third] = ['http://127.0.0.1:1', 'http://127.0.0.1:2', 'http://127.0.0.1:3'];
  const zookeeper = await started(
    t,
    new FakeZooKeeper('/mesos', { 'json.info_0000000007': info(second), 'json.info_0000000003': info(first), log_replicas: '' }),
  );
  const controller = new AbortController();
  t.after(() => controller.abort());
  const log = new EventLog<{ readonly type: 'masters'; readonly urls: readonly (string | null)[] }>();
  followLeader(
    {
      servers: [zookeeper.address],
      path: '/mesos',
      signal: controller.signal,
      onMasters: (nodes) => log.listener({ type: 'masters', urls: nodes.map((node) => masterUrl(node, 'http')) }),
    },
    () => undefined,
  ).catch(() => undefined);
  const next = async (count: number): Promise<unknown> => (await log.waitFor('masters', () => log.entries.length === count)).urls;
  assert.deepEqual(await next(1), [first, second]);
  zookeeper.change({ 'json.info_0000000007': info(second), 'json.info_0000000008': info(third) });
  assert.deepEqual(await next(2), [second, third]);
  zookeeper.change({});
  assert.deepEqual(await next(3), []);
});

test('the client waits for the election path and for a leader', async (t) => {
  const fake = await started(t, new FakeMaster());
  const zookeeper = await started(t, new FakeZooKeeper('/mesos', null));
  const controller = new AbortController();
  const found = new Promise<string>((resolve, reject) => {
    const seen: (string | null)[] = [];
    followLeader({ servers: [zookeeper.address], path: '/mesos', signal: controller.signal }, (data) => {
      seen.push(data);
      if (seen.length === 1) zookeeper.change({});
      if (seen.length === 2) zookeeper.change({ 'json.info_0000000001': info(fake.url) });
      if (data !== null) resolve(JSON.stringify(seen));
    }).catch(reject);
  });
  assert.equal(await found, JSON.stringify([null, null, info(fake.url)]));
  controller.abort();
});

test('losing ZooKeeper does not end a subscription', async (t) => {
  const fake = await started(t, new FakeMaster());
  const zookeeper = await started(t, new FakeZooKeeper('/mesos', { 'json.info_0000000001': info(fake.url) }));
  const client = createMesosClient({ masters: `zk://${zookeeper.address}/mesos`, framework });
  t.after(() => client.close());
  const log = new EventLog<SubscriptionNews>();
  client.subscribe({ frameworkId: null }, log.listener);
  await fake.waitForCalls('SUBSCRIBE');
  fake.subscribed();
  await log.waitFor('event');
  await zookeeper.stop();
  await client.call(calls.revive());
  assert.deepEqual(
    log.entries.filter(({ type }) => type === 'ended'),
    [],
  );
});

for (const [what, create, code, message] of [
  ['without a leader', () => new FakeZooKeeper('/mesos', {}), 'REGENT_MESOS_UNREACHABLE', /no leading master in \/mesos/],
  [
    'with an invalid MasterInfo',
    () => new FakeZooKeeper('/mesos', { 'json.info_0000000001': 'x' }),
    'REGENT_MESOS_BROKEN',
    /invalid master record/,
  ],
  [
    'that denies access',
    () => Object.assign(new FakeZooKeeper('/mesos', {}), { credentials: 'u:p' }),
    'REGENT_ZOOKEEPER',
    /permission denied/,
  ],
] as const) {
  test(`a ZooKeeper ${what} ends the subscription with a specific error`, async (t) => {
    const zookeeper = await started(t, create());
    // Only the wait for a leader ends by timeout. In the other cases, a short timeout could fire first on a busy machine.
    const timeoutMs = code === 'REGENT_MESOS_UNREACHABLE' ? 200 : 20_000;
    const client = createMesosClient({ masters: `zk://${zookeeper.address}/mesos`, framework, timeoutMs });
    t.after(() => client.close());
    const log = new EventLog<SubscriptionNews>();
    client.subscribe({ frameworkId: null }, log.listener);
    const { error } = await log.waitFor('ended');
    assert.equal(error.code, code);
    assert.match(error.message, message);
  });
}

test('credentials give access to a protected path', async (t) => {
  const zookeeper = await started(
    t,
    Object.assign(new FakeZooKeeper('/mesos', { 'json.info_0000000001': 'data' }), { credentials: 'u:p' }),
  );
  const controller = new AbortController();
  const data = await new Promise((resolve, reject) => {
    followLeader({ servers: [zookeeper.address], path: '/mesos', credentials: 'u:p', signal: controller.signal }, resolve).catch(reject);
  });
  controller.abort();
  assert.equal(data, 'data');
});

for (const [what, response] of [
  ['a frame that is too long', Buffer.from('7fffffff', 'hex')],
  ['a frame of negative length', int(-5)],
  ['no session', framed(int(0), int(0), Buffer.alloc(8))],
  ['half a handshake', framed(int(0))],
  ['a truncated response', Buffer.concat([framed(int(0), int(3_000), Buffer.alloc(24)), reply(1, 0, int(2), int(7))])],
  ['a list that is longer than its frame', Buffer.concat([framed(int(0), int(3_000), Buffer.alloc(24)), reply(1, 0, int(0x7fff_ffff))])],
  ['nothing', Buffer.alloc(0)],
] as const) {
  test(`a server that sends ${what} causes REGENT_ZOOKEEPER`, async (t) => {
    const zookeeper = await started(t, new FakeZooKeeper('/mesos', {}));
    zookeeper.intercept = (_, socket) => {
      socket.write(response);
      return true;
    };
    const task = followLeader(
      { servers: [zookeeper.address], path: '/mesos', timeoutMs: 200, signal: new AbortController().signal },
      () => undefined,
    );
    await assert.rejects(task, (error) => error instanceof RegentError && error.code === 'REGENT_ZOOKEEPER');
  });
}

test('the next server is tried within the session timeout if one is unresponsive', async (t) => {
  const [unresponsive, alive] = [
    await started(t, new FakeZooKeeper('/mesos', {})),
    await started(t, new FakeZooKeeper('/mesos', { 'json.info_0000000001': 'data' })),
  ];
  unresponsive.intercept = () => true;
  const controller = new AbortController();
  const timeoutMs = 10_000;
  const startMs = performance.now();
  const data = await new Promise((resolve, reject) => {
    followLeader({ servers: [unresponsive.address, alive.address], path: '/mesos', timeoutMs, signal: controller.signal }, resolve).catch(
      reject,
    );
  });
  controller.abort();
  assert.equal(data, 'data');
  assert.ok(performance.now() - startMs < timeoutMs, 'the client waited for the whole session timeout');
});

test('the next server is tried if one is unreachable', async (t) => {
  const [stopped, alive] = [
    await started(t, new FakeZooKeeper('/mesos', {})),
    await started(t, new FakeZooKeeper('/mesos', { 'json.info_0000000001': 'data' })),
  ];
  await stopped.stop();
  const controller = new AbortController();
  const data = await new Promise((resolve, reject) => {
    followLeader({ servers: [stopped.address, alive.address], path: '/mesos', signal: controller.signal }, resolve).catch(reject);
  });
  controller.abort();
  assert.equal(data, 'data');
});

test('with a real ZooKeeper, the client pings and follows a change of leader', { skip: realZooKeeperIsMissing }, async (t) => {
  const server = await RealZooKeeper.start();
  t.after(() => server.stop());
  const { data } = znodes('before');
  const [first, second] = Object.keys(data).toSorted() as [string, string];
  server.shell('create', '/mesos');

  const seen: (string | null)[] = [];
  const controller = new AbortController();
  t.after(() => controller.abort());
  const following = followLeader({ servers: [server.address], path: '/mesos', signal: controller.signal }, (node) => {
    seen.push(node === null ? null : masterUrl(node, 'http'));
  });
  const reported = (count: number): Promise<boolean> => until(`${count} reports`, () => seen.length >= count);
  await reported(1);
  server.shell('create', `/mesos/${first}`, data[first] ?? '');
  await reported(2);
  server.shell('create', `/mesos/${second}`, data[second] ?? '');
  await reported(3);
  await until('the server answers a ping', () => server.hasAnsweredPing(), 20_000, 100);
  server.shell('delete', `/mesos/${first}`);
  await reported(4);
  assert.deepEqual(seen, [null, 'http://127.0.0.1:5050', 'http://127.0.0.1:5050', 'http://127.0.0.1:5052']);
  controller.abort();
  await following;
});

test('the client learns of the next master from another ZooKeeper server, while the stream of the old master stays open', async (t) => {
  const master = await started(t, new FakeMaster());
  const lost = await started(t, new FakeZooKeeper('/mesos', { 'json.info_0000000001': info(master.url) }));
  const remaining = await started(
    t,
    new FakeZooKeeper('/mesos', { 'json.info_0000000002': info((await started(t, new FakeMaster())).url) }),
  );
  const client = createMesosClient({ masters: `zk://${lost.address},${remaining.address}/mesos`, framework });
  t.after(() => client.close());
  const log = new EventLog<SubscriptionNews>();
  client.subscribe({ frameworkId: null }, log.listener);
  await master.waitForCalls('SUBSCRIBE');
  master.subscribed('F-1');
  await log.waitFor('event');
  await lost.stop();
  assert.equal((await log.waitFor('ended')).error.code, 'REGENT_MESOS_LEADER_CHANGED');
});
