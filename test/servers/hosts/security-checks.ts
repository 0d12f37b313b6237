/** Checks a deployment against an untrusted network. Each refusal is paired with an access that succeeds. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { daemonPorts, keeperPort, monitorPort } from '../../../src/domain/storage/ports.ts';
import type { Deployment, Host } from '../../../src/modes/servers/deployment.ts';
import { tlsFiles } from '../../../src/modes/servers/parts/certificates.ts';
import { loginFile } from '../../../src/modes/servers/parts/etcd-access.ts';
import { gatewayAccount } from '../../../src/modes/servers/parts/gateway-account.ts';
import { cephHostOf } from '../../../src/modes/servers/parts/host-storage.ts';
import { meshDevice } from '../../../src/modes/servers/parts/mesh.ts';
import { hostPaths, unitName, type HostPaths } from '../../../src/modes/servers/paths.ts';
import { configFile, keyringFile, type CephHost } from '../../../src/storage/ceph/host.ts';
import { createKeys } from '../../../src/storage/ceph/keys.ts';
import { command } from '../../../src/util/process.ts';
import { until } from '../../support/deadline.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { Server } from './site/site.ts';
import type { TestHost } from './test-host.ts';

interface Target {
  readonly cluster: DeployedCluster;
  readonly deployment: Deployment;
  readonly paths: HostPaths;
  /** The server with the active daemon. */
  readonly server: Server;
  readonly ceph: CephHost;
  readonly meshAddress: string;
  readonly meshPorts: readonly number[];
  /** The address of a container on that server. */
  readonly container: string;
}

const timedOut = 124;
const zooKeeperNoAuth = -102;
/** Prints those of its `ADDRESS/PORT` arguments that accept a connection within `$0` seconds. */
const connectScript = 'for to; do timeout "$0" bash -c ": >/dev/tcp/$to" 2>/dev/null && echo "$to" & done; wait; echo checked';

const lines = (text: string): string[] => text.split('\n').filter((line) => line !== '');
const asUser = (user: string): readonly string[] => ['setpriv', `--reuid=${user}`, `--regid=${user}`, '--clear-groups'];

async function accepted(
  from: Pick<TestHost, 'run'>,
  prefix: readonly string[],
  targets: readonly string[],
  seconds = 2,
): Promise<string[]> {
  const { stdout, stderr } = await from.run([...prefix, 'bash', '--norc', '-c', connectScript, String(seconds), ...targets]);
  const output = lines(stdout);
  assert.equal(output.pop(), 'checked', stderr);
  return output.sort();
}

export async function checkSecurity(cluster: DeployedCluster): Promise<void> {
  const { containers } = await cluster.healthy();
  const { server } = await until('a daemon is active', () => cluster.activeDaemon());
  const paths = hostPaths(cluster.name);
  const { deployment } = JSON.parse(readFileSync(server.host.path(paths.record), 'utf8')) as { readonly deployment: Deployment };
  const host = deployment.hosts.find(({ address }) => address === server.address) as Host;
  const { meshAddress } = host;
  const ceph = cephHostOf({ deployment, host, paths }) ?? assert.fail('the deployment has no CephFS');
  const listeners = await server.host.sh(`ss -Hltn src ${meshAddress}`);
  const meshPorts = [...listeners.matchAll(/:(\d+) /g)].map(([, port]) => Number(port));
  for (const port of [keeperPort, monitorPort, daemonPorts.first, 2181, 2379, 2380, 5050, 5051])
    assert.ok(meshPorts.includes(port), `port ${port} is not in: ${listeners}`);
  const container = containers.find(({ agent }) => agent === server.name)?.address ?? assert.fail('the server has no container');
  const target = { cluster, deployment, paths, server, ceph, meshAddress, meshPorts, container };

  await checkFirewallIsRestored(target);
  const checks = [checkCapture, checkNonMembers, checkCertificatesRequired, checkKeyRequired, checkLoginsRequired, checkAccounts].map(
    (check) => check(target),
  );
  await Promise.allSettled(checks);
  await Promise.all(checks);
}

async function checkFirewallIsRestored({ cluster, server: { host } }: Target): Promise<void> {
  const table = `inet regent-${cluster.name}`;
  const rules = await host.sh(`nft list table ${table}; nft delete table ${table}`);
  await until('the firewall is restored', async () => (await host.sh(`nft list table ${table} || true`)) === rules, 20_000, 200);
}

/**
 * Saves and reads through every gateway, so two of them forward to Jupyter across the network. Ceph's traffic is also captured inside the
 * mesh, where it must be encrypted too.
 */
