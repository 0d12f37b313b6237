/**
 * A cluster of the last release through its upgrade, rolling upgrades from this version, the deletion of the checkout, a reboot, a power
 * cut, a purge and a restore. The tests run in order.
 */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { nodeImage } from '../../../src/host/image/image.ts';
import type { UpgradePlan } from '../../../src/operations/upgrade-plan.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import { until } from '../../support/deadline.ts';
import { installSmallWheel } from '../../support/small-wheel.ts';
import { assertHistoryKept, leaveHistory } from './file-history.ts';
import { HostedCluster, tasksOf } from './hosted-cluster.ts';
import { assertWorkKept, leaveWork } from './notebook-work.ts';
import { lastRelease, prepareRelease } from './releases.ts';
import { assertRuns, rollingUpgradeTests } from './rolling-upgrade.ts';
import { TestHost, thisCheckout } from './test-host.ts';

const name = `rolling${process.pid.toString(36)}`;
const repository = ['--repository', '/srv/backups', '--password-file', '/root/password'];
const programs = '/opt/packages/python/bin';
let host: TestHost;
let cluster: HostedCluster;
let kernelId = '';

const asUser = (k: number, script: string): Promise<string> => cluster.run('ssh', `${name}-${k}`, '--', script);
const journal = (): Promise<string> => host.sh(`journalctl --unit regent-${name}`);
const savedKey = (): Promise<string> => cluster.inContainer(1, 'etcdctl get --print-value-only boot/key');

before(async () => {
  const release = await prepareRelease(lastRelease.commit);
  host = await TestHost.start('rolling', { runsEarlierReleases: true });
  await host.install();
  const { exitCode, stdout, stderr } = await (await host.install(release))(['up', '--name', name, '--mem', '700', '--json']);
  assert.equal(exitCode, 0, stderr);
  cluster = new HostedCluster(host, name, (JSON.parse(stdout) as { jupyterUrl: string }).jupyterUrl, join(release, 'regent'));
  await asUser(0, 'echo content >/shared/notebooks/data.txt');
  // This is the command that %pip runs.
  await asUser(0, installSmallWheel(`${programs}/python -m pip`, 'installed', 1));
  await leaveHistory(cluster);
  kernelId = await leaveWork(cluster);
  await cluster.inContainer(1, 'etcdctl put app/key value');
  await host.sh('umask 077; echo secret >/root/password');
  await cluster.run('backup', ...repository);
  cluster.launcher = join(thisCheckout, 'regent');
});
after(() => host.destroy());

/** Uses the URL and token that the release printed. */
async function assertDataKept(): Promise<void> {
  const { version, commandVersion, applied } = await cluster.healthy();
  assert.equal(await cluster.download('data.txt'), 'content\n');
  assert.equal(await cluster.inContainer(1, 'etcdctl get --print-value-only app/key'), 'value\n');
  assert.equal(await asUser(1, `python -c 'import installed; installed.main()'`), 'installed 1\n');
  assert.deepEqual([version, applied?.memMib], [commandVersion, 700]);
}

test(`a cluster of ${lastRelease.version} is upgraded with its data, and its saved settings lose the retired cache mode`, async () => {
  const settingsFile = `/var/lib/regent/${name}/settings.json`;
  assert.match(await host.sh(`cat ${settingsFile}`), /buffered/);
  const plan = JSON.parse(await cluster.run('upgrade', '--dry-run', '--json')) as UpgradePlan;
  assert.deepEqual([plan.strategy, plan.from?.split('-')[0]], ['restart', lastRelease.version]);
  await cluster.run('upgrade');
  await assertDataKept();
  await assertRuns(cluster, plan.to);
  assert.equal((await cluster.status()).applied?.image, nodeImage().tag);
  assert.doesNotMatch(await host.sh(`cat ${settingsFile} /run/regent/${name}/regent.yaml`), /buffered/);
});

