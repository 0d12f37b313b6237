/** Embedded masters under ZooKeeper: the election, the standbys' responses, and failover as a client and an agent see it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { calls, createMesosClient, keepSubscribed, type KeptNews } from '../../src/adapters/mesos/index.ts';
import type { Offer } from '../../src/protocols/mesos/generated/messages.ts';
import { operations, xids } from '../../src/protocols/zookeeper/wire.ts';
import { Election } from '../../src/stand-ins/mesos/election.ts';
import { until } from '../support/deadline.ts';
import { FakeZooKeeper } from './mesos-client/fake-zookeeper.ts';
import { EventLog } from './mesos-client/event-log.ts';
import { RealZooKeeper, realZooKeeperIsMissing } from './mesos-client/real-zookeeper.ts';
import { Cluster, type ClusterOptions } from './mesos/cluster.ts';

const framework = {
  user: 'root',
  name: 'masters',
  roles: ['*'],
  failover_timeout: 300,
  checkpoint: true,
  capabilities: [{ type: 'MULTI_ROLE' as const }],
};

async function startCluster(t: TestContext, options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = await Cluster.start({ masters: 3, ...options });
  t.after(() => cluster.end());
  return cluster;
}

/** Launches a task, kills the leading master, and asserts that the next one reports the task as running. */
async function assertTaskSurvivesFailover(t: TestContext, cluster: Cluster, zookeeper: string): Promise<void> {
  const client = createMesosClient({ masters: `zk://${zookeeper}/mesos`, framework });
  const controller = new AbortController();
  t.after(() => client.close());
  t.after(() => controller.abort());
  const log = new EventLog<KeptNews>();
  void keepSubscribed(client, { frameworkId: null, signal: controller.signal, firstMs: 20, maxMs: 100 }, log.listener);
  const offersOf = (news: Extract<KeptNews, { type: 'event' }>): readonly Offer[] => news.event.offers?.offers ?? [];
  const [offer] = offersOf(await log.waitFor('event', (news) => offersOf(news).length > 0));
  assert.ok(offer !== undefined);
  const resources = [
    { name: 'cpus', type: 'SCALAR' as const, scalar: { value: 0.1 } },
    { name: 'mem', type: 'SCALAR' as const, scalar: { value: 32 } },
  ];
  await client.call(
    calls.accept(
      [offer.id.value],
      [
        calls.launch([
          { name: 't', task_id: { value: 'survivor' }, agent_id: offer.agent_id, resources, command: { value: 'sleep 1000' } },
        ]),
      ],
      600,
    ),
  );
  await log.waitFor('event', ({ event }) => event.update?.status.state === 'TASK_RUNNING');
  const formerLeader = cluster.url;
  const entryCount = log.entries.length;

  await cluster.killMaster();
  const isAfterFailover = (news: KeptNews): boolean => log.entries.indexOf(news) >= entryCount;
  const { event } = await log.waitFor('event', (news) => isAfterFailover(news) && news.event.type === 'SUBSCRIBED');
  assert.equal(`http://${event.subscribed?.master_info?.address?.ip}:${event.subscribed?.master_info?.address?.port}`, cluster.url);
  assert.notEqual(cluster.url, formerLeader);
  // The new master does not answer a reconciliation until the known agent has registered again. An offer shows that it has.
  await log.waitFor('event', (news) => isAfterFailover(news) && offersOf(news).length > 0);
  await client.call(calls.reconcile([{ taskId: 'survivor', agentId: offer.agent_id.value }]));
  const { event: reconciled } = await log.waitFor('event', (news) => isAfterFailover(news) && news.event.update !== undefined);
  assert.equal(reconciled.update?.status.state, 'TASK_RUNNING');
  await client.call(calls.teardown());
}

interface Znodes {
  readonly children: readonly string[];
  readonly data: Readonly<Record<string, string>>;
}

