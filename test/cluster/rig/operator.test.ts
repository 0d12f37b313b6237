/** The operator commands against `run` and `gateway`. The tests share one cluster and run in order. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { createCalicoDatastore } from '../../../src/adapters/calico/datastore.ts';
import { listResources } from '../../../src/adapters/calico/policies.ts';
import { createEtcdJsonClient } from '../../../src/adapters/clients/etcd-json.ts';
import { resourceKey } from '../../../src/protocols/calico/resources.ts';
import type { Verification } from '../../../src/api/routes/diagnostics.ts';
import { containerLabel } from '../../../src/domain/containers/container-labels.ts';
import type { Snapshot } from '../../../src/domain/etcd/snapshots.ts';
import type { ClusterStatus } from '../../../src/domain/monitoring/status.ts';
import { clusterPaths, servicesFolder } from '../../../src/modes/local/description.ts';
import { stopService } from '../../../src/modes/local/host/services.ts';
import { command } from '../../../src/util/process.ts';
import { checkedRequest } from '../../support/api/conformance.ts';
import { assertRefused, main, regent, tryRegent } from '../../support/api/processes.ts';
import { until } from '../../support/deadline.ts';
import { assertRunning, assertSections, missingFrom } from '../../support/report.ts';
import { runSuggestions } from '../../support/suggestions.ts';
import { all, slow } from '../../support/tags.ts';
import { secretsOf, tracesIn } from './find-secrets.ts';
import { restoresAfterLoss } from './operator/backup.ts';
import {
  api,
  apiListen,
  config,
  daemon,
  healthy,
  metricsPorts,
  name,
  removeCluster,
  scratch,
  site,
  socket,
  startCluster,
  startDaemon,
} from './operator/cluster.ts';
import { leakAddress } from './operator/leaks.ts';
import { passesTrial, survivesKilledTrial } from './operator/trial.ts';
import { refusesAgentWithoutShare } from './operator/missing-share.ts';
import { onWorkstation } from './operator/workstation.ts';

const credentials = join(scratch, 'operator.pem');
const overTls = ['--endpoint', `https://${apiListen}`, '--credentials', credentials];
const json = async <T>(...args: readonly string[]): Promise<T> => JSON.parse(await regent(...args, '--config', config, '--json')) as T;
const asRoot = (line: string, container = `${name}-0`): Promise<string> => regent('ssh', '--name', name, '--root', container, line);
const docker = (...args: readonly string[]): Promise<string> => command('docker', ['-H', site().dockerHost, ...args]);
const followers = async (): Promise<ClusterStatus['containers']> =>
  (await healthy()).containers.filter(({ etcdMember }) => etcdMember === 'follower');
const foreignAddresses: string[] = [];
let leakedAddress = '';

before(async () => {
  await startCluster();
  await regent('credentials', '--config', config, credentials);
  // From here on, only the daemon collects addresses and guards the disk.
  await stopService(servicesFolder(site()), 'upkeep');
  foreignAddresses.push(await leakAddress({}), await leakAddress({ 'regent-cluster': 'other', 'regent-task': 'other-s0' }));
});
after(removeCluster);

test('status finds the cluster by name, file, socket and endpoint, without a local description', async () => {
  assert.deepEqual(
    Object.values(clusterPaths(name)).filter((path: string) => existsSync(path)),
    [],
  );
  for (const selection of [['--name', name], ['--config', config], ['--socket', socket], overTls]) {
    const status = JSON.parse(await regent('status', ...selection, '--json')) as ClusterStatus;
    assert.deepEqual([status.name, status.containers.length], [name, 3]);
  }
});

test('every suggested command works with `run`', slow, () =>
  runSuggestions({ mode: 'run', selection: { config }, agent: 'agent1', run: (args) => tryRegent(...args) }),
);

test("the report has the daemon's settings and no secret, and says that other services' logs are missing", async () => {
  const [onHost, remote] = await Promise.all([regent('report', '-', '--config', config), regent('report', '-', ...overTls)]);
  assertRunning(onHost);
  assert.match(missingFrom(onHost), /^ {2}all logs: showing only the daemon's log.*$/);
  assertSections(remote, { settings: /^on-quorum-loss +ask$/m, doctor: /^skipped/ });
  assert.deepEqual(tracesIn(await secretsOf(name, site(), join(scratch, 'key')), { onHost, remote }, []), []);
});

test('doctor --trial passes every agent beside the cluster, and leaves nothing', passesTrial);

test('an interrupted or killed doctor --trial leaves nothing', all, survivesKilledTrial);

test('pause and resume work, and down refuses to lose keys meanwhile', async () => {
  assert.ok((await regent('pause', '--socket', socket)).includes(`regent resume --socket ${socket}\``));
  await assertRefused(['down', '--name', name], 1, /cannot save all etcd keys.*paused/);
  await regent('resume', ...overTls);
  await healthy();
});

test("verify passes beside other workloads' addresses, and lists what it cannot check", async () => {
  const { conditions, notChecked } = await json<Verification>('verify');
  assert.equal(conditions.filter(({ ok, probes }) => ok && probes > 0).length, 9);
  assert.deepEqual(
    notChecked.map(({ id }) => id),
    ['C1', 'C2', 'C6', 'C9'],
  );
});

test('the token logs in at the gateway, and ssh over TLS reads the saved file without a route to the containers', async () => {
  // The collector's grace period passes during the following tests.
  leakedAddress = await leakAddress({ 'regent-cluster': name, 'regent-task': `${name}-gone` });
  foreignAddresses.push(await leakAddress({ 'regent-cluster': name, 'regent-task': `${name}-partitioned` }, 'unreachable-agent'));

  const { token, url } = await json<{ token: string; url: string }>('token');
  const body = JSON.stringify({ type: 'file', format: 'text', content: 'saved\n' });
  const save = (key: string): Promise<Response> =>
    fetch(new URL('/api/contents/a.txt', url), { method: 'PUT', body, headers: { authorization: `token ${key}` } });
  assert.deepEqual([(await save('wrong')).status, (await save(token)).status], [403, 201]);

  const input = randomBytes(1 << 20).toString('hex');
  const args = [main, 'ssh', ...overTls, `${name}-1`, 'id -un; cat /shared/notebooks/a.txt -; exit 7'];
  const { exitCode, stdout, stderr } = await onWorkstation(Number(apiListen.split(':')[1]), join(scratch, 'relay'), args, input);
  assert.equal(exitCode, 7, stderr);
  assert.ok(stdout === `regent\nsaved\n${input}`, stdout.slice(0, 100));
});

test('logs, inspect and rotate work', async () => {
  assert.match(await regent('logs', ...overTls), /"client":"operator","operation":"signSshKey"/);
  const url = new URL(await regent('inspect', '--name', name));
  const recording = await fetch(new URL('/recording', url), { headers: { authorization: `Bearer ${url.searchParams.get('token')}` } });
  await recording.body?.cancel();
  assert.equal(recording.status, 200);
  const trusted = await asRoot('cat /etc/ssh/regent_user_ca.pub');
  await regent('rotate', ...overTls);
  assert.notEqual(await asRoot('cat /etc/ssh/regent_user_ca.pub'), trusted);
});

test('daemon and gateway serve metrics, and status --check and rotate --token work over TLS', async () => {
  const pages = await Promise.all(metricsPorts.map(async (port) => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()));
  assert.match(pages.join(''), /^regent_etcd_has_quorum\{.*\} 1$[^]*^regent_gateway_route_open\{.*\} 1$/m);
  assert.equal(await regent('status', '--check', ...overTls), 'ready');
  const old = await json<{ token: string; url: string }>('token');
  const fresh = JSON.parse(await regent('rotate', '--token', '--json', ...overTls)) as { token: string };
  const logIn = async ({ token }: { token: string }): Promise<number> => (await fetch(new URL(`/api/me?token=${token}`, old.url))).status;
  assert.deepEqual([await logIn(old), await logIn(fresh)], [403, 200]);
});

test('switchover works over TLS, and history lists it', async () => {
  const { leader } = await healthy();
  const { to } = JSON.parse(await regent('switchover', '--json', ...overTls)) as { to: { taskId: string } };
  assert.notEqual(to.taskId, leader);
  const placeOf = (taskId: string | null): string => `${containerLabel(taskId ?? '', `${name}-0`).replaceAll(/[()]/g, '.')} on \\S+`;
  assert.match(await regent('history', ...overTls), new RegExp(`switchover +${placeOf(leader)} +${placeOf(to.taskId)} `));
  assert.equal((await checkedRequest(socket, 'GET /v1/history')).status, 200);
});

test('drain empties an agent, and undrain with rebalance uses it again', async () => {
  await assertRefused(['drain', 'agent9', '--name', name], 2, /There are: agent1, agent2, agent3/);
  const agent = (await followers())[0]?.agent ?? '';
  const isUsed = async (): Promise<boolean> => (await api.status()).containers.some((container) => container.agent === agent);
  await json('drain', agent);
  assert.equal(await isUsed(), false);
  await json('undrain', agent);
  await json('rebalance');
  assert.equal(await isUsed(), true);
});

test('recover forces a new cluster after a lost quorum, and restores a snapshot', async () => {
  await asRoot('etcdctl put colour blue');
  const { snapshot } = await json<{ snapshot: Snapshot }>('snapshot');
  await asRoot('etcdctl put colour red');
  await docker('kill', ...(await followers()).map(({ containerId }) => containerId ?? ''));
  await api.until(({ state }) => state.includes('membership.quorumLost'), { timeoutMs: 60_000 });
  const { did } = await json<{ did: readonly string[] }>('recover', '--snapshot', snapshot.file, '--yes');
  assert.equal(did.length, 2, did.join('\n'));
  await healthy();
  assert.equal(await asRoot('etcdctl get colour --print-value-only'), 'blue');
});

test('the disk guard replaces only the container that wrote much outside the share', async () => {
  const writer = (await followers())[0]?.taskId;
  await asRoot('fallocate --length 300M /var/tmp/large', writer);
  const { decisions } = await healthy(({ containers }) => containers.every(({ taskId }) => taskId !== writer));
  assert.deepEqual(
    decisions.flatMap(({ code, fields }) => (code === 'disk.container_killed' ? fields.containerId : [])),
    [writer],
  );
});

test('an agent without the share loses Jupyter, gets no new member, and is named by status', refusesAgentWithoutShare);

test('scale adds a member', async () => {
  await json('scale', '4');
  assert.equal((await asRoot('etcdctl member list')).split('\n').length, 4);
});

test('only the address that this cluster provably leaked is released', async () => {
  const allocated = async (): Promise<string[]> =>
    (await createCalicoDatastore(site().infraEtcd).allocations(site().network)).map(({ address }) => address);
  await until('the leak is collected', async () => !(await allocated()).includes(leakedAddress), 120_000, 500);
  const inUse = (await healthy()).containers.map(({ address }) => address ?? '');
  assert.deepEqual((await allocated()).toSorted(), [...inUse, ...foreignAddresses].toSorted());
});

test('down removes the containers and the policies, and the next daemon has the keys', slow, async () => {
  await asRoot('etcdctl put colour green');
  const etcd = createEtcdJsonClient(site().infraEtcd);
  // This endpoint would keep the policies in place.
  await etcd.deleteAll(resourceKey('workloadendpoints', 'unreachable--agent-', 'default'));
  const ownPolicies = async (): Promise<readonly string[]> =>
    (await listResources(etcd, 'globalnetworkpolicies'))
      .map(({ metadata }) => metadata.name)
      .filter((policy) => policy.endsWith(`regent-${name}`));
  assert.deepEqual(await ownPolicies(), [`default.ingress-regent-${name}`, `default.regent-${name}`]);
  await regent('down', ...overTls);
  assert.deepEqual(await ownPolicies(), []);
  assert.equal(await daemon().exited, 0);
  await until('the containers are gone', async () => (await docker('ps', '--quiet')) === '', 60_000, 250);
  await startDaemon();
  assert.equal(await asRoot('etcdctl get colour --print-value-only'), 'green');
});

test('restore rebuilds the share, the secrets and the configuration from a backup', slow, restoresAfterLoss);

test('the responses of a running cluster match the description', async () => {
  for (const line of ['GET /v1/status', 'GET /v1/agents', 'GET /v1/readiness'])
    assert.equal((await checkedRequest(socket, line)).status, 200, line);
});
