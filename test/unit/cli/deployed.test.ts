// @tags linux
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { duplexPair, PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, afterEach, test } from 'node:test';
import { selectedOutput } from '../../../src/cli/named-output.ts';
import { RegentError } from '../../../src/domain/errors.ts';
import { readDeployedStatus } from '../../../src/modes/servers/access/status.ts';
import { selectCluster } from '../../../src/modes/selection.ts';
import type { Options } from '../../../src/config/options.ts';
import { forgetDeployment, rememberDeployment, saveKnown } from '../../../src/modes/servers/access/cache.ts';
import { printDeployedLogs } from '../../../src/modes/servers/access/logs.ts';
import { createOutput } from '../../../src/util/output.ts';
import type { Deployment } from '../../../src/modes/servers/deployment.ts';
import { readMessage, writeMessage, type OpenHost } from '../../../src/modes/servers/protocol.ts';
import { examineDeployment } from '../../../src/modes/servers/access/doctor.ts';
import { SshHost } from '../../../src/modes/servers/ssh.ts';
import { chaos } from '../../../src/cli/commands/chaos.ts';
import { serversRequest } from '../../../src/operations/change-request.ts';
import { down } from '../../../src/cli/commands/down.ts';
import { serversCluster } from '../../../src/modes/servers/cluster.ts';
import { ApiClient } from '../../../src/api/client.ts';
import { upgrade } from '../../../src/cli/commands/upgrade.ts';

const name = `deployed${process.pid}`;
const folder = mkdtempSync(join(tmpdir(), 'regent-deployed-'));
const ssh = { sshUser: 'admin', sshConfig: undefined };
process.env['XDG_CACHE_HOME'] = folder;
afterEach(() => forgetDeployment(name));
after(() => rmSync(folder, { recursive: true }));

const deploymentOn = (id: string, hosts: string): Deployment =>
  ({ id, name, values: {}, hosts: hosts.split(',').map((host) => ({ name: host, ssh: host })) }) as unknown as Deployment;

function file(hosts: string, settings: object = {}): string {
  const path = join(folder, randomUUID());
  writeFileSync(path, JSON.stringify({ name, hosts, ...settings }));
  return path;
}

function selectedId(options: Options): string | undefined {
  const selection = selectCluster(options, {});
  return selection.kind === 'deployed' ? selection.ssh?.known?.deployment.id : assert.fail(selection.kind);
}

test('a file with hosts selects a deployment, even with the settings of `run` or an endpoint in the environment', () => {
  const config = file('a,b,c', { 'infra-etcd': 'https://etcd:2379' });
  assert.equal(selectCluster({ config }, { REGENT_ENDPOINT: 'https://other:1' }).kind, 'deployed');
  assert.equal(selectCluster({ config, socket: '/a.sock' }, {}).kind, 'socket');
});

test('two deployments of one name are never confused', () => {
  rememberDeployment(deploymentOn('staging', 'a,b,c'), ssh);
  assert.equal(selectedId({ name }), 'staging');
  assert.equal(selectedId({ config: file('c,e,f') }), undefined);
  assert.equal(selectedId({ config: file('a,b,c', { 'ssh-config': '/other-site' }) }), undefined);
  rememberDeployment(deploymentOn('production', 'd,e,f'), ssh);
  assert.equal(selectedId({ config: file('a=192.0.2.1,b,new') }), 'staging');
  assert.equal(selectedId({ config: file('d,e,f') }), 'production');
  assert.throws(() => selectedId({ name }), /several deployments/);
});

test('credentials outlast a deploy, but not a new cluster on the same hosts', () => {
  saveKnown({ deployment: deploymentOn('old', 'a,b,c'), ...ssh, credentials: 'pem' });
  assert.equal(rememberDeployment(deploymentOn('old', 'a,b,d'), ssh).credentials, 'pem');
  assert.equal(rememberDeployment(deploymentOn('new', 'a,b,d'), ssh).credentials, undefined);
  assert.equal(selectedId({ name }), 'new');
});

test('a damaged cache is ignored', () => {
  rememberDeployment(deploymentOn('one', 'a,b,c'), ssh);
  for (const content of ['', 'null', '{"format":1}', '{"format":2}']) {
    writeFileSync(join(folder, 'regent/deployments', name, 'one.json'), content);
    assert.equal(selectedId({ config: file('a,b,c') }), undefined);
  }
});

