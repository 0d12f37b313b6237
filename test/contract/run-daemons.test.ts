// @tags ci
/** Real daemons of `run` on a real etcd and the embedded Mesos master. There are no agents, so there are no containers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { stringify } from 'yaml';
import { ApiClient } from '../../src/api/client.ts';
import { createBackup } from '../../src/api/routes/backups.ts';
import { listAgents } from '../../src/api/routes/diagnostics.ts';
import type { ClusterStatus } from '../../src/domain/monitoring/status.ts';
import type { Finding } from '../../src/host/checks/result.ts';
import { cacheDirectory } from '../../src/host/image/image.ts';
import { checkedRequest } from '../support/api/conformance.ts';
import { assertRefused, freeAddress, regent, start, startRegent, tryRegent, type Background } from '../support/api/processes.ts';
import { until, within } from '../support/deadline.ts';
import { mountFrozen } from '../support/hanging-mount.ts';

const name = `run${process.pid.toString(36)}`;
const folder = mkdtempSync(join(tmpdir(), 'regent-run-'));
const [etcdAt, masterAt, listen] = [await freeAddress(), await freeAddress(), await freeAddress()];
const started: Background[] = [];
const socketOf = (id: string): string => join(folder, `${id}.sock`);
const statusOf = (id: string): Promise<ClusterStatus> => new ApiClient({ socket: socketOf(id) }).status();
let first: Background;

function secretFile(secret: string): string {
  writeFileSync(join(folder, secret), secret, { mode: 0o600 });
  return join(folder, secret);
}

/** Writes the configuration of the daemon `id`, and returns the option that names it. */
function config(id: string, principal: string, secret = 'right'): readonly string[] {
  const mesos = { mesos: `http://${masterAt}`, 'mesos-principal': principal, 'mesos-secret-file': secretFile(secret) };
  return writeConfig(id, `${principal}-${secret}`, mesos);
}

function writeConfig(id: string, variant: string, mesos: Readonly<Record<string, string>>): readonly string[] {
  const file = join(folder, `${id}-${variant}.yaml`);
  const others = { 'infra-etcd': `http://${etcdAt}`, network: 'test', 'network-policy': 'off', image: 'test', inspect: 'off' };
  writeFileSync(file, stringify({ name, socket: socketOf(id), listen, 'key-file': join(folder, 'key'), ...mesos, ...others }));
  return ['--config', file];
}

const awaitStatus = (id: string, isReached: (status: ClusterStatus) => boolean): Promise<unknown> =>
  until(`the daemon ${id} reaches its state`, () => statusOf(id).then(isReached, () => false), 90_000, 100);

function startDaemon(options: readonly string[]): Background {
  const daemon = startRegent('run', ...options);
  started.push(daemon);
  return daemon;
}

before(async () => {
  const urls = [`--listen-client-urls=http://${etcdAt}`, `--advertise-client-urls=http://${etcdAt}`];
  const peers = `--listen-peer-urls=http://${await freeAddress()}`;
  const etcd = start(join(cacheDirectory(), 'bin/etcd'), `--data-dir=${folder}/etcd`, '--unsafe-no-fsync', ...urls, peers);
  const credentials = join(folder, 'credentials.json');
  writeFileSync(credentials, JSON.stringify({ credentials: ['old', 'new'].map((principal) => ({ principal, secret: 'right' })) }));
  const program = join(import.meta.dirname, '../../src/stand-ins/mesos/master.ts');
  const flags = ['--ip', '127.0.0.1', '--port', masterAt.replace(/.*:/, ''), '--work-dir', join(folder, 'master')];
  started.push(etcd, start(process.execPath, program, ...flags, '--credentials', credentials));
  await until('etcd serves', () => etcd.output().includes('ready to serve client requests'), 60_000, 50);
  first = startDaemon(config('first', 'old'));
  await awaitStatus('first', ({ tags }) => tags.includes('subscribed'));
});

after(async () => {
  for (const program of started.toReversed()) await program.stop();
  rmSync(folder, { recursive: true, force: true });
});

test('doctor, apply and a starting daemon refuse another principal, and give the steps', async () => {
  const examine = async (principal: string): Promise<Finding | undefined> => {
    const { stdout } = await tryRegent('doctor', '--json', ...config('first', principal));
    return (JSON.parse(stdout) as { checks: Finding[] }).checks.find(({ id }) => id === 'mesos-principal');
  };
  assert.equal((await examine('old'))?.status, 'ok');
  assert.match(JSON.stringify(await examine('new')), /"error".*principal \\"old\\".*\\"new\\".*regent down/);
  await assertRefused(['apply', ...config('first', 'new')], 2, /principal "old".*"new"[^]*regent down/);
  const daemon = startDaemon(config('second', 'new'));
  await until('the daemon refuses', () => /principal "old".*"new"[^]*regent down/.test(daemon.output()), 60_000, 100);
  assert.equal(await daemon.exited, 2);
});

