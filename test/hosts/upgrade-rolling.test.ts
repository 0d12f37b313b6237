/** This checkout against a running cluster of release 0.3.0, and against the data that it wrote. The tests run in order. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { UpgradePlan } from '../../src/targets/operations/upgrade-plan.ts';
import { HostedCluster } from './hosted-cluster.ts';
import { prepareRelease } from './releases.ts';
import { assertNoRequestFails } from './rolling-upgrade.ts';
import { TestHost, thisCheckout } from './test-host.ts';

const name = `rolling${process.pid.toString(36)}`;
const repository = ['--repository', '/srv/backups', '--password-file', '/root/password'];
let host: TestHost;
let cluster: HostedCluster;

before(async () => {
  const release = await prepareRelease('27ab5502');
  host = await TestHost.start('rolling', { runsEarlierReleases: true });
  await host.install();
  const { exitCode, stdout, stderr } = await (await host.install(release))(['up', '--name', name, '--mem', '700', '--json']);
  assert.equal(exitCode, 0, stderr);
  cluster = new HostedCluster(host, name, (JSON.parse(stdout) as { jupyterUrl: string }).jupyterUrl, join(release, 'regent'));
  await cluster.run('ssh', `${name}-0`, '--', 'echo content >/shared/notebooks/data.txt');
  await cluster.inContainer(1, 'etcdctl put app/key value');
  await host.sh('umask 077; echo secret >/root/password');
  await cluster.run('backup', ...repository);
  cluster.launcher = join(thisCheckout, 'regent');
});
after(() => host.destroy());

/** Uses the URL and token that the release printed. */
async function assertDataKept(): Promise<void> {
  assert.equal(await cluster.download('data.txt'), 'content\n');
  assert.equal(await cluster.inContainer(1, 'etcdctl get --print-value-only app/key'), 'value\n');
  const { version, commandVersion, applied, whole } = await cluster.status();
  assert.deepEqual([version, applied?.memMib, whole], [commandVersion, 700, true]);
}

test('a cluster of 0.3.0 is upgraded without a failed request', async () => {
  const plan = JSON.parse(await cluster.run('upgrade', '--dry-run', '--json')) as UpgradePlan;
  assert.equal(plan.strategy, 'rolling');
  assert.match(String(plan.from), /^0\.3\.0-/);
  await assertNoRequestFails(cluster, () => cluster.run('upgrade'));
  await assertDataKept();
});

test('its state folder opens after a restart', async () => {
  await cluster.run('down');
  await cluster.run('up');
  await assertDataKept();
});

test('its backup is restored', async () => {
  await cluster.run('down', '--purge');
  await cluster.run('restore', ...repository);
  await assertDataKept();
});