test('commands for a local cluster name the alternative', async () => {
  const output = createOutput({ json: false, quiet: true, redraw: false });
  const config = file('a,b,c');
  await assert.rejects(down({ config, purge: true }, output), { code: 'REGENT_USAGE', next: /undeploy/ });
  await assert.rejects(chaos({ config, count: '1', seed: '1' }, output, ['mix']), { code: 'REGENT_USAGE', next: /powering off/ });
  await assert.rejects(chaos({ config, count: '1', seed: '1' }, output, ['partition']), {
    code: 'REGENT_USAGE',
    next: /chaos kill-leader/,
  });
});

test('apply takes options and edited keys, and warns of edits that need a deploy', () => {
  const config = file('a,b,c', { mem: 1024, cpus: 2, 'https-port': 8443, image: 'node.tar', 'ssh-user': 'admin' });
  const warnings: string[] = [];
  const output = createOutput({ json: false, quiet: true, redraw: false }, process.stdout, { write: (line) => warnings.push(line) });
  const { change } = serversRequest({ config, logLevel: 'debug' }, { name, mem: '1024', cpus: '1' }, output);
  assert.deepEqual(change, { cpus: 2, logLevel: 'debug' });
  assert.deepEqual(warnings, ['regent: warning: https-port is not applied: deploy again to change it\n']);
  assert.throws(() => serversRequest({ config, image: 'other' }, {}, output), { next: /regent deploy/ });
});

test('apply and upgrade report an unreachable daemon before a usage error', async () => {
  const output = createOutput({ json: false, quiet: true, redraw: false });
  const read = async (): Promise<Deployment> => deploymentOn('one', 'a,b,c');
  const servers = { open: () => assert.fail('no host is contacted'), deployment: read, refresh: read };
  const cluster = serversCluster({ name, api: new ApiClient({ socket: join(folder, 'absent.sock') }), servers });
  await assert.rejects(cluster.changeRequest({ config: file('a,b,c'), image: 'other' }, output), { code: 'REGENT_NO_DAEMON' });

  const sshConfig = join(folder, 'ssh-config');
  writeFileSync(sshConfig, 'ProxyCommand false\n');
  rememberDeployment(await read(), { ...ssh, sshConfig });
  await assert.rejects(upgrade({ name }, output), { code: 'REGENT_NO_DAEMON' });
});

test('chaos takes its count and seed only in decimal digits', async () => {
  const output = createOutput({ json: false, quiet: true, redraw: false });
  for (const count of ['1e3', '0x10', '1.0', '0'])
    await assert.rejects(chaos({ name, count, seed: '1' }, output, ['kill-leader']), { code: 'REGENT_USAGE', message: /--count/ });
});

test("a message is found after a login script's output, and the following bytes are kept", async () => {
  const stream = new PassThrough();
  stream.write('Welcome\n{"no": "newline"}');
  writeMessage(stream, { reply: 'ü\n' });
  stream.end('HTTP/1.1');
  assert.deepEqual(await readMessage(stream, AbortSignal.timeout(30_000)), { reply: 'ü\n' });
  assert.equal(await text(stream), 'HTTP/1.1');
});

test('logs are merged by time, and a host that is down is only a warning', async () => {
  const open: OpenHost = (host) => {
    const [client, server] = duplexPair();
    const entries = (host.name === 'a' ? [1, 3] : [2]).map((atMs) => ({ atMs, service: 'daemon', message: '\u001b[2J' }));
    for (const reply of [{ entries }, null]) writeMessage(server, { reply });
    return host.name === 'c' ? client.destroy(new Error('no route')) : client;
  };
  const read = async (): Promise<Deployment> => deploymentOn('one', 'a,b,c');
  const lines: string[] = [];
  const sink = { write: (line: string) => lines.push(line.trim().replace('1970-01-01T00:00:00.', '')) };
  const output = createOutput({ json: false, quiet: false, redraw: false }, sink, sink);
  const logs = (part?: string): Promise<number> =>
    printDeployedLogs({ open, deployment: read, refresh: read }, part, { lines: 9, follow: false }, output);
  assert.equal(await logs(), 0);
  assert.deepEqual(lines, [
    'regent: warning: no logs from c: no route',
    '001Z a daemon: �[2J',
    '002Z b daemon: �[2J',
    '003Z a daemon: �[2J',
  ]);
  assert.equal(await logs('c/daemon'), 1);
  await assert.rejects(logs('d/daemon'), { message: 'unknown host "d"' });
});