test('a daemon without a principal starts behind a proxy that adds the login, and doctor only warns', async (context) => {
  const proxy = createServer((incoming, response) => {
    const headers = { ...incoming.headers, authorization: `Basic ${btoa('old:right')}` };
    const outgoing = request(`http://${masterAt}${incoming.url}`, { method: incoming.method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    incoming.pipe(outgoing.on('error', () => response.destroy()));
  }).listen(0, '127.0.0.1');
  context.after(() => proxy.close().closeAllConnections());
  await once(proxy, 'listening');
  const options = writeConfig('proxied', 'none', { mesos: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` });
  const { checks } = JSON.parse((await tryRegent('doctor', '--json', ...options)).stdout) as { checks: Finding[] };
  assert.match(JSON.stringify(checks.find(({ id }) => id === 'mesos-principal')), /"warning".*principal \\"old\\".*proxy/);
  const daemon = startDaemon(options);
  await awaitStatus('proxied', ({ standby }) => standby !== undefined);
  await daemon.stop();
});

test('config knows the default of mem, from which it tells an applied value', async () => {
  const mem = async (): Promise<unknown> => {
    const { settings } = JSON.parse(await regent('config', '--json', ...config('first', 'old'))) as { settings: { key: string }[] };
    return settings.find(({ key }) => key === 'mem');
  };
  assert.partialDeepStrictEqual(await mem(), { value: '1024', origin: 'default' });
});

test('a standby says so, and sends the commands that it cannot serve to the active daemon', async () => {
  const options = config('second', 'old', 'wrong');
  startDaemon(options);
  await awaitStatus('second', ({ standby }) => standby !== undefined);
  const { pid } = await statusOf('first');
  const { body } = await checkedRequest(socketOf('second'), 'GET /v1/status');
  assert.partialDeepStrictEqual(body, { state: 'acquiringLease', whole: false, standby: { activeHost: hostname(), activePid: pid } });
  const text = await regent('status', ...options);
  assert.match(text, new RegExp(`^Cluster +${name}: standing by\nActive +the daemon on ${hostname()} \\(pid ${pid}\\)`));
  assert.doesNotMatch(text, /unavailable|Problems/);
  assert.match((await tryRegent('status', '--check', ...options)).stdout, /^not ready: the gateway .* standing by/);
  for (const command of ['pause', 'verify', 'down']) await assertRefused([command, ...options], 1, /is standing by.*\(pid \d+\)/);
  assert.equal(await regent('token', ...options), await regent('token', ...config('first', 'old')));
});

test('a daemon that Mesos refuses reports the refusal, and not an unreachable master', async () => {
  await first.stop();
  await awaitStatus('second', ({ decisions }) => decisions.some(({ code }) => code.startsWith('mesos.')));
  const { decisions, standby, mesosRefusal } = await statusOf('second');
  assert.equal(standby, undefined);
  assert.deepEqual([...new Set(decisions.map(({ code }) => code).filter((code) => code.startsWith('mesos.')))], ['mesos.refused']);
  assert.match(mesosRefusal ?? '', /401 Authentication required/);
  const text = await regent('status', '--socket', socketOf('second'));
  assert.match(text, /Problems:\n {2}- Mesos refuses .*401 Authentication required.*mesos-secret-file/);
  assert.doesNotMatch(text, /unreachable|a Mesos master leads|regent ssh/);
  await assertRefused(['down', '--socket', socketOf('second')], 1, /Mesos refuses its daemon: .*401/);
  await started.at(-1)?.stop();
});

test('after `down`, which warns of nothing, a daemon registers under another principal', async () => {
  const daemon = startDaemon(config('third', 'old'));
  await awaitStatus('third', ({ tags }) => tags.includes('subscribed'));
  await regent('down', '--force', ...config('third', 'old'));
  assert.equal(await daemon.exited, 0);
  assert.doesNotMatch(daemon.output(), /mesos\.teardown_failed/);
  startDaemon(config('third', 'new'));
  await awaitStatus('third', ({ tags }) => tags.includes('subscribed'));
});

const needsRoot = { skip: process.getuid?.() !== 0 && 'mounts need root' };

test('a daemon starts, reports a failed backup and exits, while the mounts of its files hang', needsRoot, async () => {
  const [early, late] = [join(folder, 'early'), join(folder, 'late')];
  mkdirSync(late);
  writeFileSync(join(late, 'secret'), 'right', { mode: 0o600 });
  await using _early = await mountFrozen(early);
  const keys = ['--key-file', join(late, 'key'), '--mesos-secret-file', join(late, 'secret')];
  const tls = ['--tls-cert', join(early, 'cert'), '--tls-key', join(early, 'key')];
  const backups = ['--backup-repository', join(early, 'backups'), '--backup-password-file', secretFile('backups')];
  const daemon = startDaemon([...config('hung', 'old'), '--name', `${name}h`, ...keys, ...tls, ...backups, '--backup-interval', 'off']);
  await awaitStatus('hung', ({ tags }) => tags.includes('subscribed'));
  await using _late = await mountFrozen(late);
  const api = new ApiClient({ socket: socketOf('hung') });
  await assert.rejects(
    api.stream(createBackup, {}, () => undefined),
    { code: 'REGENT_PATH_HANGS' },
  );
  assert.deepEqual(await api.call(listAgents, undefined), { agents: [] });
  await within('the daemon exits', daemon.stop());
  assert.equal(await daemon.exited, 0);
});
