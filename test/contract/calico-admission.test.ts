/** Admission of daemons and gateways, and the removal of the policies, against a real etcd, CNI plugin and Felix. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test, type TestContext } from 'node:test';
import { reconcileAdmission, type AdmissionOptions } from '../../src/adapters/calico/admission.ts';
import { labelEndpoints } from '../../src/adapters/calico/container-endpoints.ts';
import { isolationPolicy, reconcileIsolation } from '../../src/adapters/calico/isolation.ts';
import { newResource } from '../../src/adapters/calico/new-resource.ts';
import { listResources, readPolicies, storePolicy } from '../../src/adapters/calico/policies.ts';
import { removePolicies } from '../../src/adapters/calico/remove-policies.ts';
import { announceAddresses, clientPrefixes, readClients } from '../../src/adapters/clients/client-addresses.ts';
import { frameworkIdKey } from '../../src/adapters/store/connection.ts';
import type { RegentEvent } from '../../src/domain/events/catalog.ts';
import { resourceKey, resourcesOf, type PolicySpec, type Resource, type Rule } from '../../src/protocols/calico/resources.ts';
import { verdictOf } from '../../src/protocols/calico/verdict.ts';
import { canRun, sh } from '../cluster/rig/felix/agents.ts';
import { until } from '../support/deadline.ts';
import { ci } from '../support/tags.ts';
import { Replay } from './calico/replay.ts';

const pool = '10.60.0.0/16';
const hub = '10.50.0.1';
const prefixes = clientPrefixes('lab');
const singleAllow: PolicySpec = {
  order: 10,
  selector: 'has(regent-cluster)',
  types: ['Ingress'],
  ingress: [{ action: 'Allow', source: { nets: [`${hub}/32`] } }],
};

describe('admission by Calico', { skip: canRun ? false : "needs root and the cache's etcd" }, () => {
  const replay = new Replay();
  const idOf = (name: string): string => name.padEnd(13, '0');
  const addresses: Record<string, string> = {};
  const servers: Record<string, Awaited<ReturnType<typeof replay.world.serve>>> = {};

  before(async () => {
    await replay.begin();
    await replay.datastore.initialize({ poolName: 'regent', pool, nodes: [{ name: 'agent1', address: '10.50.0.11', bits: 24 }] });
    await replay.world.startFelix(1);
    sh('ip', ['-n', replay.world.hub, 'route', 'add', pool, 'via', '10.50.0.11']);
    servers['hub'] = await replay.world.serve(replay.world.hub, [5_051]);
    await replay.world.serve(replay.world.agentNamespace(1), [5_051]);
    for (const name of ['c1', 'c2', 'c3']) {
      addresses[name] = (await replay.cni('ADD', name, idOf(name))).result.ips?.[0]?.address.split('/')[0] ?? '';
      servers[name] = await replay.world.serve(replay.namespaceOf(name), [22, 2_380]);
    }
    const own = ['c1', 'c2'].map((taskId) => ({ taskId, address: addresses[taskId] ?? '', containerId: idOf(taskId) }));
    await labelEndpoints(replay.etcd, 'lab', own);
  });
  afterEach(async () => {
    for (const prefix of ['/regent/', resourcesOf('globalnetworkpolicies'), resourcesOf('networkpolicies')])
      await replay.etcd.deleteAll(prefix);
  });
  after(() => replay.end());

  async function expectConnection(from: string, to: string, port: number, isExpected: boolean): Promise<void> {
    const connects = async (): Promise<boolean | undefined> =>
      servers[from]?.({ do: 'connect', host: addresses[to] ?? to, port, timeoutMs: 300 }).then(
        () => true,
        () => false,
      );
    await until(`${from} ${isExpected ? 'reaches' : 'does not reach'} ${to}:${port}`, async () => (await connects()) === isExpected);
  }

  function start(context: TestContext, mode: AdmissionOptions['mode']) {
    const events: RegentEvent[] = [];
    const admission = reconcileAdmission(replay.etcd, {
      cluster: 'lab',
      network: 'regent',
      mode,
      addresses: () => [],
      isHealthy: () => false,
      isCutOff: () => false,
      report: (event) => events.push(event),
    });
    context.after(() => admission.stop());
    return { ...admission, events };
  }

  async function storeIn(namespace: string, name: string, spec: PolicySpec): Promise<void> {
    const policy = newResource('NetworkPolicy', `default.${name}`, spec);
    const key = resourceKey(`networkpolicies/${namespace}`, policy.metadata.name);
    await replay.etcd.put(key, JSON.stringify({ ...policy, metadata: { ...policy.metadata, namespace } }));
  }

  const policyNames = async (): Promise<readonly string[]> =>
    (await listResources(replay.etcd, 'globalnetworkpolicies')).map(({ metadata }) => metadata.name);

  test("a client reaches only its role's ports of this cluster, and only while its address is recorded", ci, async (context) => {
    const admission = start(context, 'write');
    await replay.etcd.put(`${prefixes.gateway}0.0.0.0/0`, '{}');
    await replay.etcd.put(`${prefixes.gateway}${hub}`, '{}');
    await expectConnection('hub', 'c1', 8_888, true);
    await expectConnection('hub', 'c1', 22, false);
    await replay.etcd.put(`${prefixes.daemon}${hub}`, '{}');
    await expectConnection('hub', 'c1', 22, true);
    await expectConnection('hub', 'c1', 9_000, false);
    await expectConnection('hub', 'c3', 22, false);
    await expectConnection('c3', 'c1', 2_380, true);
    for (const prefix of Object.values(prefixes)) await replay.etcd.delete(`${prefix}${hub}`);
    await expectConnection('hub', 'c1', 8_888, false);
    await admission.stop();
    assert.deepEqual(admission.events, []);
  });

  test("the containers reach each other despite a site's single Allow rule, which still excludes other workloads", async (context) => {
    await storePolicy(replay.etcd, 'site', singleAllow, 'replace');
    await expectConnection('c2', 'c1', 2_380, false);
    const admission = start(context, 'write');
    await expectConnection('c2', 'c1', 2_380, true);
    await expectConnection('c3', 'c1', 2_380, false);
    await admission.stop();
  });

  test("a site's Deny for other namespaces, service accounts, host endpoints or IPv6 locks no daemon out", async (context) => {
    const ingress = [{ action: 'Deny' }] as const;
    const unrelated: readonly PolicySpec[] = [
      { namespaceSelector: "team == 'payments'", ingress },
      { serviceAccountSelector: 'all()', ingress },
      { preDNAT: true, applyOnForward: true, ingress },
      { ingress: [{ action: 'Deny', ipVersion: 6 }] },
    ];
    for (const [k, spec] of unrelated.entries())
      await storePolicy(replay.etcd, `site-${k}`, { ...spec, order: 10, types: ['Ingress'] }, 'replace');
    await replay.etcd.put(`${prefixes.daemon}${hub}`, '{}');
    await expectConnection('c2', 'c1', 2_380, false);
    const admission = start(context, 'write');
    await expectConnection('hub', 'c1', 22, true);
    await expectConnection('c2', 'c1', 2_380, true);
    await admission.stop();
    assert.deepEqual(admission.events, []);
  });

  test('Regent and Felix agree on the connections that a scoped Deny matches', async () => {
    const scopes: readonly { readonly policy?: PolicySpec; readonly rule?: Partial<Rule>; readonly namespace?: string }[] = [
      { policy: { namespaceSelector: "team == 'other'" } },
      { policy: { namespaceSelector: "team != 'other'" } },
      { policy: { namespaceSelector: "projectcalico.org/name == 'default'" } },
      { policy: { namespaceSelector: 'all()' } },
      { policy: { serviceAccountSelector: 'all()' } },
      { policy: { serviceAccountSelector: "team != 'other'" } },
      { policy: { selector: 'all()', serviceAccountSelector: "team != 'other'" } },
      { policy: { serviceAccountSelector: 'all()' }, namespace: 'default' },
      { policy: { selector: 'all()', serviceAccountSelector: "team != 'other'" }, namespace: 'default' },
      { policy: { selector: 'all()' }, namespace: 'other' },
      { policy: { preDNAT: true, applyOnForward: true } },
      { policy: { doNotTrack: true, applyOnForward: true } },
      { rule: { source: { namespaceSelector: 'all()' } } },
      { rule: { ipVersion: 6 } },
      { rule: { ipVersion: 4 } },
    ];
    const cases = scopes.map((scope, k) => ({ ...scope, port: 7_000 + k }));
    const ports = cases.map(({ port }) => port);
    await replay.world.serve(replay.namespaceOf('c1'), ports);
    for (const { policy, rule, namespace, port } of cases) {
      const deny: Rule = { action: 'Deny', protocol: 'TCP', destination: { ports: [port] }, ...rule };
      const spec: PolicySpec = { order: 5, types: ['Ingress'], ingress: [deny], ...policy };
      await (namespace === undefined
        ? storePolicy(replay.etcd, `site-${port}`, spec, 'replace')
        : storeIn(namespace, `site-${port}`, spec));
    }
    // Felix has every policy once this last one takes effect.
    await expectConnection('hub', 'c1', 22, false);
    await storePolicy(replay.etcd, 'site', singleAllow, 'replace');
    await expectConnection('hub', 'c1', 22, true);
    const stored = await readPolicies(replay.etcd);
    const labels = { 'regent-cluster': 'lab' };
    const connect = async (port: number): Promise<unknown> =>
      servers['hub']?.({ do: 'connect', host: addresses['c1'] ?? '', port, timeoutMs: 3_000 });
    const attempts = await Promise.allSettled(ports.map(connect));
    assert.deepEqual(
      cases.filter(({ port }) => verdictOf(stored, 'regent', 'ingress', { address: hub }, { port, labels }).isAllowed),
      cases.filter((_, k) => attempts[k]?.status === 'fulfilled'),
    );
  });

  for (const mode of ['check', 'off'] as const)
    test(`with ${mode}, the site's policy is named, and the printed one repairs the cluster`, async (context) => {
      await storePolicy(replay.etcd, 'site', singleAllow, 'replace');
      await expectConnection('c2', 'c1', 2_380, false);
      const admission = start(context, mode);
      const needed = await until('a policy is printed', () => admission.events.find((event) => event.code === 'policy.needed') ?? null);
      assert.match(admission.events[0]?.sentence ?? '', /between the containers \(no rule of the policy default\.site allows it\)/);
      assert.deepEqual(await policyNames(), ['default.site']);
      await storePolicy(replay.etcd, 'permit-regent-lab', (JSON.parse(needed.fields.policy) as Resource<PolicySpec>).spec, 'replace');
      await expectConnection('c2', 'c1', 2_380, true);
      admission.check();
      await until('no finding is left', () => admission.findings().length === 0);
    });

  test('a recorded address expires with its lease', async (context) => {
    const targets = (): Promise<readonly string[]> => Promise.resolve(['127.0.0.1']);
    const announcer = announceAddresses([replay.url], { cluster: 'lab', role: 'gateway', targets, onError: assert.ifError });
    context.after(() => announcer.stop());
    const { lease = '' } = await until('the address is recorded', () => replay.etcd.get(`${prefixes.gateway}127.0.0.1`));
    announcer.stop();
    assert.deepEqual(await readClients(replay.etcd, 'lab'), [{ role: 'gateway', address: '127.0.0.1' }]);
    await replay.etcd.revokeLease(lease);
    assert.deepEqual(await readClients(replay.etcd, 'lab'), []);
  });

  /** Runs one check of the isolation, with these agents in Mesos. By default, they require a login. */
  const isolate = (...agents: readonly (readonly [hostname: string, address: string, api?: 'open' | 'silent'])[]): Promise<void> =>
    reconcileIsolation(replay.etcd, {
      cluster: 'lab',
      network: 'regent',
      writes: true,
      containers: () => [],
      controlPlane: () =>
        Promise.resolve({
          findServices: () => Promise.resolve([]),
          neededPorts: [5_051],
          agents: agents.map(([hostname, address]) => ({ hostname, address, port: 5_051 })),
          async requiresLogin({ address }) {
            const api = agents.find((agent) => agent[1] === address)?.[2];
            if (api === 'silent') throw new Error('no answer');
            return api !== 'open';
          },
        }),
      report: () => undefined,
    }).stop();

  test("the agents' port is open only at agents, and stays open at a container's agent that Mesos omits", ci, async () => {
    const openAt = async (): Promise<unknown> =>
      (await listResources<PolicySpec>(replay.etcd, 'globalnetworkpolicies'))[0]?.spec.egress?.[1]?.destination?.nets;
    await expectConnection('c1', hub, 5_051, true);
    await isolate(['agent1', '10.50.0.11']);
    await expectConnection('c1', hub, 5_051, false);
    await expectConnection('c1', '10.50.0.11', 5_051, true);
    await isolate(['agent2', '10.50.0.12']);
    assert.deepEqual(await openAt(), ['10.50.0.11/32', '10.50.0.12/32']);
    await isolate(['agent1', '10.50.0.11']);
    assert.deepEqual(await openAt(), ['10.50.0.11/32']);
  });

  test('the port of an agent that runs no container is opened only while the agent requires a login', ci, async () => {
    const own = ['agent1', '10.50.0.11', 'open'] as const;
    for (const [api, isOpened] of [
      ['silent', false],
      [undefined, true],
      ['silent', true],
      ['open', false],
    ] as const) {
      await isolate(own, api === undefined ? ['hub', hub] : ['hub', hub, api]);
      assert.equal(JSON.stringify(await listResources(replay.etcd, 'globalnetworkpolicies')).includes(`"${hub}/32"`), isOpened, api);
      await expectConnection('c1', hub, 5_051, isOpened);
      await expectConnection('c1', '10.50.0.11', 5_051, true);
    }
  });

  test('if every agent is open, the port is closed at every address', async () => {
    await storePolicy(replay.etcd, 'regent-lab', isolationPolicy('lab', 'regent', [5_051], []), 'replace');
    await expectConnection('c1', hub, 5_051, false);
    await isolate(['hub', hub, 'open']);
    assert.doesNotMatch(JSON.stringify(await listResources(replay.etcd, 'globalnetworkpolicies')), /5051/);
  });

  test("the policies are removed after the last container's endpoint, and never before", ci, async (context) => {
    await isolate();
    await start(context, 'write').stop();
    await storePolicy(replay.etcd, 'site', singleAllow, 'replace');
    const all = ['default.ingress-regent-lab', 'default.regent-lab', 'default.site'];
    assert.match((await removePolicies([replay.url], 'lab', [], 0)).join(), /a container may still run on agent1/);
    for (const name of ['c1', 'c2']) await replay.cni('DEL', name, idOf(name));
    assert.equal((await removePolicies([replay.url], 'lab', [idOf('c3')], 0)).length, 1, 'an endpoint without labels');
    await replay.etcd.put(frameworkIdKey('lab'), '"id"');
    await removePolicies([replay.url], 'lab', [], 0);
    assert.deepEqual(await policyNames(), all, 'a container may be launching');

    await replay.etcd.delete(frameworkIdKey('lab'));
    const removal = removePolicies([replay.url], 'lab', [idOf('c3')], 600_000);
    await replay.cni('DEL', 'c3', idOf('c3'));
    assert.deepEqual(await removal, []);
    assert.deepEqual(await policyNames(), ['default.site']);
  });
});