test('a framework and its task survive a master failover, and the nodes before and after match the recording', async (t) => {
  const cluster = await startCluster(t);
  const recorded = (name: string): Znodes =>
    JSON.parse(readFileSync(join(import.meta.dirname, `recordings/mesos/masters/zookeeper-${name}.json`), 'utf8')) as Znodes;
  const ports = new Map<unknown, unknown>();
  const compare = ({ children, data }: Znodes): void => {
    const nodes = [...(cluster.zookeeper.nodes?.entries() ?? [])].toSorted(([a], [b]) => (a < b ? -1 : 1));
    assert.deepEqual(
      nodes.map(([name]) => name),
      children,
    );
    for (const [name, text] of Object.entries(data)) {
      const [expected, actual] = [JSON.parse(text), JSON.parse(nodes.find(([node]) => node === name)?.[1] ?? '')] as [
        Record<string, unknown>,
        Record<string, unknown>,
      ];
      const port = ports.get(expected['port']) ?? actual['port'];
      ports.set(expected['port'], port);
      assert.deepEqual(JSON.parse(JSON.stringify(actual).replaceAll(String(port), String(expected['port']))), {
        ...expected,
        id: actual['id'],
      });
    }
  };
  compare(recorded('before'));
  await assertTaskSurvivesFailover(t, cluster, cluster.zookeeper.address);
  compare(recorded('after'));
});

describe('two masters', () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start({ masters: 2 });
  });
  after(() => cluster.end());

  test('a standby redirects to the leader, and serves its own health, version, flags and metrics', async () => {
    const get = (path: string): Promise<Response> => fetch(`${cluster.standbyUrl}${path}`, { redirect: 'manual' });
    const leader = cluster.url.replace('http:', '');
    for (const [path, location] of [
      ['/redirect', ''],
      ['/master/redirect', ''],
      ['/state', '/master/state'],
      ['/master/tasks.json?limit=1', '/master/tasks.json?limit=1'],
      ['/slaves', '/master/slaves'],
    ] as const) {
      const { status, headers } = await get(path);
      assert.deepEqual([status, headers.get('location')], [307, `${leader}${location}`], path);
    }
    for (const path of ['/health', '/version', '/flags']) assert.equal((await get(path)).status, 200, path);
    assert.equal(((await (await get('/metrics/snapshot')).json()) as Record<string, unknown>)['master/elected'], 0);
    assert.equal((await get('/embedded/agent/register')).status, 503);
  });

  test('masters keep their sessions and nodes when their ZooKeeper connections break', async () => {
    const nodesBefore = [...(cluster.zookeeper.nodes?.keys() ?? [])];
    const sessions = cluster.zookeeper.connectedSessions;
    await cluster.zookeeper.disconnectAll();
    await until('all clients have reconnected', () => cluster.zookeeper.connectedSessions.length === sessions.length);
    assert.deepEqual(cluster.zookeeper.connectedSessions, sessions);
    assert.deepEqual([...(cluster.zookeeper.nodes?.keys() ?? [])], nodesBefore);
    assert.equal((await fetch(`${cluster.url}/state`, { redirect: 'manual' })).status, 200);
  });

  test('an unconfirmed write is repeated', async (t) => {
    const { zookeeper, masterPid } = cluster;
    let writes = 0;
    let repeatedOn: Socket | undefined;
    let hasPingedSince = false;
    // The first write is dropped. The second is applied, but its response is lost.
    zookeeper.intercept = (frame, socket) => {
      hasPingedSince ||= socket === repeatedOn && frame.readInt32BE(0) === xids.ping;
      if (frame.readInt32BE(4) !== operations.setData) return false;
      writes += 1;
      if (writes > 2) {
        repeatedOn = socket;
        return false;
      }
      if (writes === 1) {
        socket.destroy();
        return true;
      }
      socket.cork();
      setImmediate(() => socket.destroy());
      return false;
    };
    t.after(() => (zookeeper.intercept = null));
    const other = await cluster.startAgentOf(`zk://${zookeeper.address}/mesos`);
    t.after(() => other.kill('SIGKILL'));
    const agents = (): number => (JSON.parse(zookeeper.nodes?.get('log_replicas') ?? '[]') as string[]).length;
    // A leader whose repeated write failed would close its session instead of pinging.
    await until('the leader has repeated the write and pinged', () => agents() === 2 && hasPingedSince, 40_000);
    assert.equal(cluster.masterPid, masterPid);
    assert.equal((await fetch(`${cluster.url}/state`, { redirect: 'manual' })).status, 200);
  });

  // This test comes last, because it leaves only one master.
  test('a leader exits if its node is deleted, and the next master leads', async () => {
    const nodes = new Map(cluster.zookeeper.nodes ?? []);
    nodes.delete('json.info_0000000002');
    const ended = cluster.masterExit();
    cluster.zookeeper.change(Object.fromEntries(nodes));
    assert.equal(await ended, 1);
    // The new leader serves only after it has read its predecessor's state.
    await until('the next master leads', async () => (await fetch(`${cluster.url}/state`, { redirect: 'manual' })).status === 200);
  });
});

