/** `down` followed by `up` keeps every acknowledged etcd key and the tokens, or `down` refuses. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { clusterPaths, servicesFolder } from '../../../../src/modes/local/description.ts';
import { blockReplication } from '../../../../src/modes/local/final-snapshot/replication-block.ts';
import { stopService } from '../../../../src/modes/local/host/services.ts';
import { command, tryCommand, type CommandResult } from '../../../../src/util/process.ts';
import { shellQuote } from '../../../../src/util/shell.ts';
import { main, name, regent, tryRegent } from '../test-cluster.ts';
import { leftovers } from '../leftovers.ts';

const services = servicesFolder({ runDir: clusterPaths(name).run });

interface Cluster {
  readonly token: string;
  readonly inspectorUrl: string;
  readonly dockerHost: string;
  readonly nodes: readonly { readonly containerId: string }[];
}

const tokensOf = ({ token, inspectorUrl }: Cluster): readonly string[] => [token, new URL(inspectorUrl).search];

let cluster: Cluster;
const up = async (): Promise<void> => {
  cluster = JSON.parse(await regent('up', '--json')) as Cluster;
};
const idOf = (node: number): string => cluster.nodes[node]?.containerId ?? '';
const docker = (...args: string[]): Promise<string> => command('docker', ['-H', cluster.dockerHost, ...args]);
const sh = async (node: number, script: string): Promise<string> => (await docker('exec', idOf(node), 'sh', '-c', script)).trim();
const get = (key: string): Promise<string> => sh(0, `etcdctl get --print-value-only ${key}`);
const purgeOnTerminal = (input: string): Promise<CommandResult> => {
  const line = [process.execPath, main, 'down', '--purge', '--name', name].map(shellQuote).join(' ');
  return tryCommand('script', ['--quiet', '--return', '--command', line, '/dev/null'], { timeoutMs: 900_000, input });
};

export function downTests(): void {
  before(up);

  test('keeps keys and tokens without a daemon and a quorum, if only a frozen member has the latest key', async () => {
    const tokens = tokensOf(cluster);
    const cookieSecret = await sh(0, 'cat /etc/regent/jupyter_cookie_secret');
    await stopService(services, 'daemon');
    const pid = (await docker('inspect', '--format', '{{.State.Pid}}', idOf(2))).trim();
    const isolate = 'table ip lag { chain input { type filter hook input priority 0; iif != lo drop; }; }';
    await command('nsenter', [`--target=${pid}`, '--net', 'nft', isolate]);
    await sh(1, 'etcdctl put latest kept');
    // A snapshot that is still in progress: it waits for its key on an open pipe.
    const save = 'python3 -ISEB /usr/lib/regent/python/regent_snapshot.py save 12';
    const overlapping = tryCommand(
      'docker',
      ['-H', cluster.dockerHost, 'exec', idOf(2), 'sh', '-c', `mkfifo /root/key; ${save} <>/root/key`],
      {
        timeoutMs: 600_000,
      },
    );
    await docker('pause', idOf(1));
    await docker('kill', idOf(0));
    await regent('down');
    assert.match((await overlapping).stderr, /KeyboardInterrupt/, 'down cancels it, or it could become the newest');
    await up();
    assert.equal(await get('latest'), 'kept');
    assert.deepEqual(tokensOf(cluster), tokens);
    assert.equal(await sh(0, 'cat /etc/regent/jupyter_cookie_secret'), cookieSecret);
  });

  test('is undone by up if it was interrupted while replication was blocked', async () => {
    await stopService(services, 'daemon');
    await blockReplication(name);
    await assert.rejects(sh(0, 'etcdctl --command-timeout=1s put blocked 1'));
    await up();
    assert.equal(await sh(0, 'etcdctl put blocked 2'), 'OK');
  });
}

/** These tests end with a purge, so they run last. */
export function removalTests(): void {
  before(up);

  test('down --purge asks on a terminal, and the default is no', async () => {
    const { exitCode, stdout } = await purgeOnTerminal('\n');
    assert.equal(exitCode, 1, stdout);
    assert.match(stdout, new RegExp(`Delete the cluster ${name} `));
    assert.equal(await sh(0, 'etcdctl put still running'), 'OK');
  });

  test('down refuses and stops nothing if the snapshot cannot be written, unless forced', async () => {
    await sh(0, 'cd /shared/.regent && mv snapshots moved && touch snapshots');
    const jupyterPid = await sh(0, 'cat /etc/service/jupyter/supervise/pid');
    const refused = await tryRegent('down', '--json');
    assert.equal(refused.exitCode, 1, refused.stderr);
    assert.match(refused.stdout, /REGENT_KEYS_NOT_SAVED/);
    assert.ok(refused.stderr.includes(`--name ${name}`) && refused.stderr.includes('--force'), refused.stderr);
    assert.equal(await sh(0, 'etcdctl put still writable'), 'OK');
    assert.equal(await sh(0, 'cat /etc/service/jupyter/supervise/pid'), jupyterPid);

    const forced = await tryRegent('down', '--force', '--json');
    assert.equal(forced.exitCode, 0, forced.stderr);
    assert.match(forced.stderr, /warning: cannot save all etcd keys/);
  });

  test('down refuses the state folder of a newer release and leaves it unchanged, as up and status do', async (t) => {
    const { state } = clusterPaths(name);
    const file = join(state, 'rig.json');
    const original = readFileSync(file, 'utf8');
    t.after(() => writeFileSync(file, original));
    writeFileSync(file, JSON.stringify({ ...(JSON.parse(original) as object), format: 99 }));
    const listing = (): Promise<string> => command('find', [state, '-maxdepth', '2', '-printf', '%p %s %T@\\n']);
    const untouched = await listing();
    for (const [verb, ...args] of [['down'], ['down', '--purge'], ['up'], ['up', '--reset'], ['status']] as const)
      assert.match((await tryRegent(verb, ...args, '--json')).stdout, /REGENT_UNKNOWN_FORMAT/, [verb, ...args].join(' '));
    assert.equal(await listing(), untouched);
  });

  test("down --purge deletes a stopped cluster's data, settings and logs after a yes", async () => {
    const { exitCode, stdout } = await purgeOnTerminal('y\n');
    assert.equal(exitCode, 0, stdout);
    assert.deepEqual(await leftovers(name), []);
  });
}
