/** Slower cases of upgrades, on a cluster with a standby daemon and metrics. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { HostedCluster } from '../hosts/hosted-cluster.ts';
import { assertRollsBack, withEdit } from '../hosts/rolling-upgrade.ts';
import { TestHost, thisCheckout } from '../hosts/test-host.ts';

const name = `rollback${process.pid.toString(36)}`;
let host: TestHost;
let cluster: HostedCluster;

before(async () => {
  host = await TestHost.start('rollback', { runsEarlierReleases: true });
  const regent = await host.install();
  const { exitCode, stdout, stderr } = await regent(['up', '--name', name, '--standbys', '1', '--metrics', '127.0.0.1:9400', '--json']);
  assert.equal(exitCode, 0, stderr);
  cluster = new HostedCluster(host, name, (JSON.parse(stdout) as { jupyterUrl: string }).jupyterUrl, `${thisCheckout}/regent`);
  await cluster.run('service', 'install');
});
after(() => host.destroy());

for (const [part, file, text, reason] of [
  ['gateway', 'src/gateway/main.ts', "throw new Error('broken gateway');\n", /broken gateway/],
  ['container', 'image/rootfs/usr/lib/regent/init', '#!/bin/sh\nexit 1\n', /change was rolled back/],
] as const)
  test(`all services are rolled back if the first new ${part} is unhealthy`, () =>
    withEdit(
      cluster,
      file,
      () => text,
      () => assertRollsBack(cluster, reason),
    ));

test('after an upgrade, the host boots the new version', async () => {
  const edit = (text: string): string => `${text}\n`;
  await withEdit(cluster, 'src/daemon/daemon.ts', edit, async () => {
    await cluster.run('upgrade');
    await host.shutDown();
    await host.boot();
    const { version, commandVersion } = await cluster.status();
    assert.equal(version, commandVersion);
  });
});

test('an image that is rebuilt under the same tag runs after down and up, and at boot without its archive', async () => {
  const base = (await cluster.status()).applied?.image ?? '';
  for (const build of ['first', 'second']) {
    const container = (await cluster.run('docker', 'create', base)).trim();
    await cluster.run('docker', 'commit', '--change', `LABEL build=${build}`, container, 'own:latest');
    await cluster.run('docker', 'save', '--output', `/root/${build}.tar`, 'own:latest');
  }
  const builds = (): Promise<string> => cluster.run('docker', 'ps', '--format', '{{.Label "build"}}');
  for (const build of ['first', 'second']) {
    await cluster.run('down');
    await host.sh(`mv /root/${build}.tar /root/own.tar`);
    await cluster.run('up', '--image', '/root/own.tar');
    assert.equal(await builds(), `${build}\n`.repeat(3));
  }
  await host.sh('rm /root/own.tar');
  await host.shutDown();
  await host.boot();
  assert.equal(await builds(), 'second\n'.repeat(3));
});