test('with two of three hosts down, the first line of the status says what is lost and what to do', async () => {
  const report = { version: '1', services: [], hasFloatingAddress: true, isDaemonActive: false, brick: null, freeMib: 9_000 };
  const open: OpenHost = (host) => {
    const [client, server] = duplexPair();
    writeMessage(server, { reply: report });
    return host.name === 'a' ? client : client.destroy(new Error('no route'));
  };
  await using gateway = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(gateway, 'listening');
  const deployment = {
    ...deploymentOn('one', 'a'),
    hosts: ['a', 'b', 'c'].map((host, k) => ({ name: host, address: host, seat: k + 1 })),
    floatingAddress: '127.0.0.1',
    ports: { gateway: (gateway.address() as AddressInfo).port },
    mesos: { kind: 'installed' },
    calico: { kind: 'installed' },
  } as unknown as Deployment;
  const read = async (): Promise<Deployment> => deployment;
  const api = { status: () => Promise.reject(new RegentError('REGENT_NO_DAEMON', 'no daemon is active')) } as unknown as ApiClient;
  const status = await readDeployedStatus({ name, api, servers: { open, deployment: read, refresh: read } }, false);

  const config = file('a,b,c');
  let shown = '';
  const output = createOutput({ json: false, quiet: false, redraw: false }, { write: (line) => (shown += line) }, process.stderr);
  (await selectedOutput(output, { config }, {})).out('text' in status ? status.text : assert.fail());
  const [first = ''] = shown.replaceAll(config, 'cluster.yaml').split('\n');
  assert.match(first, /unavailable: 2 of 3 control hosts are unreachable \(b, c\).*quorum.*Bring one back/);
  assert.deepEqual(first.match(/`.*?`/g), ['`./regent recover --config cluster.yaml`', '`./regent restore --config cluster.yaml`']);
  assert.doesNotMatch(shown, /deploy again/);
});

test('doctor runs the released checks of a deployment, in the released order', async (t) => {
  await using gateway = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(gateway, 'listening');
  const deployment = {
    ...deploymentOn('one', 'a'),
    hosts: ['a', 'b', 'c'].map((host, k) => ({ index: k + 1, name: host, ssh: host, address: host, seat: k + 1 })),
    floatingAddress: '127.0.0.1',
    ports: { gateway: (gateway.address() as AddressInfo).port },
    image: { tag: 'regent-node:0123456789ab' },
    mesos: { kind: 'external' },
    calico: { kind: 'embedded' },
  };
  const record = `regent-record:\n${JSON.stringify({ format: 1, serial: 1, self: 1, deployment })}`;
  const report = { version: '1', services: [], hasFloatingAddress: false, isDaemonActive: false, brick: null, freeMib: 9_000 };
  // Only the host a responds, and it fails every request but `report`.
  const service = `read -r _; read -r request; case $request in *report*) echo '${JSON.stringify({ regent: { reply: report } })}';; esac`;
  t.mock.method(SshHost.prototype, 'spawn', function (this: SshHost, command: readonly string[]) {
    const child = spawn('sh', ['-c', this.label !== 'a' ? 'exit 255' : command[0] === 'sh' ? 'printf %s "$0"' : service, record]);
    child.stdin.on('error', () => undefined);
    return child;
  });
  const output = createOutput({ json: false, quiet: true, redraw: false });
  const findings = await examineDeployment({ kind: 'deployed', name, ssh: { ...ssh, hosts: ['a'], known: undefined } }, {}, output);
  assert.equal(
    findings.map(({ status, id }) => `${status} ${id}`).join(', '),
    'skipped preflight, error quorum, ok a, error b, error c, error floating-address, error jupyter, skipped agent-flags, warning engines',
  );
});
