/** The launcher's package installation, with real apt and systemd. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { TestHost, thisCheckout } from './test-host.ts';

let host: TestHost;

before(async () => {
  host = await TestHost.start('packages');
  await host.install();
});
after(() => host.destroy());

const enabledUnits = (): Promise<string> => host.sh('systemctl list-unit-files --no-legend --state=enabled');

for (const { missing, unit, usersUnits } of [
  { missing: 'glusterfs-server', unit: 'glusterd.service', usersUnits: 'docker.service docker.socket containerd.service' },
  { missing: 'docker.io', unit: 'docker.service', usersUnits: 'containerd.service glusterd.service' },
])
  test(`installing ${missing} enables and starts nothing, and keeps ${usersUnits} enabled`, async () => {
    await host.sh(`systemctl enable ${usersUnits}; DEBIAN_FRONTEND=noninteractive dpkg --purge ${missing}`);
    const original = await enabledUnits();
    const { exitCode, stderr } = await host.run(['env', 'REGENT_STORAGE=replicated', join(thisCheckout, 'regent'), 'image']);
    assert.equal(exitCode, 0, stderr);
    assert.equal(await enabledUnits(), original);
    assert.equal(await host.sh(`systemctl show --value --property=ActiveState,UnitFileState ${unit}`), 'inactive\ndisabled\n');
  });

test("after a reboot the user's services run, and the Docker engine that the launcher installed does not", async () => {
  await host.powerOff();
  await host.boot();
  const { stdout } = await host.run(['systemctl', 'is-active', 'containerd.service', 'glusterd.service', 'docker.service']);
  assert.equal(stdout, 'active\nactive\ninactive\n');
});
