/** Settings, size, tokens and logs of one real cluster, through `down`, a power loss and `--reset`. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { Agent, fetch } from 'undici';
import { configPath } from '../../src/targets/local/access/cluster-files.ts';
import { readRig } from '../../src/targets/local/description.ts';
import { leftovers } from '../../src/targets/local/down.ts';
import { freePort, start } from '../contract/own.ts';
import { slowTest } from '../extent.ts';
import { until } from '../patience.ts';
import { losePower, startMachineAnew } from './losses.ts';

const name = `set${process.pid.toString(36)}`;
const folder = mkdtempSync(join(tmpdir(), 'regent-saved-'));
const requirements = join(folder, 'requirements.txt');

interface Result {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

interface Started {
  readonly jupyterUrl: string;
  readonly inspectorUrl: string;
  readonly token: string;
  readonly authorityFile: string | null;
  readonly nodes: readonly { readonly containerId: string }[];
}

function attempt(command: string, ...args: readonly string[]): Promise<Result> {
  const argv = [join(import.meta.dirname, '../../src/cli/main.ts'), command, '--name', name, ...args];
  return new Promise((resolve) => {
    execFile(process.execPath, argv, (error, out, err) => resolve({ status: error === null ? 0 : Number(error.code ?? -1), out, err }));
  });
}

async function regent(command: string, ...args: readonly string[]): Promise<string> {
  const { status, out, err } = await attempt(command, ...args);
  assert.equal(status, 0, err);
  return out;
}

const up = async (...args: readonly string[]): Promise<Started> => JSON.parse(await regent('up', '--json', ...args)) as Started;

async function memoryMib({ nodes }: Started): Promise<readonly number[]> {
  const limits = await regent('docker', 'inspect', '-f', '{{.HostConfig.Memory}}', ...nodes.map(({ containerId }) => containerId));
  return limits
    .trim()
    .split('\n')
    .map((bytes) => Number(bytes) / 1024 ** 2);
}

let first: Started;
/** Trusts only the authority of the first `up`. */
let dispatcher: Agent;

async function get(url: string, path: string, scheme: string): Promise<Buffer> {
  const authorization = `${scheme} ${new URL(url).searchParams.get('token')}`;
  const response = await fetch(new URL(path, url), { dispatcher, headers: { authorization, connection: 'close' } });
  assert.equal(response.status, 200);
  return Buffer.from(await response.arrayBuffer());
}

async function assertSameAccess({ jupyterUrl, inspectorUrl }: Started): Promise<void> {
  assert.deepEqual([jupyterUrl, inspectorUrl], [first.jupyterUrl, first.inspectorUrl]);
  assert.match(String(await get(jupyterUrl, '/api/me', 'token')), /"identity"/);
}

before(async () => {
  // An empty list needs no image build.
  writeFileSync(requirements, '\n');
  first = await up('--tls', '--mem', '700', '--allow-control', '--standby', 'cold', '--requirements', requirements);
  dispatcher = new Agent({ connect: { ca: readFileSync(first.authorityFile ?? '') } });
});
after(async () => {
  rmSync(folder, { recursive: true });
  await attempt('down', '--purge');
});

test('a running cluster refuses changes that it cannot apply, and keeps its image', async () => {
  const config = readFileSync(configPath(name), 'utf8');
  await up('--requirements', requirements);
  writeFileSync(requirements, 'six\n');
  for (const change of [
    ['--requirements', requirements],
    ['--unset', 'requirements'],
    ['--host-names', 'lab'],
    ['--no-tls'],
    ['--reset'],
  ]) {
    const { status, err } = await attempt('up', ...change);
    assert.equal(status, 2, `${change.join(' ')}: ${err}`);
    assert.ok(err.includes(`\`./regent down --name ${name}\``), err);
  }
  assert.match((await attempt('up')).err, /requirements.txt has changed, but the running cluster keeps its image/);
  assert.equal(readFileSync(configPath(name), 'utf8'), config);
});

test('a gateway with the command line of 8e28db5 serves Jupyter', async (t) => {
  const listen = `127.0.0.1:${await freePort()}`;
  const args = ['--name', name, '--etcd', `http://${readRig(name)?.hostAddress}:2379`, '--listen', listen];
  const gateway = start(process.execPath, [join(import.meta.dirname, '../../src/gateway/main.ts'), ...args]);
  t.after(() => gateway.child.kill());
  await until('the gateway opens the route', () => gateway.output().includes('"event":"open"'));
  assert.match(String(await get(`http://${listen}/?token=${first.token}`, '/api/me', 'token')), /"identity"/);
});

test('hints in status, the daemon log and the inspector name the cluster', async () => {
  await regent('pause');
  const recording = await get(first.inspectorUrl, '/recording', 'Bearer');
  const outputs = [
    await regent('status'),
    await regent('status', '--json'),
    await regent('logs', 'daemon'),
    String(recording[0] === 0x1f ? gunzipSync(recording) : recording),
  ];
  await regent('resume');
  for (const output of outputs) {
    const hints = [...output.matchAll(/`\.\/regent (?!image)[^`]*`/g)].map(([hint]) => hint);
    assert.ok(hints.includes(`\`./regent resume --name ${name}\``), hints.join());
    assert.deepEqual(
      hints.filter((hint) => !hint.includes(`--name ${name}`)),
      [],
    );
  }
});

test('settings, size, URLs, tokens and logs survive down and up', async () => {
  rmSync(requirements);
  await regent('scale', '4');
  const log = await regent('logs', 'daemon');
  await regent('down');
  assert.ok((await regent('logs', 'daemon')).startsWith(log));
  assert.equal((await attempt('up', '--agents', '2', '--mem', '900')).status, 2, 'a refused up saves nothing');
  const started = await up();
  assert.deepEqual(await memoryMib(started), [700, 700, 700, 700]);
  await assertSameAccess(started);
  assert.ok((await regent('logs', 'daemon')).startsWith(log));
});

slowTest('they survive a power loss, and options override them', async () => {
  const log = await regent('logs', 'daemon');
  await losePower(name);
  await startMachineAnew(name);
  const started = await up('--mem', '600', '--no-allow-control');
  assert.deepEqual(await memoryMib(started), [600, 600, 600, 600]);
  await assertSameAccess(started);
  assert.equal((await attempt('inspect', '--control')).status, 2);
  assert.ok((await regent('logs', 'daemon')).startsWith(log));
});

slowTest('--reset forgets the settings and the size, and keeps the token', async () => {
  await regent('down');
  const { jupyterUrl, nodes, token } = await up('--reset', '--standby', 'cold');
  assert.deepEqual([new URL(jupyterUrl).protocol, nodes.length, token], ['http:', 3, first.token]);
});

test('down --purge of a stopped cluster removes its settings and logs', async () => {
  await regent('down');
  await regent('down', '--purge', '--yes');
  assert.deepEqual(await leftovers(name), []);
});
