// @tags mesos
/** A local cluster on the Mesos in the folder REGENT_TEST_MESOS, with cgroup v2. Its programs must run on Debian 12. */
import assert from 'node:assert/strict';
import { shellLine } from '../../../src/modes/local/control-plane/mesos.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import { mesosCommands, type Infrastructure } from '../../cluster/engines/mesos-commands.ts';
import { until } from '../../support/deadline.ts';
import { guestFacts, regent, tasksOf, untilHealthy, up, withJupyter } from './cluster.ts';
import { guestMesos } from './disks.ts';
import { slowdown } from './guest.ts';
import { runStages, type Stages } from './stages.ts';

const folder = process.env['REGENT_TEST_MESOS'] ?? assert.fail('REGENT_TEST_MESOS must name the folder of a Mesos installation');
const cgroup = '/sys/fs/cgroup/regent-regent';
const memMib = 768;
/** In the guest, so that a resumed run finds them. */
const [rigOutput, upOptions] = ['/root/rig.json', '/root/up-options'];

const stages: Stages = {
  ...guestFacts,

  async 'rig up prints the lines for a master and three agents'(guest) {
    const { agents } = JSON.parse(await regent(guest, `rig up --json --quiet | tee ${rigOutput}`)) as Infrastructure;
    assert.equal(agents.length, 3);
  },

  async 'the agents register with the master'(guest) {
    const infrastructure = JSON.parse(await guest.sh(`cat ${rigOutput}`)) as Infrastructure;
    const mesos = mesosCommands(infrastructure, { folder, installedAt: guestMesos, secretsFolder: '/root', path: '/usr/sbin:/usr/bin' });
    const files = Object.entries({ ...mesos.secretFiles, [upOptions]: mesos.upOptions.join(' ') });
    const variables = Object.entries(mesos.environment).map(([name, value]) => `${name}=${value}`);
    const units = Object.entries(mesos.commands).map(([name, command]) =>
      shellLine(['systemd-run', `--unit=mesos-${name}`, 'env', ...variables, ...command]),
    );
    await guest.sh(['umask 077', ...files.map(([path, content]) => `printf %s ${shellQuote(content)} >${path}`), ...units].join('\n'));
    const haveRegistered = async (): Promise<boolean> => {
      const { stdout } = await guest.run(`curl -sf --user "regent:$(cat /root/secret)" http://${infrastructure.master}/slaves`);
      return stdout.match(/"active":true/g)?.length === 3;
    };
    await until('three agents are active', haveRegistered, 60_000 * slowdown, 500 * slowdown);
  },

  'up --mesos prints the URL of a healthy cluster': (guest) => up(guest, `--mem ${memMib} $(cat ${upOptions})`),

  async 'a cell that exceeds mem kills only its own kernel, and nothing swaps'(guest) {
    const before = await untilHealthy(guest);
    // Covers every container, because the leader can change before the kernels start.
    const leaves = `${cgroup}/mesos-*/{${before.containers.map(({ containerId }) => containerId).join()}}/leaf`;
    assert.equal(await guest.sh(`cat ${leaves}/memory.{max,swap.max}`), `${memMib * 1024 ** 2}\n0\n`.repeat(3));
    await withJupyter(guest, async (jupyter) => {
      const [bystander, greedy] = [await jupyter.startKernel(), await jupyter.startKernel()];
      assert.equal(await jupyter.runInKernel(bystander, 'answer = 42'), '');
      const allocate = `import threading\nthreading.Timer(0.5, lambda: globals().update(data=b'x' * (${memMib} << 20))).start()`;
      assert.equal(await jupyter.runInKernel(greedy, allocate), '');
      const { decisions } = await untilHealthy(guest, (now) => now.decisions.some(({ code }) => code === 'kernel.killed'));
      assert.partialDeepStrictEqual(decisions, [{ code: 'kernel.killed', fields: { outOfMemory: true } }]);
      assert.equal(await jupyter.runInKernel(bystander, 'print(answer)'), '42\n');
      for (const kernel of [bystander, greedy]) await jupyter.stopKernel(kernel);
    });
    const counters = `grep -h '^oom_kill ' ${leaves}/memory.events | sort; cat ${cgroup}/memory.swap.{max,current}`;
    assert.equal(await guest.sh(counters), 'oom_kill 0\noom_kill 0\noom_kill 1\n0\n0\n');
    assert.deepEqual(tasksOf(await untilHealthy(guest)), tasksOf(before));
  },

  'a kernel has the documented /dev/shm and process limit, and checkpoints know the memory limit': (guest) =>
    withJupyter(guest, async (jupyter) => {
      const output = await jupyter.runCell(`import runpy, shutil
available = runpy.run_path('/usr/lib/regent/python/regent_checkpoint/memory.py')['available_bytes']()
print(shutil.disk_usage('/dev/shm').total >> 20, open('/sys/fs/cgroup/pids.max').read().strip(), available >> 20)`);
      const [shmMib, processes, availableMib = 0] = output.split(' ').map(Number);
      assert.deepEqual([shmMib, processes], [memMib - 256, 1_024], output);
      assert.ok(availableMib > 0 && availableMib < memMib, output);
    }),

  async 'verify passes'(guest) {
    assert.match(await regent(guest, 'verify'), /C9/);
  },
};

await runStages(12, stages, { variant: 'mesos', folders: { mesos: folder } });
