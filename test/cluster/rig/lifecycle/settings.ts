/** Settings, size, tokens and logs of a cluster: while it runs, and across `down`, a power loss and `--reset`. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { Agent, fetch } from 'undici';
import { configPath } from '../../../../src/modes/local/access/cluster-files.ts';
import { clusterPaths, servicesFolder } from '../../../../src/modes/local/description.ts';
import { stopService } from '../../../../src/modes/local/host/services.ts';
import { slow } from '../../../support/tags.ts';
import { losePower, rebootHost } from '../losses.ts';
import { name, regent, startCluster, tryRegent } from '../test-cluster.ts';
import { asRoot, idOf, members, read } from './etcd-client.ts';
import { memMib, requirements, resetRequirements } from './options.ts';

interface Started {
  readonly jupyterUrl: string;
  readonly inspectorUrl: string;
  readonly token: string;
  readonly authorityFile: string | null;
  readonly nodes: readonly { readonly containerId: string }[];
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

export function settingsTests(): void {
  before(async () => {
    first = await up();
    dispatcher = new Agent({ connect: { ca: readFileSync(first.authorityFile ?? '') } });
  });
  after(resetRequirements);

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
      const { exitCode, stderr } = await tryRegent('up', ...change);
      assert.equal(exitCode, 2, `${change.join(' ')}: ${stderr}`);
      assert.ok(stderr.includes(`\`./regent ${change[0] === '--reset' ? 'down' : `apply ${change.join(' ')}`} --name ${name}\``), stderr);
    }
    assert.match((await tryRegent('up')).stderr, /requirements.txt has changed, but the running cluster keeps its image/);
    assert.equal(readFileSync(configPath(name), 'utf8'), config);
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

  test('settings, size, URLs, tokens, logs and keys survive down and up, although the cluster is paused and Docker is down', async () => {
    rmSync(requirements);
    await asRoot('etcdctl put deleted x');
    await regent('scale', '4');
    const leader = idOf((await members())[0]);
    await regent('pause');
    await asRoot('etcdctl put paused kept && etcdctl del deleted', leader);
    const log = await regent('logs', 'daemon');
    await stopService(servicesFolder({ runDir: clusterPaths(name).run }), 'dockerd');
    await regent('down');
    assert.ok((await regent('logs', 'daemon')).startsWith(log));
    assert.equal((await tryRegent('up', '--agents', '2', '--mem', '900')).exitCode, 2, 'a refused up saves nothing');
    const started = await up();
    assert.deepEqual(await memoryMib(started), Array(4).fill(memMib));
    assert.deepEqual([await read('paused'), await read('deleted')], ['kept', '']);
    await assertSameAccess(started);
    assert.ok((await regent('logs', 'daemon')).startsWith(log));
  });

  test('they survive a power loss, and options override them', slow, async () => {
    const log = await regent('logs', 'daemon');
    await losePower(name);
    await rebootHost(name);
    const started = await up('--mem', '600', '--no-allow-control');
    assert.deepEqual(await memoryMib(started), [600, 600, 600, 600]);
    await assertSameAccess(started);
    assert.equal((await tryRegent('inspect', '--control')).exitCode, 2);
    assert.ok((await regent('logs', 'daemon')).startsWith(log));
  });

  test('--reset forgets the settings and the size, and keeps the token', slow, async () => {
    await regent('down');
    await startCluster(['--standby', 'cold']);
    const { jupyterUrl, nodes, token } = await up();
    assert.deepEqual([new URL(jupyterUrl).protocol, nodes.length, token], ['http:', 3, first.token]);
  });
}
