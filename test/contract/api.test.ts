// @tags ci
/** The API of a real daemon on a real etcd. Its Mesos is unavailable, so it has no containers; the rig suite covers those. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { get, type RequestOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { stringify } from 'yaml';
import { makeKeyPair } from '../../src/adapters/ssh/key-ring.ts';
import { createClusterStore } from '../../src/adapters/store/cluster-store.ts';
import { issueCertificate, makeTlsAuthority, type KeyedCertificate } from '../../src/adapters/tls/authority.ts';
import { ApiClient } from '../../src/api/client.ts';
import { maxBodyBytes } from '../../src/api/route.ts';
import { issueCredentials, openSshTunnel, revokeCredentials } from '../../src/api/routes/access.ts';
import { readLog } from '../../src/api/routes/diagnostics.ts';
import { cacheDirectory } from '../../src/host/image/image.ts';
import { tryCommand } from '../../src/util/process.ts';
import { checkedRequest, descriptionText } from '../support/api/conformance.ts';
import { assertRefused, freeAddress, main, regent, start, tryRegent, type Background } from '../support/api/processes.ts';
import { until } from '../support/deadline.ts';

const name = `api${process.pid.toString(36)}`;
const folder = mkdtempSync(join(tmpdir(), 'regent-api-'));
const socket = join(folder, 'run/api.sock');
const config = join(folder, 'regent.yaml');
const keyFile = join(folder, 'key');
const etcdUrl = `http://${await freeAddress()}`;
const apiListen = await freeAddress();
const endpoint = `https://${apiListen}`;
const unavailable = createServer((_, response) => response.writeHead(503).end()).listen(0, '127.0.0.1');
await once(unavailable, 'listening');
const unavailableAt = `127.0.0.1:${(unavailable.address() as AddressInfo).port}`;
const api = new ApiClient({ socket });
const started: Background[] = [];
let daemon: Background;

async function startDaemon(awaited: string): Promise<Background> {
  // The settings come through a pipe, and the empty compile cache would make the daemon restart itself.
  const script = 'NODE_COMPILE_CACHE="$3" exec "$0" "$1" run --config <(cat "$2")';
  const program = start('bash', '-c', script, process.execPath, main, config, join(folder, 'cache'));
  started.push(program);
  await until(awaited, () => program.output().includes(awaited), 90_000, 50).catch(() => assert.fail(program.output()));
  return program;
}

const issue = async (): Promise<string> => (await api.call(issueCredentials, { user: 'test', days: 1 })).credentials;
const overTls = (credentials: string): ApiClient => new ApiClient({ endpoints: [endpoint], credentials });

function statusCode(options: RequestOptions): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    get(`${endpoint}/v1/status`, { agent: false, ...options }, (response) => resolve(response.resume().statusCode)).on('error', reject);
  });
}

before(async () => {
  const urls = [
    `--listen-client-urls=${etcdUrl}`,
    `--advertise-client-urls=${etcdUrl}`,
    `--listen-peer-urls=http://${await freeAddress()}`,
  ];
  const etcd = start(join(cacheDirectory(), 'bin/etcd'), `--data-dir=${folder}/etcd`, '--unsafe-no-fsync', ...urls);
  started.push(etcd);
  await until('etcd serves', () => etcd.output().includes('ready to serve client requests'), 60_000, 50);
  const infrastructure = {
    mesos: `http://${unavailableAt}`,
    'infra-etcd': etcdUrl,
    network: 'test',
    'network-policy': 'off',
    image: 'test',
  };
  writeFileSync(
    config,
    stringify({ name, socket, listen: unavailableAt, 'key-file': keyFile, 'api-listen': apiListen, ...infrastructure }),
  );
  daemon = await startDaemon('serving the API on TLS');
});

after(async () => {
  for (const program of started.toReversed()) await program.stop();
  unavailable.close();
  rmSync(folder, { recursive: true, force: true });
});

test('the daemon serves the committed description on a private socket', async () => {
  assert.deepEqual((await checkedRequest(socket, 'GET /v1/openapi.json')).body, JSON.parse(descriptionText));
  assert.equal(statSync(socket).mode & 0o077, 0);
});

test('responses match the description', async () => {
  for (const [line, input] of [
    ['GET /v1/status'],
    ['GET /v1/tokens'],
    ['GET /v1/settings'],
    ['GET /v1/history'],
    ['GET /v1/logs?lines=2'],
    ['POST /v1/rotate'],
    ['POST /v1/orders', { type: 'agent.undrain', hostname: 'a', comment: 'unknown fields are tolerated here' }],
    ['POST /v1/ssh/certificate', { publicKey: makeKeyPair('test').publicKey, user: 'root' }],
    ['POST /v1/credentials', { user: 'test', days: 1 }],
  ] as const) {
    const { status, body } = await checkedRequest(socket, line, input);
    assert.deepEqual([status, body.error], [200, undefined], line);
  }
});

test('bad requests get a JSON error that names the problem', async () => {
  for (const [line, input, expected, message] of [
    ['GET /v2/status', undefined, 404, /no such route/],
    ['GET /v1/tear-down', undefined, 405, /does not support GET/],
    ['GET /v1/logs?lines=many', undefined, 400, /lines must be integer/],
    ['GET /v1/ssh/tunnel?container=a', undefined, 400, /Upgrade: tcp/],
    ['POST /v1/orders', '{"type":', 400, /not JSON/],
    ['POST /v1/credentials', 'null', 400, /must be object/],
    ['POST /v1/switchover', { candidate: 'nobody' }, 400, /no container is called "nobody"/],
    ['POST /v1/orders', { type: 'cluster.tearDown' }, 400, /type must be one of cluster.pause, .*etcd.recover/],
    ['POST /v1/orders', {}, 400, /type must be one of/],
    ['POST /v1/orders', 'null', 400, /must be object/],
    ['POST /v1/orders', { type: 'cluster.scale' }, 400, /missing field "size"/],
    ['POST /v1/orders', { type: 'agent.drain', agent: 'a' }, 400, /missing field "hostname"/],
    ['POST /v1/orders', { type: 'cluster.scale', size: 99 }, 400, /size must be <= 9/],
    ['POST /v1/orders', ' '.repeat(3 * maxBodyBytes), 413, /exceeds/],
    ['POST /v1/credentials', { user: 'a', days: 1, role: 'viewer' }, 400, /unknown field "role"/],
    ['POST /v1/ssh/certificate', { publicKey: 'ssh-ed25519 AAAA', user: 'root' }, 400, /publicKey/],
  ] as const) {
    const { status, body } = await checkedRequest(socket, line, input);
    assert.equal(status, expected, line);
    assert.match(body.error?.message ?? '', message);
    if (line === 'POST /v1/orders') assert.deepEqual([typeof body['state'], body['isTaken']], ['string', false]);
  }
});

test('a tunnel accepts only the name of a container', async () => {
  await assert.rejects(api.tunnel(openSshTunnel, { container: unavailableAt }), {
    code: 'REGENT_USAGE',
    message: /no container is called/,
  });
});

test('issued credentials work from a configuration file, past an endpoint that is not the daemon', async () => {
  const credentials = join(folder, 'operator.pem');
  await regent('credentials', '--config', config, credentials);
  assert.equal(statSync(credentials).mode & 0o777, 0o600);
  const pem = readFileSync(credentials, 'utf8');
  await assertRefused(['credentials', '--config', config, credentials], 2, /already exists/);
  assert.equal(readFileSync(credentials, 'utf8'), pem);
  const workstation = join(folder, 'workstation.yaml');
  writeFileSync(workstation, stringify({ endpoint: [`https://${unavailableAt}`, endpoint], credentials }));
  assert.equal(await regent('token', '--config', workstation), (await checkedRequest(socket, 'GET /v1/tokens')).body['jupyter']);
});

test('TLS admits only valid client certificates of the API', async () => {
  const ca = await issue();
  const store = createClusterStore({ endpoints: [etcdUrl], clusterName: name, keyFile, readOnly: true });
  const authority = async (secret: string): Promise<KeyedCertificate> =>
    JSON.parse(await store.secret(secret, () => assert.fail(secret))) as KeyedCertificate;
  const present = ({ certificate: cert, privateKey: key }: KeyedCertificate): Promise<unknown> => statusCode({ ca, cert, key });
  const client = { subject: 'root', uses: ['client'] } as const;
  const own = await authority('api-ca');
  assert.equal(await present(issueCertificate(own, client)), 200);
  await assert.rejects(statusCode({ ca }), 'no certificate');
  await assert.rejects(present(issueCertificate(await authority('etcd-ca'), client)), "the cluster's etcd CA");
  await assert.rejects(present(issueCertificate(makeTlsAuthority(`API of ${name}`), client)), 'another cluster of the same name');
  await assert.rejects(present(issueCertificate(own, { ...client, uses: ['server'] })), 'a server certificate');
  await assert.rejects(present(issueCertificate(own, { ...client, validForMs: -60_000 })), 'expired');
  assert.equal(await statusCode({ ca, cert: ca, key: ca, headers: { origin: 'https://example.org' } }), 403);
  await assert.rejects(overTls(ca).call(issueCredentials, { user: 'more', days: 1 }), { code: 'REGENT_FORBIDDEN' });
});

test('revocation closes open connections and refuses new ones', async () => {
  const client = overTls(await issue());
  let log = '';
  const closed = assert.rejects(
    client.stream(readLog, { follow: true }, ({ line }) => (log += line)),
    { code: 'REGENT_NO_DAEMON' },
  );
  await until('the log is followed', () => log !== '');
  await api.call(issueCredentials, { user: 'followed', days: 1 });
  await until('a new line arrives', () => log.includes('"user":"followed"'));
  await api.call(revokeCredentials, undefined);
  await closed;
  await assert.rejects(client.status(), { code: 'REGENT_CREDENTIALS' });
  assert.equal((await overTls(await issue()).status()).name, name);
});

test('commands refuse what they cannot do, and their hints repeat the selection', async () => {
  await assertRefused(['pause', '--socket', socket, '--name', 'other'], 2, /manages the cluster api\w+, not other/);
  await assertRefused(['chaos', 'partition', '--config', config], 2, /needs a local cluster/);
  await assertRefused(['chaos', 'kill-leader', '--yes', '--config', config], 1, /the cluster is not healthy/);
  await assertRefused(['switchover', '--config', config], 1, /cannot switch over: etcd has no leader/);
  await assertRefused(['down', '--purge', '--socket', socket], 2, new RegExp(`regent down --socket ${socket}\``));
  await assertRefused(['down', '--config', config], 1, /not connected to Mesos/);
  await assertRefused(['drain', 'a', '--timeout', '1', '--config', config], 1, new RegExp(`timed out[^]*--watch --config ${config}\``));
  await assertRefused(['gateway', '--config', config], 3, /no IPv4 pool/);
});

test('down does not tear down a cluster that only the environment selects', async () => {
  const env = { ...process.env, REGENT_NAME: name, REGENT_SOCKET: socket };
  const { exitCode, stderr } = await tryCommand(process.execPath, [main, 'down', '--force'], { env });
  assert.equal(exitCode, 0, stderr);
  assert.match(stderr, /pass --config, --socket or --endpoint/);
  assert.match((await api.status()).state, /^managing/);
});

test('a second daemon takes over the socket and the TLS port only when it becomes active', async () => {
  const client = overTls(await issue());
  const { pid } = await api.status();
  const waiting = client.until((status) => status.pid !== pid);
  const second = await startDaemon('daemon started');
  assert.equal((await api.status()).pid, pid);
  await daemon.stop();
  daemon = second;
  assert.notEqual((await waiting).pid, pid, 'a waiting command survives the takeover');
  assert.equal((await api.status()).pid, (await client.status()).pid);
});

test('an endpoint without TLS is named as such', async () => {
  const client = new ApiClient({ endpoints: [`https://${unavailableAt}`], credentials: await issue() });
  await assert.rejects(client.status(), { code: 'REGENT_NO_DAEMON', message: /does not serve TLS$/, next: /api-listen/ });
});

test('the status reports a TLS port that is taken, until it is free', async (t) => {
  await daemon.stop();
  const occupant = createServer().listen(Number(new URL(endpoint).port), '127.0.0.1');
  t.after(() => occupant.close());
  await once(occupant, 'listening');
  daemon = await startDaemon('api.listen_failed');
  const { apiListenError } = await until('the socket is served', () => api.status().catch(() => null));
  assert.match(apiListenError ?? '', /EADDRINUSE/);
  occupant.close();
  await until('the error is cleared', async () => (await api.status()).apiListenError === undefined, 30_000, 100);
});

test('a readiness check without a cluster or daemon reports that it is not ready', async () => {
  for (const [option, value, reason] of [
    ['--name', `${name}x`, 'cluster_stopped'],
    ['--socket', join(folder, 'absent.sock'), 'daemon_unreachable'],
  ] as const) {
    const { exitCode, stdout } = await tryRegent('status', '--check', '--json', option, value);
    assert.partialDeepStrictEqual({ exitCode, ...JSON.parse(stdout) }, { exitCode: 1, ready: false, reason });
  }
});

test('a teardown is answered before the daemon exits', async () => {
  await api.until(({ tags }) => tags.includes('managing'));
  assert.deepEqual(await checkedRequest(socket, 'POST /v1/tear-down'), { status: 200, body: {} });
  assert.equal(await daemon.exited, 0);
  assert.equal(existsSync(socket), false);
});
