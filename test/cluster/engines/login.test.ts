/** A test host for a real Mesos has only cgroup v1, which changes how its systemd stops units. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Site, sshUser } from '../../servers/hosts/site/site.ts';

test("an SSH session starts while the previous login's user manager stops", async () => {
  await using cleanup = new AsyncDisposableStack();
  const site = cleanup.adopt(await Site.start(1), (started) => started.destroy());
  const { name, host } = site.server(1);
  for (let login = 0; login < 8; login += 1) {
    const { stdout } = await site.workstation.run(['timeout', '25', 'ssh', `${sshUser}@${name}`, 'whoami']);
    assert.equal(stdout, `${sshUser}\n`, await host.sh('systemctl list-jobs'));
    await host.sh(`loginctl terminate-user ${sshUser}`);
  }
});
