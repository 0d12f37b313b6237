/** Keys in the cluster's etcd, as users and operators meet them: restarts, restores, the quota and quorum loss. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { openRigWorld } from '../../src/targets/local/chaos/world.ts';
import { readStatusOf } from '../../src/targets/local/access/until-status.ts';
import { isOperational, type ContainerStatus } from '../../src/domain/status.ts';
import { readRig } from '../../src/targets/local/description.ts';
import { tryCommand } from '../../src/util/process.ts';
import { slowTest } from '../extent.ts';
import { until } from '../patience.ts';
import { losePower } from './losses.ts';

const name = `e${process.pid.toString(36)}`;
const memMib = 640;
/** `REGENT_REWRITES=40000` for a longer run. The default writes more than the bound that is asserted. */
const rewrites = Number(process.env['REGENT_REWRITES'] ?? 10_000);
const slow = { timeoutMs: 300_000 };
const main = join(import.meta.dirname, '../../src/cli/main.ts');

async function succeeds(running: ReturnType<typeof tryCommand>) {
  const { exitCode, stdout, stderr } = await running;
  assert.equal(exitCode, 0, stdout + stderr);
  return stdout.trim();
}

const regent = (command: string, ...args: string[]) =>
  succeeds(tryCommand(process.execPath, [main, command, '--name', name, ...args], slow));
const docker = (...args: string[]) => tryCommand('docker', ['-H', readRig(name)?.dockerHost ?? assert.fail('not up'), ...args], slow);
const up = (...args: string[]) => regent('up', '--mem', String(memMib), ...args);
const eventually = <T>(what: string, check: () => Promise<T>) => until(what, check, 120_000, 250);
const idOf = (container: ContainerStatus | undefined) => container?.containerId ?? assert.fail('no such container');

/** The containers of the healthy cluster, leader first. */
async function healthy(killed: readonly string[] = []) {
  const { containers } = await eventually('the cluster is healthy', async () => {
    const status = await readStatusOf(name);
    return isOperational(status) && !status.containers.some((container) => killed.includes(idOf(container))) ? status : null;
  });
  return containers.toSorted((a, b) => (a.name ?? '').localeCompare(b.name ?? ''));
}

const exec = async (user: string, script: string, id?: string) =>
  docker('exec', '-u', user, id ?? idOf((await healthy())[0]), 'sh', '-ec', script);
const asRoot = (script: string, id?: string) => succeeds(exec('root', script, id));
const asUser = (script: string) => succeeds(exec('regent', script));
const read = (key: string) => asRoot(`etcdctl get ${key} --print-value-only`);
const digest = (prefix: string) => asRoot(`etcdctl get --prefix ${prefix} | sha256sum`);
const put = async (key: string, value: string, id?: string): Promise<number> =>
  JSON.parse(await asRoot(`etcdctl put -w json ${key} ${value}`, id)).header.revision;

async function inWorld<T>(use: (world: Awaited<ReturnType<typeof openRigWorld>>) => Promise<T>) {
  const world = await openRigWorld(name);
  try {
    return await use(world);
  } finally {
    await world.close();
  }
}

/** Writes with a client certificate, not through the containers' `etcdctl`. */
function writeDirectly(to: ContainerStatus | undefined, count: number, entry: (k: number) => readonly [string, string]) {
  const endpoint = { taskId: to?.taskId ?? '', address: to?.address ?? assert.fail('no address') };
  let next = 0;
  return inWorld(({ registers }) =>
    Promise.all(
      Array.from({ length: 8 }, async () => {
        while (next < count) {
          const [key, value] = entry(next++);
          // A busy machine can miss a deadline, after which the client reconnects.
          await registers.write(endpoint, key, value).catch((error: unknown) => {
            assert.doesNotMatch(String(error), /space exceeded/);
            return eventually(`etcd takes a write after ${String(error)}`, () =>
              registers.write(endpoint, key, value).then(
                () => true,
                () => false,
              ),
            );
          });
        }
      }),
    ),
  );
}