test('its %pip packages run from the local disks and keep their paths', async () => {
  const isLocal = async (k: number): Promise<boolean> =>
    (await asUser(k, `python -c 'import installed; print(installed.__file__)'`)).startsWith('/opt/packages/python/');
  for (const k of [0, 1, 2]) await until(`container ${k} has the packages`, () => isLocal(k), 180_000, 1_000);
  assert.equal(await asUser(2, `installed; ${programs}/installed`), 'installed 1\ninstalled 1\n');
  await asUser(1, installSmallWheel(`${programs}/pip`, 'later', 1));
  assert.equal(await asUser(2, 'later; find ~/.packages ! -user regent'), 'later 1\n');
});

test('its kernel has its variables, and its notebook its outputs', () => assertWorkKept(cluster, kernelId));

test('its earlier versions and deleted files can be restored', () => assertHistoryKept(cluster, 'upgraded'));

rollingUpgradeTests(() => cluster);

test('it keeps running when its systemd unit is installed and removed', async () => {
  const before = await cluster.status();
  assert.match(await cluster.run('service', 'install', '--json'), /"enabled":true,"state":"active"/);
  await cluster.run('service', 'uninstall');
  assert.equal((await cluster.attempt('service', 'status')).exitCode, 1);
  await cluster.run('service', 'install');
  assert.deepEqual((await cluster.status()).processes, before.processes);
});

test('it restarts its services and replaces a killed leader after the checkout is deleted', async () => {
  await host.sh(`rm -r ${shellQuote(thisCheckout)}`);
  cluster.launcher = `/var/lib/regent/${name}/current/regent`;
  const { containers, leader } = await cluster.status();
  await host.sh(`sv kill /run/regent/${name}/service/{daemon,gateway,upkeep,felix-*,mesos-agent-*}`);
  await cluster.run('docker', 'kill', containers.find(({ taskId }) => taskId === leader)?.containerId ?? '');
  await cluster.healthy((status) => !tasksOf(status).includes(leader ?? ''));
  const inspector = (await cluster.run('inspect')).trim();
  assert.match(await host.sh(`curl --fail --silent --location --cookie '' ${shellQuote(inspector)}`), /<script/);
});

test('it saves its newest etcd keys at shutdown, and returns at boot with no command typed', async () => {
  await cluster.inContainer(1, 'echo before shutdown > /shared/notebooks/boot.txt; etcdctl put boot/key newest');
  await host.shutDown();
  await host.boot();
  assert.equal(await cluster.download('boot.txt').catch(journal), 'before shutdown\n');
  assert.equal(await savedKey(), 'newest\n', await journal());
  assert.doesNotMatch(await journal(), /token=/);
  await assertDataKept();
});

test('it returns after a power cut after which Docker no longer finds its image', async () => {
  await cluster.inContainer(1, 'echo before the power cut > /shared/notebooks/boot.txt');
  await host.powerOff();
  rmSync(host.path(`/var/lib/regent/${name}/docker/image/overlay2/repositories.json`));
  await host.boot();
  assert.equal(await cluster.download('boot.txt').catch(journal), 'before the power cut\n');
  assert.equal(await savedKey(), 'newest\n');
});

test('down stops its unit, and a purge leaves no unit and no versioned copy', async () => {
  assert.match(await cluster.run('down'), /starts again at the next boot/);
  assert.match(await cluster.run('service', 'status', '--json'), /"enabled":true,"state":"inactive"/);
  await cluster.run('down', '--purge');
  const leftovers =
    'find /etc/systemd/system /var/lib /var/log /run -maxdepth 2 -name "regent*"; systemctl --all --no-legend list-units "regent*"';
  assert.equal(await host.sh(leftovers), '');
  assert.equal(await host.sh('find /etc -path "/etc/needrestart/*regent*"'), '');
});

test('the backup that the release wrote is restored', async () => {
  await host.install();
  cluster.launcher = join(thisCheckout, 'regent');
  await cluster.run('restore', ...repository);
  await assertDataKept();
  await assertHistoryKept(cluster, 'restored');
});
