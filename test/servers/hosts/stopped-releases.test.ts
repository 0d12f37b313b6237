/**
 * A cluster of each release before the last opens with `up`, after that release or this version has stopped it. The release's backup is
 * restored too. Each cluster has its own host.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { shellQuote } from '../../../src/util/shell.ts';
import { installSmallWheel } from '../../support/small-wheel.ts';
import { until } from '../../support/deadline.ts';
import { assertHistoryKept, leaveHistory } from './file-history.ts';
import { HostedCluster } from './hosted-cluster.ts';
import { olderReleasesToOpen, prepareRelease, type Release } from './releases.ts';
import { TestHost, thisCheckout, type Launcher } from './test-host.ts';

/** Runs a cell in a real kernel. The id is fixed, because saved variables are found by it. */
const runCell = `
import sys
from jupyter_client import KernelManager
manager = KernelManager(connection_file="/tmp/kernel-upgrade.json")
manager.start_kernel()
client = manager.client()
client.start_channels()
client.wait_for_ready()
for cell in ("%load_ext regent", sys.argv[1]):
    client.execute_interactive(cell)
manager.shutdown_kernel(now=True)
`;

for (const release of olderReleasesToOpen) {
  describe(`a stopped cluster of ${release.version} (${release.commit})`, () => openTests(release, false));
  describe(`a running cluster of ${release.version} (${release.commit})`, () => openTests(release, true));
}

/** @param isRunning whether the release leaves its cluster for this version to stop */
function openTests({ commit, version }: Release, isRunning: boolean): void {
  /** It has no backups, earlier versions or stored packages. */
  const is010 = version === '0.1.0';
  /** It has no home folder on the share and no `ssh --root`, and lets the user write to etcd. */
  const isEarly010 = commit === '8e28db5';
  /** The `down` of 0.1.0 saves neither etcd's keys nor the settings. */
  const keepsKeys = isRunning || !is010;
  /** It has no earlier versions, and keeps its Python packages in `~/python`. */
  const is030 = version === '0.3.0';
  const name = `stopped${process.pid.toString(36)}`;
  const repository = ['--repository', '/srv/backups', '--password-file', '/root/password'];
  const content = randomBytes(10_000).toString('base64');
  let host: TestHost;
  let current: Launcher;
  let cluster: HostedCluster;

  const asUser = (script: string): Promise<string> => cluster.run('ssh', `${name}-0`, '--', script);
  const inKernel = (cell: string): Promise<string> => asUser(`/opt/jupyter/bin/python -c ${shellQuote(runCell)} ${shellQuote(cell)}`);

  async function start(launcher: Launcher, checkout: string, ...options: string[]): Promise<HostedCluster> {
    const { exitCode, stdout, stderr } = await launcher(['up', '--name', name, ...options, '--json']);
    assert.equal(exitCode, 0, stderr);
    return new HostedCluster(host, name, (JSON.parse(stdout) as { jupyterUrl: string }).jupyterUrl, join(checkout, 'regent'));
  }

  async function assertDataKept(folder: string): Promise<void> {
    const { applied } = await cluster.healthy();
    assert.equal(await cluster.download('data.txt'), `${content}\n`);
    if (!isEarly010) assert.equal(await asUser('cat /shared/home/kept.txt'), 'home\n');
    if (!keepsKeys) return;
    assert.equal(applied?.memMib, 700);
    assert.equal(await cluster.inContainer(1, 'etcdctl get --print-value-only app/key'), 'value\n');
    if (is010) return;
    const useInstalled = (): Promise<string | null> => asUser(`python -c 'import installed; installed.main()'`).catch(() => null);
    assert.equal(await until('the container has the packages', useInstalled, 180_000, 1_000), 'installed 1\n');
    if (!is030) await assertHistoryKept(cluster, folder);
  }

  before(async () => {
    const checkout = await prepareRelease(commit);
    host = await TestHost.start('stopped', { runsEarlierReleases: true });
    current = await host.install();
    const earlier = await host.install(checkout);
    cluster = await start(earlier, checkout, '--mem', '700');
    await asUser(`echo ${content} >/shared/notebooks/data.txt`);
    if (!isEarly010) await asUser('echo home >/shared/home/kept.txt');
    if (commit === 'ebfde5d') await inKernel('rates = {"a": 41}');
    const put = 'etcdctl put app/key value';
    if (keepsKeys) await (isEarly010 ? asUser(put) : cluster.inContainer(1, put));
    if (!is010) {
      await asUser(installSmallWheel(`${is030 ? '/shared/home' : '/opt/packages'}/python/bin/python -m pip`, 'installed', 1));
      if (!is030) await leaveHistory(cluster);
    }
    if (isRunning) return;
    if (!is010) {
      await host.sh('umask 077; echo secret >/root/password');
      await cluster.run('backup', ...repository);
    }
    const { exitCode, stderr } = await earlier(['down', '--name', name]);
    assert.equal(exitCode, 0, stderr);
  });
  after(() => host.destroy());

  if (isRunning)
    test("this version's upgrade names the next step, and its down stops the cluster", async () => {
      cluster.launcher = join(thisCheckout, 'regent');
      const status = await cluster.attempt('status');
      // The daemon of early 0.1.0 lacks fields that `status` needs.
      if (isEarly010) assert.notEqual(status.exitCode, 0, status.stdout);
      else assert.match(status.stdout + status.stderr, /^Cluster .*: (healthy|serving)/);
      const upgrade = await cluster.attempt('upgrade');
      assert.notEqual(upgrade.exitCode, 0);
      assert.match(upgrade.stderr, /older than 0\.8\.0[^]*regent down/);
      const services = /^(etcd|dockerd|containerd|gluster|runsv|tini|node|MainThread)/m;
      assert.match(await host.sh('ps -e -o comm='), services);
      await cluster.run('down');
      assert.doesNotMatch(await host.sh('ps -e -o comm='), services);
    });

  test('it starts with its token and its data, and passes verify', async () => {
    const token = new URL(cluster.jupyterUrl).search;
    cluster = await start(current, thisCheckout, ...(keepsKeys ? [] : ['--mem', '700']));
    assert.equal(new URL(cluster.jupyterUrl).search, token);
    await assertDataKept('opened');
    if (commit === 'ebfde5d') assert.match(await inKernel('print("rate", rates["a"] + 1)'), /rate 42/);
    await cluster.run('verify');
  });

  if (!is010 && !isRunning)
    test('the backup that the release wrote is restored', async () => {
      await cluster.run('down', '--purge');
      await cluster.run('restore', ...repository);
      await assertDataKept('restored');
    });
}
