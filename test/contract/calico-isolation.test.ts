/** The daemon's network policy against a real etcd, with endpoints from the CNI plugin and rules from Felix. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, test, type TestContext } from 'node:test';
import { isolationPolicy, reconcileIsolation, type IsolationOptions } from '../../src/adapters/calico/isolation.ts';
import { storePolicy } from '../../src/adapters/calico/policies.ts';
import { readEndpoints } from '../../src/adapters/calico/inventory.ts';
import { createEvent, type RegentEvent } from '../../src/domain/events/catalog.ts';
import { readSettings } from '../../src/domain/settings.ts';
import { endpointName, resourceKey, resourcesOf, type Resource } from '../../src/protocols/calico/resources.ts';
import { controlPlaneOf } from '../../src/host/control-plane.ts';
import { findObstacles } from '../../src/host/open-agents.ts';
import { startAgents } from '../support/mesos-agents.ts';
import { until } from '../support/deadline.ts';
import { ci } from '../support/tags.ts';
import { canRun, sh } from '../cluster/rig/felix/agents.ts';
import { Replay } from './calico/replay.ts';

const service = { address: '10.50.0.1', port: 7_901, of: 'a service' };
const open = createEvent('policy.open', { services: ['a service at 10.50.0.1:7901 (by the profile regent)'] });
const pool = '10.60.0.0/16';
const annotationsFor = (name: string) => ({ 'projectcalico.org/metadata': JSON.stringify({ name }) });

/** Serves on loopback until the test ends. Resolves to the server and its port. */
async function listen(context: TestContext, handler: Parameters<typeof createServer>[1]) {
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close());
  return { server, port: (server.address() as AddressInfo).port };
}

/** A Mesos with its own containerizer, and one agent that requires a login for these paths. */
async function mesosWithAgent(context: TestContext, guarded: readonly string[], infraEtcd: readonly string[] = []) {
  const agent = await listen(context, ({ url = '', headers }, response) =>
    response.writeHead(guarded.includes(url) && headers.authorization === undefined ? 401 : 200, { connection: 'close' }).end('{}'),
  );
  const agents = [{ active: true, pid: `slave(1)@127.0.0.1:${agent.port}`, agent_info: { id: { value: 'a1' }, hostname: 'agent1' } }];
  const master = await listen(context, (_, response) =>
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ type: 'GET_AGENTS', get_agents: { agents } })),
  );
  const settings = readSettings([{ place: String, values: { containerizer: 'mesos' } }]);
  return { agent, controlPlane: () => controlPlaneOf({ ...settings, mesos: `http://127.0.0.1:${master.port}`, infraEtcd }) };
}

