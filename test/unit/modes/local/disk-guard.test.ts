/** Which process guards a local cluster's disk, and what it holds against each container. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diskGuard } from '../../../../src/daemon/features/disk-guard.ts';
import { prepareDaemon } from '../../../../src/modes/daemon-mode.ts';
import { configPath } from '../../../../src/modes/local/access/cluster-files.ts';
import { measureUnguarded } from '../../../../src/modes/local/upkeep/disk-guard.ts';

test("the user's packages and a guarded container do not count, and the caches are freed before the measurement", async () => {
  const outputs: Readonly<Record<string, string | null>> = {
    packages: '700\n',
    all: '5000\n',
    earlier: '',
    guarded: '',
    odd: '-1e9\n',
    frozen: null,
  };
  const asked: string[] = [];
  const written = await measureUnguarded({
    list: async () =>
      [...Object.keys(outputs), 'gone'].map((id) => ({ id, names: [], labels: {}, state: id in outputs ? 'running' : 'exited' })),
    async exec(id, [program]) {
      if (program === 'test') return { exitCode: id === 'guarded' ? 0 : 1, stdout: '', stderr: '' };
      asked.push(id);
      return { exitCode: 0, stdout: outputs[id] ?? assert.fail('no response'), stderr: '' };
    },
    written: async () => asked.map((id) => ({ id, bytes: 1_000 })),
  });
  assert.deepEqual(Object.fromEntries(written.map(({ id, bytes }) => [id, bytes])), {
    packages: 300,
    all: 0,
    earlier: 1_000,
    guarded: 0,
    odd: 1_000,
    frozen: 1_000,
  });
});

test('the daemon guards the containers that Docker does not see, and no others', async () => {
  for (const containerizer of ['mesos', 'docker']) {
    const { features } = await prepareDaemon({ name: 'guarded', containerizer } as never, configPath('guarded'), false);
    assert.equal(features.includes(diskGuard), containerizer === 'mesos', containerizer);
  }
});
