/** Upgrades from this version to modified copies of it. The host's checkout is edited in place, as `git pull` would. */
import assert from 'node:assert/strict';
import { appendFileSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { UpgradePlan } from '../../../src/operations/upgrade-plan.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import { until } from '../../support/deadline.ts';
import { slow } from '../../support/tags.ts';
import { tasksOf, type HostedCluster } from './hosted-cluster.ts';
import { thisCheckout } from './test-host.ts';

const inCheckout = ({ host }: HostedCluster, file: string): string => host.path(join(thisCheckout, file));

export async function withEdit(
  cluster: HostedCluster,
  file: string,
  edit: (text: string) => string,
  work: () => Promise<void>,
): Promise<void> {
  const original = readFileSync(inCheckout(cluster, file), 'utf8');
  writeFileSync(inCheckout(cluster, file), edit(original));
  await work().finally(() => writeFileSync(inCheckout(cluster, file), original));
}

async function assertNoRequestFails({ host, jupyterUrl }: HostedCluster, work: () => Promise<unknown>): Promise<void> {
  const stopFile = '/run/stop-workload';
  rmSync(host.path(stopFile), { force: true });
  const workload = host.run([join(thisCheckout, 'node_modules/.bin/node'), join(import.meta.dirname, 'workload.ts'), jupyterUrl, stopFile]);
  await work().finally(() => writeFileSync(host.path(stopFile), ''));
  const { requests, failures } = JSON.parse((await workload).stdout) as { requests: number; failures: string[] };
  assert.deepEqual(failures, []);
  assert.ok(requests >= 8, `only ${requests} requests`);
}

/** Every service runs that version, and no other version or image is left. */
export async function assertRuns(cluster: HostedCluster, expected: string | undefined): Promise<void> {
  const { version, processes } = await cluster.status();
  assert.equal(version, expected);
  const services = processes.filter(({ role }) => /^(daemon|gateway|upkeep|felix|mesos)/.test(role));
  const executables = await cluster.host.sh(`readlink ${services.map(({ pid }) => `/proc/${pid}/exe`).join(' ')}`);
  assert.equal(executables, `/var/lib/regent/.versions/${version}/node_modules/.bin/node\n`.repeat(services.length));
  assert.ok(!services.some(({ role }) => role === 'gateway-spare'));
  assert.deepEqual(readdirSync(cluster.host.path('/var/lib/regent/.versions')).sort(), [version, `${cluster.name}@${version}`]);
  assert.match(await cluster.run('docker', 'images', '--quiet'), /^\w+\n$/);
}

export async function assertRollsBack(cluster: HostedCluster, reason: RegExp): Promise<void> {
  const before = await cluster.status();
  await assertNoRequestFails(cluster, async () => {
    const { exitCode, stdout, stderr } = await cluster.attempt('upgrade', '--json');
    assert.equal(exitCode, 1, stderr);
    assert.match(stdout, /REGENT_ROLLED_BACK/);
    assert.match(stderr, reason);
  });
  await assertRuns(cluster, before.version);
  assert.ok(tasksOf(await cluster.status()).includes(before.leader ?? ''));
}

/** Starts an upgrade, and kills its command during the gateway's handover or the rollout. */
async function killUpgrade({ host, name, launcher }: HostedCluster, during: 'services' | 'containers'): Promise<void> {
  const [file, pattern] = during === 'services' ? ['service/gateway-spare/supervise/pid', /\d/] : ['upgrade.json', /"step":"containers"/];
  const path = host.path(`/run/regent/${name}/${file}`);
  const pid = await host.sh(`${shellQuote(launcher)} upgrade --name ${name} >/run/upgrade.log 2>&1 & echo $!`);
  const hasExited = (): boolean => !existsSync(host.path(`/proc/${Number(pid)}`));
  await until(
    `${file} matches ${pattern}`,
    () => (existsSync(path) && pattern.test(readFileSync(path, 'utf8'))) || hasExited(),
    300_000,
    50,
  );
  assert.ok(!hasExited(), readFileSync(host.path('/run/upgrade.log'), 'utf8'));
  await host.sh(`kill -KILL ${pid}`);
}

export function rollingUpgradeTests(get: () => HostedCluster): void {
  test('ignores a broken daemon in the checkout, and rolls back an upgrade to it', async () => {
    const cluster = get();
    const before = await cluster.status();
    assert.match(await cluster.run('upgrade'), /already runs/);
    await withEdit(
      cluster,
      'src/daemon/daemon.ts',
      (text) => `${text}throw new Error('broken daemon');\n`,
      async () => {
        assert.match(await cluster.run('status'), new RegExp(`^Version +${before.version} \\(this command is `, 'm'));
        await cluster.host.sh(`sv down /run/regent/${cluster.name}/service/daemon`);
        await cluster.run('up');
        await assertRollsBack(cluster, /broken daemon/);
      },
    );
    assert.deepEqual(tasksOf(await cluster.status()), tasksOf(before));
  });

  test('refuses a downgrade to a version that cannot read its data', async () => {
    const cluster = get();
    await withEdit(
      cluster,
      'src/domain/formats.ts',
      (text) => text.replace(/store: \d+/, 'store: 1'),
      async () => {
        assert.match((await cluster.attempt('upgrade', '--json')).stdout, /REGENT_DOWNGRADE/);
      },
    );
  });

  test('is upgraded without a failed request, although the command is killed midway', slow, async () => {
    const cluster = get();
    const { host, name } = cluster;
    appendFileSync(inCheckout(cluster, 'src/daemon/daemon.ts'), "console.log('this is the next daemon');\n");
    writeFileSync(inCheckout(cluster, 'image/rootfs/etc/next-version'), 'next image\n');
    await cluster.inContainer(1, 'etcdctl put rolling/key kept');
    const before = await cluster.status();
    const plan = JSON.parse(await cluster.run('upgrade', '--dry-run', '--json')) as UpgradePlan;
    assert.deepEqual([plan.strategy, plan.from, plan.to], ['rolling', before.version, before.commandVersion]);
    assert.match(plan.steps.join('\n'), /daemon.*gateway.*follower.*follower.*leader/s);
    await assertRuns(cluster, before.version);

    await assertNoRequestFails(cluster, async () => {
      await killUpgrade(cluster, 'services');
      assert.deepEqual(tasksOf(await cluster.status()), tasksOf(before));
      assert.match(
        (await host.run([`/var/lib/regent/${name}/current/regent`, 'up', '--name', name])).stderr,
        /upgrade .* has not finished/,
      );
      await killUpgrade(cluster, 'containers');
      await cluster.run('upgrade');
    });

    await assertRuns(cluster, plan.to);
    assert.match(readFileSync(host.path(`/var/log/regent/${name}/daemon/current`), 'utf8'), /this is the next daemon/);
    for (const k of [0, 1, 2])
      assert.equal(await cluster.inContainer(k, 'cat /etc/next-version; etcdctl get --print-value-only rolling/key'), 'next image\nkept\n');
  });
}