test('a standby responds with 503 if there is no leader', async (t) => {
  const cluster = await startCluster(t, { masters: 2 });
  const { standbyUrl } = cluster;
  const state = (): Promise<Response> => fetch(`${standbyUrl}/state`, { redirect: 'manual' });
  // The lowest node now holds no MasterInfo, so the standby knows no leader.
  cluster.zookeeper.change(
    Object.fromEntries(
      [...(cluster.zookeeper.nodes ?? [])].map(([name, data]) => [name, name === 'json.info_0000000002' ? 'no master' : data]),
    ),
  );
  await until('the standby knows no leader', async () => (await state()).status === 503);
  const { status } = await state();
  assert.deepEqual([status, await (await state()).text()], [503, 'No leader elected']);
});

test('a restarted master does not redirect to itself while its old node remains', async (t) => {
  const cluster = await startCluster(t, { masters: 2 });
  const nodes = [...(cluster.zookeeper.nodes ?? [])];
  const own = JSON.parse(nodes.find(([name]) => name === 'json.info_0000000003')?.[1] ?? '') as object;
  cluster.zookeeper.change(Object.fromEntries([['json.info_0000000001', JSON.stringify({ ...own, id: 'former' })], ...nodes]));
  const state = (): Promise<Response> => fetch(`${cluster.standbyUrl}/state`, { redirect: 'manual' });
  const leader = cluster.url.replace('http:', '');
  await until('the standby notices the change', async () => (await state()).headers.get('location')?.startsWith(leader) !== true);
  assert.equal((await state()).status, 503);
});

test('a leader whose ZooKeeper connections hang exits when its session times out', async (t) => {
  const cluster = await startCluster(t, { masters: 2 });
  const { zookeeper } = cluster;
  const ended = cluster.masterExit();
  let lastRequestMs = performance.now();
  let isUnresponsive = false;
  zookeeper.intercept = (frame) => {
    // The server ignores everything from the next ping on, so no session is renewed after `lastRequestMs`.
    if (!isUnresponsive) lastRequestMs = performance.now();
    isUnresponsive ||= frame.readInt32BE(0) === xids.ping;
    return isUnresponsive;
  };
  assert.equal(await ended, 1);
  const elapsedMs = performance.now() - lastRequestMs;
  assert.ok(
    elapsedMs < zookeeper.sessionMs * 1.2,
    `it led for ${Math.round(elapsedMs)} ms more, with a session of ${zookeeper.sessionMs} ms`,
  );
});

