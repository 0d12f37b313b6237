import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { Finding } from '../../src/host/checks/result.ts';
import { clusterPaths } from '../../src/modes/local/description.ts';
import { resourcesOf } from '../../src/protocols/calico/resources.ts';
import { command, tryCommand } from '../../src/util/process.ts';
import { Cluster } from './mesos/cluster.ts';
import { listening, TestEtcd } from './servers.ts';

const main = join(import.meta.dirname, '../../src/bin/regent.ts');
const folder = mkdtempSync(join(tmpdir(), 'regent-doctor-'));
const name = `doctor${process.pid.toString(36)}`;
/** Occupies a port, and drops every connection. */
const broken = createServer((socket) => socket.destroy());
const address = `127.0.0.1:${await listening(broken)}`;
after(() => {
  broken.close();
  rmSync(folder, { recursive: true });
});

/** Returns one line per finding: status, id, message and fix. */
async function doctor(config: object, expectedExitCode: number, env = process.env): Promise<string> {
  const file = join(folder, 'regent.yaml');
  writeFileSync(file, JSON.stringify({ name, listen: address, ...config }));
  const { exitCode, stdout, stderr } = await tryCommand(process.execPath, [main, 'doctor', '--no-trial', '--json', '--config', file], {
    env,
  });
  assert.equal(exitCode, expectedExitCode, stdout + stderr);
  const { ok, checks } = JSON.parse(stdout) as { ok: boolean; checks: Finding[] };
  assert.equal(ok, exitCode === 0);
  return checks.map((check) => `${check.status} ${check.id}: ${check.message} -> ${check.status === 'ok' ? '' : check.fix}`).join('\n');
}

const idsOf = (report: string): string => Array.from(report.matchAll(/^(?:ok|warning|error|skipped) (\S+):/gm), ([, id]) => id).join(' ');

test('a local cluster and a run deployment get their released checks, in the released order', async () => {
  const common = { metrics: address, 'tls-cert': join(folder, 'absent'), 'tls-key': join(folder, 'absent'), 'backup-repository': folder };
  assert.equal(
    // The keyring is reported only on a host that lacks it, and etcd only once it is built.
    idsOf(await doctor(common, 1))
      .replace(' keyring', '')
      .replace(/ etcd$/, ''),
    'settings root cpu memory state-disk state-exec cache-disk programs forwarding networking overlay fuse cgroups ' +
      'tls-cert restic backup listen metrics port-2379 port-2380 port-5050 pool',
  );
  const url = `http://${address}`;
  const infraEtcd = { 'infra-etcd': url, 'infra-etcd-cert': common['tls-cert'], 'infra-etcd-key': common['tls-key'] };
  assert.equal(
    idsOf(await doctor({ ...common, ...infraEtcd, mesos: url, 'key-file': join(folder, 'absent'), socket: join(folder, 'socket') }, 1)),
    'settings required-settings key-file socket listen metrics tls-cert mesos restic backup infra-etcd-cert infra-etcd calico',
  );
});

test('all problems of a host are reported at once, each with its fix, and nothing is created', async () => {
  const bin = join(folder, 'bin');
  mkdirSync(bin);
  writeFileSync(join(bin, 'docker'), '#!/bin/sh\nexec podman "$@"\n', { mode: 0o755 });
  const report = await doctor({ nodes: 99, cpus: 'many', mem: 1_000_000, 'backup-repository': folder }, 1, { ...process.env, PATH: bin });
  assert.match(report, /error settings: .*nodes/);
  assert.match(report, /error settings: .*cpus/);
  assert.match(report, /warning memory: .* -> .*--mem/);
  assert.match(report, /error programs: .*ssh.* -> .*openssh-client/);
  assert.match(report, /error docker: .* -> .*podman-docker/);
  assert.match(report, /error backup: .*password/);
  assert.match(report, /error restic: missing/);
  assert.match(report, /error listen: .*in use -> .*--listen/);
  assert.deepEqual(Object.values(clusterPaths(name)).filter(existsSync), []);
});