async function checkCapture({ cluster: { site, url, name }, server, deployment }: Target): Promise<void> {
  const token = new URL(url).searchParams.get('token') ?? assert.fail('the URL has no token');
  const secret = randomUUID();
  const content = secret.repeat(500);
  const startCapture = (device: string, namespaces: readonly string[], ...filter: readonly string[]) => {
    // Only the hosts have tcpdump.
    const tcpdump = ['timeout', '300', 'tcpdump', '-i', device, '-Z', 'root', '-B', '65536', '-U', '-w', '-', ...filter];
    const child = site.network.namespace.spawn(['nsenter', `--target=${server.host.pid}`, ...namespaces, ...tcpdump]);
    const capture = { child, closed: once(child, 'close'), packets: '' };
    child.stdout.setEncoding('latin1').on('data', (chunk: string) => (capture.packets += chunk));
    return capture;
  };
  const network = startCapture(site.network.bridge, ['--mount']);
  const storage = startCapture(
    meshDevice(name),
    ['--mount', '--net'],
    `tcp port ${monitorPort} or tcp portrange ${daemonPorts.first}-${daemonPorts.last}`,
  );
  const awaitClearText = async (marker = randomUUID()): Promise<void> => {
    const isCaptured = async (): Promise<boolean> => {
      await site.workstation.run(['bash', '--norc', '-c', `echo ${marker} >/dev/udp/${server.address}/9`]);
      return network.packets.includes(marker);
    };
    await until('the capture shows clear text', isCaptured, 20_000, 300);
  };
  try {
    await awaitClearText();
    await until("the capture shows Ceph's heartbeats", () => storage.packets.length > 100, 20_000, 100);
    for (const { address } of deployment.hosts.filter(({ seat }) => seat !== null)) {
      const file = `https://${address}:${deployment.ports.gateway}/api/contents/confidential.txt`;
      const curl = ['curl', '--silent', '--insecure', '--header', `Authorization: token ${token}`, file];
      await site.workstation.run([
        ...curl,
        '-X',
        'PUT',
        '--data',
        JSON.stringify({ type: 'file', format: 'text', content: address + content }),
      ]);
      assert.ok((await site.workstation.run(curl)).stdout.includes(address + content), `cannot save through ${address}`);
    }
    await awaitClearText();
    // Each save reaches this server's store, or leaves it for the others.
    const savedBytes = storage.packets.length;
    await until('the capture has passed the saves', () => storage.packets.length > Math.max(savedBytes, 3 * content.length), 20_000, 100);
  } finally {
    for (const { child } of [network, storage]) child.kill();
    await Promise.all([network.closed, storage.closed]);
  }
  // Six transfers to the client, four between gateway and Jupyter, and six to other replicas.
  assert.ok(network.packets.length > 16 * content.length, `the capture has only ${network.packets.length} bytes`);
  for (const [what, text] of Object.entries({ token, content: secret, 'file name': 'confidential.txt', 'HTTP header': 'HTTP/1.1' })) {
    assert.ok(!network.packets.includes(text), `the ${what} crossed the network in clear text`);
    assert.ok(!storage.packets.includes(text), `Ceph sent the ${what} in clear text`);
  }
}

async function checkNonMembers({ cluster, deployment, server, meshAddress, meshPorts, container }: Target): Promise<void> {
  const services = meshPorts.map((port) => `${meshAddress}/${port}`);
  const internal = [...services, `${container}/22`].sort();
  const exposed = [22, deployment.ports.gateway, deployment.ports.api].map((port) => `${server.address}/${port}`).sort();
  const member = cluster.site.servers.find((other) => other !== server) as Server;
  assert.deepEqual(await accepted(member.host, [], internal, 20), internal, 'root on another host');
  assert.deepEqual(await accepted(member.host, asUser('1000'), internal), [], 'another account');
  assert.deepEqual(await accepted(server.host, asUser('1000'), internal), [], 'another account on the same host');

  const outsider = cluster.site.workstation.namespace;
  const route = (verb: string): Promise<string> =>
    outsider.sh([deployment.meshNetwork, deployment.pool].map((network) => `ip route ${verb} ${network} via ${server.address}`).join('\n'));
  await route('replace');
  try {
    assert.deepEqual(await accepted(outsider, [], exposed, 20), exposed);
    assert.deepEqual(
      await accepted(outsider, [], [...internal, ...meshPorts.map((port) => `${server.address}/${port}`)]),
      [],
      'a non-member',
    );
  } finally {
    await route('delete');
  }

  const inContainer = ['nsenter', '--net', `--target=${(await server.host.sh('pgrep --newest --exact runsvdir')).trim()}`];
  const closedToContainers = [...services.filter((service) => !service.endsWith('/5051')), ...exposed];
  assert.deepEqual(await accepted(server.host, inContainer, [`${container}/22`], 20), [`${container}/22`]);
  assert.deepEqual(await accepted(server.host, inContainer, closedToContainers), [], 'a container');
}

