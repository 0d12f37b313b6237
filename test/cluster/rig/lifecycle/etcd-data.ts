/** Keys in the cluster's etcd across restores, restarts, a power loss and a full quota. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdLimits } from '../../../../src/domain/etcd/etcd-limits.ts';
import { slow } from '../../../support/tags.ts';
import { losePower, rebootHost } from '../losses.ts';
import { name, regent, startCluster } from '../test-cluster.ts';
import { asRoot, asUser, docker, eventually, exec, idOf, inWorld, members, put, read, succeeds, writeDirectly } from './etcd-client.ts';
import { memMib, secondOptions } from './options.ts';

/** `REGENT_REWRITES=40000` for a longer run. The default writes more than the bound that is asserted. */
const rewrites = Number(process.env['REGENT_REWRITES'] ?? 10_000);

const digest = (prefix: string): Promise<string> => asRoot(`etcdctl get --prefix ${prefix} | sha256sum`);

export function etcdDataTests(): void {
  test('a restore is complete for large values, and repeating it changes nothing', async () => {
    await writeDirectly((await members())[0], 103, (k) => [`large/${k}`, `${k} `.padEnd(k < 100 ? 16_000 : 1_500_000, 'x')]);
    const saved = await digest('large/');
    await regent('snapshot');
    await asRoot('etcdctl del --prefix large/; etcdctl put large/extra x');
    for (const round of ['first', 'second']) {
      await regent('recover', '--snapshot', 'newest', '--yes');
      assert.equal(await digest('large/'), saved, `after the ${round} restore`);
    }
  });

  test('down and up keep every key, and the last acknowledged write of a client that never stops writing', async () => {
    const revision = await put('kept', 'before-down');
    const saved = await digest('large/');
    const loop = 'n=1; while :; do etcdctl put counter $n >/dev/null && echo $n && n=$((n + 1)); done';
    const writer = docker('exec', idOf((await members())[1]), 'sh', '-c', loop);
    await eventually('the client writes', async () => (await read('counter')) !== '');
    await regent('down');
    const acknowledged = Number((await writer).stdout.trim().split('\n').at(-1));
    await startCluster(secondOptions);
    const restored = Number(await read('counter'));
    assert.ok(acknowledged > 0 && restored >= acknowledged, `acknowledged ${acknowledged}, restored ${restored}`);
    assert.equal(await read('kept'), 'before-down');
    assert.equal(await digest('large/'), saved);
    assert.ok((await put('after', 'x')) > revision);
  });

  test('after a power loss and a reboot, up has the files, the URL and every key, and "former" the same keys', async () => {
    await asRoot('etcdctl del kept');
    await regent('recover', '--snapshot', 'former', '--yes');
    const revision = await put('unsaved', 'x');
    await asUser('echo kept > /shared/notebooks/power-loss.txt');
    const url = await regent('token', '--url');
    await losePower(name);
    await rebootHost(name);
    const report = await regent('up');
    assert.match(report, /restored from the snapshot .* \(\d+ (s|min) old\)/);
    assert.ok(report.includes(url), report);
    assert.equal(await asUser('cat /shared/notebooks/power-loss.txt'), 'kept');
    assert.deepEqual([await read('kept'), await read('unsaved')], ['before-down', 'x']);
    await regent('recover', '--snapshot', 'former', '--yes');
    assert.deepEqual([await read('kept'), await read('unsaved')], ['before-down', 'x']);
    assert.ok((await put('after', 'x')) > revision);
  });

  test(`${rewrites} rewrites of a 20 kB key leave etcd below a quarter of the memory limit`, slow, async (t) => {
    const containers = await members();
    await writeDirectly(containers[0], rewrites, (k) => ['rewritten', `${k} `.padEnd(20_000, 'x')]);
    assert.ok(Number.parseInt(await read('rewritten')) > rewrites - 100);
    for (const container of containers) {
      const status = await asRoot('cat /proc/$(cat /etc/service/etcd/supervise/pid)/status', idOf(container));
      const peakMib = Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1024;
      t.diagnostic(`${container.name}: peak ${peakMib.toFixed(0)} MiB`);
      assert.ok(peakMib < memMib / 4, `${peakMib} MiB`);
    }
  });

  test('with the quota full Jupyter fails over, and deleting keys makes etcd writable again', async (t) => {
    const valueBytes = 1_400_000;
    const fill = `head -c ${valueBytes} /dev/zero > /tmp/value; for k in $(seq 120); do etcdctl put fill/$k < /tmp/value; done`;
    assert.match((await exec('regent', fill)).stderr, /database space exceeded/);
    // etcd counts freed pages for a while, so the alarm can come early and end by itself. It lasts if the values alone exceed the quota.
    const stored = (await asRoot('etcdctl get --prefix --keys-only fill/')).split(/\s+/).length;
    const needed = Math.ceil((etcdLimits(memMib).quotaMib * 2 ** 20) / valueBytes);
    t.diagnostic(`the first refusal came after ${stored} values, and ${needed} exceed the quota`);
    await asRoot(`for k in $(seq ${stored + 1} ${needed}); do until etcdctl put fill/$k < /tmp/value; do etcdctl alarm disarm; done; done`);
    await eventually('status reports the quota', async () => /quota/.test(await regent('status')));
    assert.match(await regent('up'), /lab\?token=/);
    await asUser('echo saved > /shared/notebooks/quota.txt');
    const killed = [idOf((await members())[0])];
    await succeeds(docker('kill', ...killed));
    await members(killed);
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

  // Sectors of zeros look like a torn write, so the reader of a log verifies each of those values.
  test('up starts from logs that hold the zeros which filled the quota', async () => {
    await regent('down');
    await regent('up');
    assert.equal(await read('more'), 'x');
  });
}