test("the etcd of the user's own image is reported as not checked, with the release that it needs", async () => {
  const run = { 'infra-etcd': `http://${address}`, 'key-file': join(folder, 'absent'), image: 'regent-node:0123456789ab' };
  assert.doesNotMatch(await doctor({ nodes: 99, ...run }, 1), /image-etcd/);
  for (const config of [{ image: join(folder, 'own.tar') }, { ...run, image: 'own:1' }])
    assert.match(await doctor(config, 1), /^skipped image-etcd: .*own.* -> .*3\.5\.37/m);
});

test('a backup schedule without a repository gets a warning', async () => {
  const report = await doctor({ 'backup-interval': 'daily', 'backup-keep': 3 }, 1);
  assert.match(report, /warning backup: .*backup-interval, backup-keep.* -> .*backup-repository/);
});

test('a taken metrics port is reported', async () => {
  assert.match(await doctor({ listen: '127.0.0.1:1', metrics: address }, 1), /error metrics: .*in use/);
});

test('all problems of a run deployment are reported at once', async () => {
  const [keyFile = '', cert = '', key = ''] = ['open.key', 'cert.pem', 'key.pem'].map((file) => join(folder, file));
  writeFileSync(keyFile, Buffer.alloc(32), { mode: 0o644 });
  await command('openssl', ['req', '-x509', '-newkey=ed25519', '-nodes', '-days=2', '-subj=/CN=test', '-out', cert, '-keyout', key]);
  const url = `http://${address}`;
  const report = await doctor(
    { mesos: url, 'infra-etcd': url, 'key-file': keyFile, socket: join(cert, 'socket'), 'tls-cert': cert, 'tls-key': key },
    1,
  );
  assert.match(report, /error required-settings: missing: network, image/);
  assert.match(report, /error key-file: .* -> .*chmod 600/);
  assert.match(report, /warning tls-cert: .*expires.* -> Renew/);
  for (const id of ['mesos', 'infra-etcd', 'socket']) assert.match(report, new RegExp(`error ${id}: .+ -> .+`));
  assert.doesNotMatch(report, /programs|cgroups/);
});

test('a wrong secret is an error if only the scheduler API authenticates, also beside a master that is down', async (t) => {
  const master = createHttpServer((request, response) => {
    request.resume();
    if (request.url !== '/api/v1/scheduler') response.end('{"type":"GET_AGENTS","get_agents":{}}');
    else response.writeHead(request.headers.authorization === `Basic ${btoa('regent:right')}` ? 400 : 401).end('401 Unauthorized.');
  });
  t.after(() => master.close());
  const mesos = `http://127.0.0.1:${await listening(master)},http://${address}`;
  const withSecret = (secret: string): Promise<string> => {
    const file = join(folder, 'secret');
    writeFileSync(file, secret, { mode: 0o600 });
    return doctor({ mesos, network: 'calico', 'mesos-principal': 'regent', 'mesos-secret-file': file }, 1);
  };
  assert.match(
    await withSecret('wrong'),
    /error mesos: .*scheduler API: 401 Unauthorized.*-> Correct mesos-principal and mesos-secret-file/,
  );
  assert.match(await withSecret('right'), /error mesos: Mesos has no active agent/);
});

test('a working deployment passes, and neither its key file nor an etcd key is written', async (t) => {
  const etcd = await TestEtcd.start();
  t.after(() => etcd.stop());
  const mesos = await Cluster.start();
  t.after(() => mesos.end());
  await etcd.client.put(`${resourcesOf('ippools')}default`, '{}');
  const original = await etcd.client.list('/');
  const keyFile = join(folder, 'new.key');
  const report = await doctor(
    { mesos: mesos.url, 'infra-etcd': [etcd.url, `http://${address}`], 'key-file': keyFile, network: 'calico', image: 'node' },
    0,
  );
  assert.match(report, /warning mesos: active agents: 1/);
  assert.ok(report.includes(`warning infra-etcd: ${address}`), report);
  assert.match(report, /ok calico/);
  assert.deepEqual(await etcd.client.list('/'), original);
  assert.equal(existsSync(keyFile), false);
});