/** Root passes the firewall, so the service itself must close the connection. */
async function checkCertificatesRequired({ deployment, server, meshAddress }: Target): Promise<void> {
  for (const port of [2379, 2380, deployment.ports.api]) {
    const { exitCode, stderr } = await server.host.run([
      'timeout',
      '20',
      'openssl',
      's_client',
      '-quiet',
      '-connect',
      `${meshAddress}:${port}`,
    ]);
    assert.match(stderr, /depth=0/, `port ${port} does not use TLS`);
    assert.notEqual(exitCode, timedOut, `port ${port} admits a client without a certificate`);
  }
}

async function checkKeyRequired({ ceph, server: { host } }: Target): Promise<void> {
  const program = [join(ceph.folders.programs, 'run.sh'), 'ceph-command', configFile(ceph), '--client_mount_timeout=20'];
  const ask = (...options: readonly string[]) => host.run([...program, ...options], { input: 'mon\t{"prefix": "fsid"}\n' });
  const admitted = await ask();
  assert.ok(admitted.stdout.includes(ceph.id), admitted.stderr);
  const logins = { 'no key': '--auth_client_required=none', "another cluster's key": `--key=${createKeys().admin}` };
  for (const [what, option] of Object.entries(logins)) {
    const { exitCode, stdout, stderr } = await ask('--keyring=/dev/null', option);
    assert.deepEqual([exitCode, stdout], [1, ''], `Ceph admits a client with ${what}`);
    assert.match(stderr, /Permission denied|not permitted|not supported/, what);
  }
}

async function checkLoginsRequired({ cluster, deployment, paths, server: { host }, meshAddress }: Target): Promise<void> {
  const { ca, client } = tlsFiles(paths);
  const etcdctl = [
    join(paths.etcdFolder, 'etcdctl'),
    `--endpoints=${meshAddress}:2379`,
    `--cacert=${ca}`,
    `--cert=${client}`,
    `--key=${client}`,
  ];
  const readSecrets = async (...login: readonly string[]): Promise<string> => {
    const timeouts = ['--dial-timeout=20s', '--command-timeout=20s'];
    const { stdout, stderr } = await host.run([
      ...etcdctl,
      ...timeouts,
      ...login,
      'get',
      '--prefix',
      '--keys-only',
      `/regent/${cluster.name}/secrets/`,
    ]);
    return stdout + stderr;
  };
  const login = (user: 'daemon' | 'gateway'): string => `--user=${readFileSync(host.path(loginFile(paths, user)), 'utf8').trim()}`;
  assert.match(await readSecrets(login('daemon')), /jupyter-token/);
  assert.match(await readSecrets(login('gateway')), /permission denied/);
  assert.match(await readSecrets(), /permission denied|user name is empty/);

  const status = (request: string): Promise<string> => host.sh(`curl -skL --output /dev/null --write-out '%{http_code}' ${request}`);
  assert.equal(await status(`https://${meshAddress}:${deployment.ports.gateway}/api/contents`), '403');
  assert.equal(await status(`--json '{"type":"GET_AGENTS"}' http://${meshAddress}:5050/api/v1`), '401');
  assert.equal(await status(`--json '{"type":"SUBSCRIBE"}' http://${meshAddress}:5050/api/v1/scheduler`), '401');
  const { 'mesos/agent': agentSecret } = JSON.parse(readFileSync(host.path(paths.secrets), 'utf8')) as Record<string, string>;
  if (deployment.mesos.kind === 'embedded')
    assert.equal(await status(`--user agent:${agentSecret} --json '{}' http://${meshAddress}:5050/api/v1/scheduler`), '403');
  if (deployment.mesos.kind === 'installed') assert.equal(await status(`http://${meshAddress}:5051/state`), '401');

  const listMasters = [process.execPath, join(import.meta.dirname, 'list-zookeeper.ts'), `${meshAddress}:2181`, '/mesos'];
  assert.equal(await command('nsenter', [`--target=${host.pid}`, '--net', ...listMasters]), `${zooKeeperNoAuth}\n`);
}

async function checkAccounts({ cluster: { name }, paths, ceph, server: { host } }: Target): Promise<void> {
  const account = gatewayAccount(name);
  const owner = await host.sh(`ps -o user:40= -p "$(systemctl show --property=MainPID --value ${unitName(name, 'gateway')})"`);
  assert.equal(owner.trim(), account);
  const { root, host: hostPem, gatewayClient } = tlsFiles(paths);
  const files = [
    paths.keyFile,
    paths.secrets,
    paths.daemonConfig,
    root,
    hostPem,
    gatewayClient,
    keyringFile(ceph),
    join(paths.storage, 'share/notebooks'),
  ];
  const readableBy = async (user: string): Promise<readonly string[]> =>
    lines((await host.run([...asUser(user), 'find', ...files, '-maxdepth', '0', '-readable'])).stdout);
  assert.deepEqual(await readableBy('0'), files);
  assert.deepEqual(await readableBy(account), [gatewayClient]);
  assert.deepEqual(await readableBy('1000'), []);
}