describe('isolation by Calico', { skip: canRun ? false : "needs root and the cache's etcd" }, () => {
  const replay = new Replay();
  before(async () => {
    await replay.begin();
    await replay.datastore.initialize({ poolName: 'regent', pool, nodes: [{ name: 'agent1', address: '10.50.0.11', bits: 24 }] });
    await replay.world.startFelix(1);
    sh('ip', ['-n', replay.world.hub, 'route', 'add', pool, 'via', '10.50.0.11']);
    await replay.world.serve(replay.world.hub, [service.port]);
  });
  after(() => replay.end());

  /** Attaches a container without labels, as clusterd's Docker executor does. */
  async function attach(taskId: string) {
    const containerId = taskId.padEnd(13, '0');
    const { result } = await replay.cni('ADD', taskId, containerId);
    const ask = await replay.world.serve(replay.namespaceOf(taskId), [7_903]);
    const reachesService = (): Promise<boolean> =>
      ask({ do: 'connect', host: service.address, port: service.port, timeoutMs: 300 }).then(
        () => true,
        () => false,
      );
    await until('the service is reachable', reachesService);
    return { taskId, containerId, address: result.ips?.[0]?.address.split('/')[0] ?? '', reachesService };
  }

  function start(context: TestContext, options: Partial<IsolationOptions>) {
    const events: RegentEvent[] = [];
    const isolation = reconcileIsolation(replay.etcd, {
      cluster: 'lab',
      network: 'regent',
      writes: true,
      containers: () => [],
      controlPlane: () => Promise.resolve({ findServices: () => Promise.resolve([service]), neededPorts: [] }),
      report: (event) => events.push(event),
      ...options,
    });
    context.after(() => isolation.stop());
    return { ...isolation, nextEvent: () => until('an event', () => events.shift() ?? null) };
  }

  const policies = async (): Promise<readonly Resource[]> =>
    (await replay.etcd.list(resourcesOf('globalnetworkpolicies'))).keys.map(({ value }) => JSON.parse(value) as Resource);

  test('an unlabelled endpoint is reported as open, until a daemon that may write labels it', ci, async (context) => {
    const [own, foreign] = [await attach('c1'), await attach('c2')];
    const known: (typeof own)[] = [];
    const writer = start(context, { containers: () => known });
    await until('the policy exists', async () => (await policies()).length > 0);
    assert.deepEqual(await start(context, { writes: false, containers: () => [own] }).nextEvent(), open);
    known.push(own);
    writer.check();
    assert.equal((await writer.nextEvent()).code, 'policy.enforced');
    await until('the service is blocked', async () => !(await own.reachesService()));
    await until('the other workload still reaches it', foreign.reachesService);
    assert.deepEqual(
      (await readEndpoints([replay.url])).map(({ taskId }) => taskId),
      ['c1', undefined],
    );
  });

  test("the agents' port stays open while a new master lists no agents", async (context) => {
    for (const plane of [{ neededPorts: [15_051] }, { neededPorts: [], isIncomplete: true }]) {
      await start(context, { controlPlane: () => Promise.resolve({ findServices: () => Promise.resolve([]), ...plane }) }).stop();
      assert.match(JSON.stringify(await policies()), /"ports":\[15051\]/);
    }
  });

  test("an agent's port is opened although the name of another server no longer resolves", async (context) => {
    // The label is too long for a DNS query.
    const { agent, controlPlane } = await mesosWithAgent(context, ['/flags', '/api/v1'], [`http://${'x'.repeat(64)}.invalid:2379`]);
    await start(context, { controlPlane }).stop();
    assert.ok(JSON.stringify(await policies()).includes(`"nets":["127.0.0.1/32"],"ports":[${agent.port}]`));
  });

  test("the agents' port, which executors need, is reported only if the agent's API may lack a login", async (context) => {
    const own = await attach('c5');
    const firstEvent = async ({ controlPlane }: Pick<IsolationOptions, 'controlPlane'>): Promise<RegentEvent> => {
      const isolation = start(context, { containers: () => [own], controlPlane });
      const event = await isolation.nextEvent();
      await isolation.stop();
      return event;
    };
    const guarded = await mesosWithAgent(context, ['/flags', '/api/v1']);
    assert.equal((await firstEvent(guarded)).code, 'policy.enforced');
    for (const paths of [[], ['/flags'], ['/api/v1']]) {
      const mesos = await mesosWithAgent(context, paths);
      const services = [`the Mesos agent agent1 at 127.0.0.1:${mesos.agent.port} (by the profile regent)`];
      assert.deepEqual(await firstEvent(mesos), createEvent('policy.open', { services }));
    }

    const watching = start(context, { containers: () => [own], controlPlane: guarded.controlPlane });
    await watching.nextEvent();
    guarded.agent.server.close();
    const reasons = ['the Mesos agent agent1 does not respond, and may require no login'];
    watching.check();
    assert.deepEqual(await watching.nextEvent(), createEvent('policy.unverified', { reasons }));
    guarded.agent.server.listen(guarded.agent.port, '127.0.0.1');
    await once(guarded.agent.server, 'listening');
    watching.check();
    assert.equal((await watching.nextEvent()).code, 'policy.enforced');
  });

  test('an open agent blocks launches elsewhere only while the policies let containers reach it', ci, async (context) => {
    const { mesos, ports } = await startAgents(context, { a: 'closed', b: 'open' });
    const settings = { ...readSettings([]), name: 'blocked', network: 'regent', mesos, infraEtcd: [replay.url] };
    context.after(() => replay.etcd.delete(resourceKey('globalnetworkpolicies', 'default.blocked')));
    const blocked = async (): Promise<readonly string[]> =>
      [...(await findObstacles(settings))].flatMap(([agent, obstacle]) => (obstacle === null ? [] : agent));
    const allow = (...open: readonly number[]) =>
      storePolicy(replay.etcd, 'blocked', isolationPolicy('blocked', 'regent', open, ['127.0.0.1/32']), 'replace');
    assert.deepEqual(await blocked(), ['a', 'b']);
    await allow(ports['a'] ?? 0);
    assert.deepEqual(await blocked(), ['b']);
    await allow(...Object.values(ports));
    assert.deepEqual(await blocked(), ['a', 'b']);
  });

  test('an address alone does not identify an endpoint for labelling', ci, async (context) => {
    const foreign = await attach('c3');
    for (const containerId of ['another', null])
      assert.deepEqual(await start(context, { containers: () => [{ ...foreign, containerId }] }).nextEvent(), open);
  });

  test('a container without an endpoint, or with a second interface, is not reported as isolated', async (context) => {
    const own = await attach('c4');
    const key = resourceKey('workloadendpoints', endpointName('agent1', own.containerId, 'eth0'), 'default');
    await replay.etcd.put(key, (await replay.etcd.get(key))?.value.replace('"eth0"', '"eth1"') ?? '');
    const containers = () => [own, { taskId: 'c5', address: '172.18.0.2', containerId: 'c5' }];
    assert.deepEqual(
      await start(context, { containers }).nextEvent(),
      createEvent('policy.unverified', { reasons: ['c4 has an interface outside Calico', 'c5 has no Calico endpoint'] }),
    );
  });

  for (const [origin, storedNames] of [
    ['an earlier release wrote', ['default.regent-lab']],
    ["Calico 3.32's migration renamed", ['regent-lab']],
    ['exists under both names', ['default.regent-lab', 'regent-lab']],
  ] as const)
    test(`a policy that ${origin} becomes one whose displayed and stored names agree`, async (context) => {
      const spec = { order: 7, selector: 'has(nothing)' };
      const store = async (): Promise<void> => {
        await replay.etcd.deleteAll(resourcesOf('globalnetworkpolicies'));
        for (const name of storedNames) {
          const metadata = { name, annotations: annotationsFor('regent-lab') };
          await replay.etcd.put(resourceKey('globalnetworkpolicies', name), JSON.stringify({ metadata, spec }));
        }
      };
      const metadata = { name: 'default.regent-lab', annotations: annotationsFor('default.regent-lab') };
      await store();
      await replay.datastore.allowSource('regent-lab', service.address);
      assert.deepEqual(await policies(), [{ metadata, spec }], 'a local cluster keeps manual changes');
      await store();
      start(context, {});
      await until('the rules are current', async () => (await policies())[0]?.spec['order'] === 100);
      assert.deepEqual(
        (await policies()).map((policy) => policy.metadata),
        [metadata],
      );
    });
});
