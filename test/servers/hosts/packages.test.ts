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

test("installing docker.io enables and starts nothing, and keeps the user's units enabled", async () => {
  await host.sh('systemctl enable containerd.service glusterd.service; DEBIAN_FRONTEND=noninteractive dpkg --purge docker.io');
  const original = await enabledUnits();
  const { exitCode, stderr } = await host.run([join(thisCheckout, 'regent'), 'image']);
  assert.equal(exitCode, 0, stderr);
  assert.equal(await enabledUnits(), original);
  assert.equal(await host.sh('systemctl show --value --property=ActiveState,UnitFileState docker.service'), 'inactive\ndisabled\n');
});

test("after a reboot the user's services run, and the Docker engine that the launcher installed does not", async () => {
  await host.powerOff();
  await host.boot();
  const { stdout } = await host.run(['systemctl', 'is-active', 'containerd.service', 'glusterd.service', 'docker.service']);
  assert.equal(stdout, 'active\nactive\ninactive\n');
});
