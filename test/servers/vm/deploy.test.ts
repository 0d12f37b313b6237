/** `deploy` to three test hosts that share the guest's kernel. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { baseArchive } from '../hosts/base.ts';
import { guestFacts } from './cluster.ts';
import type { Guest } from './guest.ts';
import { siteStages, type StageRequest } from './site/stages.ts';
import { runStages, type Stages } from './stages.ts';

const socket = '/run/site.sock';
/** In the guest's time. */
const stageTimeoutMs = 1_200_000;
const source = readFileSync(join(import.meta.dirname, 'site/stages.ts'), 'utf8');

async function runInGuest(guest: Guest, name: string): Promise<void> {
  const body = Buffer.from(JSON.stringify({ name, source } satisfies StageRequest)).toString('base64');
  const post = `curl --silent --show-error --fail-with-body --data-binary @- --unix-socket ${socket} http://site/`;
  const { exitCode, stdout, stderr } = await guest.run(`base64 --decode <<<${body} | ${post}`, stageTimeoutMs);
  assert.equal(exitCode, 0, stdout + stderr);
}

const stages: Stages = {
  ...guestFacts,

  async 'the site boots'(guest) {
    // A test host has no modules of its own. `Delegate` also enables every controller in the guest's root cgroup, and so for the hosts.
    await guest.sh(
      `modprobe --all fuse loop overlay wireguard
      systemd-run --unit=site --property=Delegate=yes --property=TasksMax=infinity --property=LimitNOFILE=65536 \\
        --working-directory=/opt/regent /opt/regent/node_modules/.bin/node --conditions=development test/servers/vm/site/driver.ts ${socket}
      until [ -S ${socket} ]; do systemctl is-active --quiet site; sleep 1; done`,
      stageTimeoutMs,
    );
  },

  ...Object.fromEntries(Object.keys(siteStages).map((name) => [name, (guest: Guest) => runInGuest(guest, name)])),
};

await runStages(13, stages, { variant: 'deploy', folders: { 'test-host': dirname(await baseArchive(13)) }, memoryGib: 8, load: 2 });