describe('the keys in etcd', { concurrency: 1 }, () => {
  before(() => up());
  after(() => regent('down', '--purge'));

  test('the notebook user reads the status and the member list', async () => {
    assert.equal((await regent('ssh', `${name}-1`, '--', 'etcdctl', 'member', 'list')).match(/started/g)?.length, 3);
    assert.ok(JSON.parse(await asUser('etcdctl endpoint status --cluster -w json'))[2].Status.leader > 0);
    // These must not count as writes, or the next test would wait for an operator.
    await asUser('etcdctl lease list; etcdctl get lock; etcdctl put --help');
    assert.match((await readStatusOf(name)).state, /\bserving\.life\.running\b/);
  });

  test('a lost quorum is recovered automatically if no user has written', async () => {
    const killed = (await healthy()).slice(0, 2).map(idOf);
    await succeeds(docker('kill', ...killed));
    assert.equal((await healthy(killed)).length, 3);
  });

  test('a survivor that missed user writes waits for the operator, and revisions do not go back', async () => {
    const [leader, follower, survivor] = await healthy();
    const killed = [leader, follower].map(idOf);
    const { acknowledged, state } = await inWorld(async (world) => {
      const peers = ['-p tcp --dport 2380', '-p tcp --sport 2380'];
      const reconnect = await world.cutOff({ agent: survivor?.agent ?? '', incoming: peers, outgoing: peers });
      try {
        await writeDirectly(leader, 200, (k) => [`missed/${k}`, 'x']);
        const { header } = JSON.parse(await asRoot('etcdctl get missed/0 -w json', idOf(leader)));
        await succeeds(docker('kill', ...killed));
        // A killed container's sockets retransmit until its network is removed.
        const decided = await eventually('the daemon has decided', async () => {
          const status = await readStatusOf(name);
          const isLost = !status.containers.some((container) => killed.includes(container.containerId ?? ''));
          return isLost && (status.whole || status.state.includes('quorumLost')) ? status : null;
        });
        return { acknowledged: header.revision, state: decided.state };
      } finally {
        await reconnect();
      }
    });
    assert.match(state, /quorumLost/);
    assert.match(await regent('status'), /- etcd has lost its quorum.*regent recover/);
    assert.match(await regent('recover', '--yes'), /revision \d+/);
    await healthy(killed);
    assert.equal(await read('missed/0'), '', 'the survivor did lag');
    assert.ok((await put('after', 'x')) > acknowledged);
  });

  test('the notebook user has keys of their own', async () => {
    assert.equal(await asUser('etcdctl put mine 1 >/dev/null; etcdctl get mine --print-value-only'), '1');
    assert.equal(await asUser('etcdctl lock my-lock echo held'), 'held');
    assert.equal(await asUser('etcdctl del mine'), '1');
  });

  slowTest('chaos kill-majority confirms the recovery itself, and the keys stay', async () => {
    assert.equal(JSON.parse(await regent('chaos', 'kill-majority', '--json')).ok, true);
    assert.equal(await read('after'), 'x');
  });

  test('a restore is complete for large values, and repeating it changes nothing', async () => {
    await writeDirectly((await healthy())[0], 103, (k) => [`large/${k}`, `${k} `.padEnd(k < 100 ? 16_000 : 1_500_000, 'x')]);
    const saved = await digest('large/');
    await regent('snapshot');
    await asRoot('etcdctl del --prefix large/; etcdctl put large/extra x');
    for (const round of ['first', 'second']) {
      await regent('recover', '--snapshot', 'newest', '--yes');
      assert.equal(await digest('large/'), saved, `after the ${round} restore`);
    }
  });

  test('down and up keep every key', async () => {
    const revision = await put('kept', 'before-down');
    const saved = await digest('large/');
    await regent('down');
    await up();
    assert.equal(await read('kept'), 'before-down');
    assert.equal(await digest('large/'), saved);
    assert.ok((await put('after', 'x')) > revision);
  });

  test('after a power loss the newest snapshot is restored with its age, and "former" restores the same keys again', async () => {
    await asRoot('etcdctl del kept');
    await regent('recover', '--snapshot', 'former', '--yes');
    const revision = await put('unsaved', 'x');
    await losePower(name);
    assert.match(await up(), /restored from the snapshot .* \(\d+ (s|min) old\)/);
    assert.equal(await read('kept'), 'before-down');
    await regent('recover', '--snapshot', 'former', '--yes');
    assert.equal(await read('kept'), 'before-down');
    assert.ok((await put('after', 'x')) > revision);
  });

  slowTest(`${rewrites} rewrites of a 20 kB key leave etcd below a quarter of the memory limit`, async (t) => {
    const containers = await healthy();
    await writeDirectly(containers[0], rewrites, (k) => ['rewritten', `${k} `.padEnd(20_000, 'x')]);
    assert.ok(Number.parseInt(await read('rewritten')) > rewrites - 100);
    for (const container of containers) {
      const status = await asRoot('cat /proc/$(cat /etc/service/etcd/supervise/pid)/status', idOf(container));
      const peakMib = Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1024;
      t.diagnostic(`${container.name}: peak ${peakMib.toFixed(0)} MiB`);
      assert.ok(peakMib < memMib / 4, `${peakMib} MiB`);
    }
  });

  test('with the quota full Jupyter fails over, and deleting keys makes etcd writable again', async () => {
    const fill = 'head -c 1400000 /dev/zero > /tmp/value; for k in $(seq 120); do etcdctl put fill/$k < /tmp/value; done';
    assert.match((await exec('regent', fill)).stderr, /database space exceeded/);
    // The members' sizes differ by some pages, so the next leader could be just within the quota.
    await asRoot('for k in 1 2 3 4; do until etcdctl put fill/over-$k < /tmp/value; do etcdctl alarm disarm; done; done');
    await eventually('status reports the quota', async () => /quota/.test(await regent('status')));
    assert.match(await up(), /lab\?token=/);
    await asUser('echo saved > /shared/notebooks/quota.txt');
    const killed = [idOf((await healthy())[0])];
    await succeeds(docker('kill', ...killed));
    await healthy(killed);
    const served = await inWorld(async ({ outside, token }) =>
      (await outside.ask('/files/quota.txt', { headers: { authorization: `token ${token}` } })).text(),
    );
    assert.equal(served, 'saved\n');
    await eventually('the quota holds again', async () => /space exceeded/.test((await exec('regent', 'etcdctl put more x')).stderr));
    await asUser('etcdctl del --prefix fill/');
    await eventually('etcd accepts writes', async () => (await exec('regent', 'etcdctl put more x')).exitCode === 0);
    await eventually('every member is defragmented', async () => {
      const members: { Status: { dbSize: number } }[] = JSON.parse(await asRoot('etcdctl endpoint status --cluster -w json'));
      return members.every(({ Status }) => Status.dbSize < 40 * 2 ** 20);
    });
  });
});
