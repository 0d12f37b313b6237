import assert from 'node:assert/strict';
import { firstStart } from './cluster.ts';
import { runStages } from './stages.ts';

await runStages(12, {
  async 'CephFS is refused on Linux 6.1, and nothing is created'(guest) {
    const { exitCode, stderr } = await guest.run('cd /opt/regent && ./regent up --storage replicated');
    assert.notEqual(exitCode, 0);
    assert.match(stderr, /needs Linux 6\.6 .*6\.1\..*linux-image-6\.12-amd64/s);
    assert.equal(await guest.sh("find /var/lib -path '/var/lib/regent/regent/*'; ip netns list"), '');
  },
  ...firstStart,
});