test('a master skips an unresponsive ZooKeeper server within its session timeout', async (t) => {
  const [unresponsive, zookeeper] = [await new FakeZooKeeper('/mesos', {}).start(), await new FakeZooKeeper('/mesos', {}).start()];
  unresponsive.intercept = () => true;
  const servers = [unresponsive.address, zookeeper.address];
  const sessionMs = 8_000;
  const startMs = performance.now();
  const { promise: leads, resolve, reject } = Promise.withResolvers<boolean>();
  const election = new Election(
    { servers, path: '/mesos' },
    sessionMs,
    { id: 'a master', address: { ip: '127.0.0.1', port: 5050 } },
    {
      leads: (leader) => leader !== null && resolve(leader.isSelf),
      lost: (why) => reject(new Error(why)),
    },
  );
  // The election closes first, because it would otherwise keep retrying the stopped servers.
  t.after(() => election.close());
  t.after(() => Promise.all([unresponsive.stop(), zookeeper.stop()]));
  assert.equal(await leads, true);
  assert.ok(performance.now() - startMs < sessionMs, 'an existing session would have expired');
});

/** Starts a fake ZooKeeper and an election that its only candidate wins. `masters` lists the candidates' nodes. */
async function startLeader(t: TestContext): Promise<{ zookeeper: FakeZooKeeper; election: Election; masters: () => string[] }> {
  const zookeeper = await new FakeZooKeeper('/mesos', {}).start();
  t.after(() => zookeeper.stop());
  const { promise: leads, resolve, reject } = Promise.withResolvers<void>();
  const election = new Election(
    { servers: [zookeeper.address], path: '/mesos' },
    20_000,
    { id: 'a master', address: { ip: '127.0.0.1', port: 5050 } },
    { leads: (leader) => leader?.isSelf === true && resolve(), lost: (why) => reject(new Error(why)) },
  );
  await leads;
  const masters = (): string[] => [...(zookeeper.nodes?.keys() ?? [])].filter((name) => name.startsWith('json.info_'));
  assert.equal(masters().length, 1);
  return { zookeeper, election, masters };
}

test('a master that withdraws just as its connection breaks still removes its node', async (t) => {
  const { zookeeper, election, masters } = await startLeader(t);
  for (const socket of zookeeper.sockets) socket.destroy();
  await election.close();
  assert.deepEqual(masters(), []);
});

test('a master that withdraws while the server is unresponsive still removes its node', async (t) => {
  const { zookeeper, election, masters } = await startLeader(t);
  // A real server behaves like this during its start, and never answers those requests.
  const { promise: isUnresponsive, resolve } = Promise.withResolvers<void>();
  zookeeper.intercept = () => (resolve(), true);
  for (const socket of zookeeper.sockets) socket.destroy();
  await isUnresponsive;
  zookeeper.intercept = null;
  await election.close();
  assert.deepEqual(masters(), []);
});

test('state written while disconnected is stored after the reconnection, and the session survives', async (t) => {
  const { zookeeper, election, masters } = await startLeader(t);
  await election.readState();
  const own = masters();
  await zookeeper.disconnectAll();
  // Write both before and during the reconnection.
  for (let number = 0; zookeeper.sockets.size === 0; number += 1) {
    election.writeState(String(number));
    await nextTurn();
  }
  election.writeState('last');
  await until('the last state is there', () => zookeeper.nodes?.get('log_replicas') === 'last');
  // The client pings three times per session timeout, so the fourth ping shows that the session has been renewed.
  const { pings } = zookeeper;
  await until('four more pings', () => zookeeper.pings >= pings + 4);
  assert.deepEqual(masters(), own);
  await election.close();
});

test(
  'a framework and its task survive a restart of a real ZooKeeper and a master failover',
  { skip: realZooKeeperIsMissing },
  async (t) => {
    const server = await RealZooKeeper.start();
    t.after(() => server.stop());
    const cluster = await startCluster(t, { zookeeper: server.address });
    const listNodes = (): string | undefined => /^\[.*\]$/m.exec(server.shell('ls', '/mesos'))?.[0];
    const nodesBefore = listNodes();
    assert.match(nodesBefore ?? '', /^\[json\.info_\d{10}, json\.info_\d{10}, json\.info_\d{10}, log_replicas\]$/);
    const { masterPid } = cluster;
    await server.restart();
    assert.equal(listNodes(), nodesBefore);
    assert.equal(cluster.masterPid, masterPid);
    await assertTaskSurvivesFailover(t, cluster, server.address);
  },
);
