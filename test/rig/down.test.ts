/** `down` followed by `up` keeps every acknowledged etcd key and the tokens, or `down` refuses. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { rigPaths, servicesFolder } from '../../src/targets/local/description.ts';
import { leftovers } from '../../src/targets/local/down.ts';
import { blockReplication } from '../../src/targets/local/replication-block.ts';
import { stopService } from '../../src/targets/local/services.ts';
import { command, tryCommand, type CommandResult } from '../../src/util/process.ts';
import { shellQuote } from '../../src/util/shell.ts';
import { until } from '../patience.ts';

const name = `down${process.pid.toString(36)}`;
const main = join(import.meta.dirname, '../../src/cli/main.ts');
const services = servicesFolder({ runDir: rigPaths(name).run });
const slow = { timeoutMs: 400_000 };

interface Cluster {
  readonly token: string;
  readonly inspectorUrl: string;
  readonly dockerHost: string;
  readonly nodes: readonly { readonly containerId: string }[];
}

const argsOf = (args: readonly string[]): readonly string[] => [main, ...args, '--name', name, '--json'];
const regent = (...args: string[]): Promise<string> => command(process.execPath, argsOf(args), slow);
const tryRegent = (...args: string[]): Promise<CommandResult> => tryCommand(process.execPath, argsOf(args), slow);
const tokensOf = ({ token, inspectorUrl }: Cluster): readonly string[] => [token, new URL(inspectorUrl).search];

describe('down', () => {
  let cluster: Cluster;
  const up = async (): Promise<void> => {
    cluster = JSON.parse(await regent('up')) as Cluster;
  };
  const idOf = (node: number): string => cluster.nodes[node]?.containerId ?? '';
  const docker = (...args: string[]): Promise<string> => command('docker', ['-H', cluster.dockerHost, ...args]);
  const sh = async (node: number, script: string): Promise<string> => (await docker('exec', idOf(node), 'sh', '-c', script)).trim();
  const get = (key: string): Promise<string> => sh(0, `etcdctl get --print-value-only ${key}`);
  const purgeOnTerminal = (input: string): Promise<CommandResult> => {
    const line = [process.execPath, main, 'down', '--purge', '--name', name].map(shellQuote).join(' ');
    return tryCommand('script', ['--quiet', '--return', '--command', line, '/dev/null'], { ...slow, input });
  };

  before(async () => {
    await up();
  });
  after(() => regent('down', '--purge'));

  test('keeps the last acknowledged write of a client that never stops writing', async () => {
    const loop = 'n=1; while :; do etcdctl put counter $n >/dev/null && echo $n && n=$((n + 1)); done';
    const writer = tryCommand('docker', ['-H', cluster.dockerHost, 'exec', idOf(1), 'sh', '-c', loop], slow);
    await until('the client writes', async () => (await get('counter')) !== '');
    await regent('down');
    const acknowledged = Number((await writer).stdout.trim().split('\n').at(-1));
    await up();
    const restored = Number(await get('counter'));
    assert.ok(acknowledged > 0 && restored >= acknowledged, `acknowledged ${acknowledged}, restored ${restored}`);
  });

  test('keeps keys and tokens without a daemon and a quorum, if only a frozen member has the latest key', async () => {
    const tokens = tokensOf(cluster);
    const cookieSecret = await sh(0, 'cat /etc/regent/jupyter_cookie_secret');
    await stopService(services, 'daemon');
    const pid = (await docker('inspect', '--format', '{{.State.Pid}}', idOf(2))).trim();
    const isolate = 'table ip lag { chain input { type filter hook input priority 0; iif != lo drop; }; }';
    await command('nsenter', [`--target=${pid}`, '--net', 'nft', isolate]);
    await sh(1, 'etcdctl put latest kept');
    await docker('pause', idOf(1));
    await docker('kill', idOf(0));
    await regent('down');
    await up();
    assert.equal(await get('latest'), 'kept');
    assert.deepEqual(tokensOf(cluster), tokens);
    assert.equal(await sh(0, 'cat /etc/regent/jupyter_cookie_secret'), cookieSecret);
  });

  test('keeps the keys of a paused cluster whose Docker engine is down', async () => {
    await regent('pause');
    await sh(0, 'etcdctl put paused kept && etcdctl del latest');
    await stopService(services, 'dockerd');
    await regent('down');
    await up();
    assert.deepEqual([await get('paused'), await get('latest')], ['kept', '']);
  });

  test('is undone by up if it was interrupted while replication was blocked', async () => {
    await stopService(services, 'daemon');
    await blockReplication(name);
    await assert.rejects(sh(0, 'etcdctl --command-timeout=1s put blocked 1'));
    await up();
    assert.equal(await sh(0, 'etcdctl put blocked 2'), 'OK');
  });

  test('with --purge asks on a terminal, and the default is no', async () => {
    const { exitCode, stdout } = await purgeOnTerminal('\n');
    assert.equal(exitCode, 1, stdout);
    assert.match(stdout, new RegExp(`Delete the cluster ${name} `));
    assert.equal(await get('paused'), 'kept');
  });

  test('refuses and stops nothing if the snapshot cannot be written, unless forced', async () => {
    await sh(0, 'cd /shared/.regent && mv snapshots moved && touch snapshots');
    const jupyterPid = await sh(0, 'cat /etc/service/jupyter/supervise/pid');
    const refused = await tryRegent('down');
    assert.equal(refused.exitCode, 1, refused.stderr);
    assert.match(refused.stdout, /REGENT_KEYS_NOT_SAVED/);
    assert.ok(refused.stderr.includes(`--name ${name}`) && refused.stderr.includes('--force'), refused.stderr);
    assert.equal(await sh(0, 'etcdctl put still writable'), 'OK');
    assert.equal(await sh(0, 'cat /etc/service/jupyter/supervise/pid'), jupyterPid);

    const forced = await tryRegent('down', '--force');
    assert.equal(forced.exitCode, 0, forced.stderr);
    assert.match(forced.stderr, /warning: cannot save all etcd keys/);
  });

  test('refuses the state folder of a newer release and leaves it unchanged, as up and status do', async (t) => {
    const { state } = rigPaths(name);
    const file = join(state, 'rig.json');
    const original = readFileSync(file, 'utf8');
    t.after(() => writeFileSync(file, original));
    writeFileSync(file, JSON.stringify({ ...(JSON.parse(original) as object), format: 99 }));
    const listing = (): Promise<string> => command('find', [state, '-maxdepth', '2', '-printf', '%p %s %T@\\n']);
    const untouched = await listing();
    for (const args of [['down'], ['down', '--purge'], ['up'], ['up', '--reset'], ['status']])
      assert.match((await tryRegent(...args)).stdout, /REGENT_UNKNOWN_FORMAT/, args.join(' '));
    assert.equal(await listing(), untouched);
  });

  test('with --purge deletes everything after a yes', async () => {
    const { exitCode, stdout } = await purgeOnTerminal('y\n');
    assert.equal(exitCode, 0, stdout);
    assert.deepEqual(await leftovers(name), []);
  });
});
