import assert from 'node:assert/strict';
import { until } from '../../support/deadline.ts';
import { firstStart, leaderOf, regent, tasksOf, untilHealthy, withJupyter } from './cluster.ts';
import { slowdown } from './guest.ts';
import { runStages } from './stages.ts';

const docker = 'docker -H unix:///run/regent/regent/docker.sock';
const cgroup = '/sys/fs/cgroup/regent-regent';
const notebook = (source: string): string =>
  JSON.stringify({ cells: [{ cell_type: 'markdown', id: 'a', metadata: {}, source }], metadata: {}, nbformat: 4, nbformat_minor: 5 });

await runStages(13, {
  ...firstStart,

  'a cell runs and a notebook is saved': (guest) =>
    withJupyter(guest, async (jupyter) => {
      assert.equal(await jupyter.runCell('print(6 * 7)'), '42\n');
      await jupyter.save('work.ipynb', notebook('before the failover'));
    }),

  async 'after the leader is killed, the same URL serves the notebook and runs a cell'(guest) {
    const killed = leaderOf(await untilHealthy(guest));
    await guest.sh(`${docker} kill ${killed.containerId}`);
    const status = await untilHealthy(guest, (now) => !tasksOf(now).includes(killed.taskId));
    assert.equal(leaderOf(status).name, 'regent-0');
    await withJupyter(guest, async (jupyter) => {
      assert.equal(await jupyter.read('work.ipynb'), notebook('before the failover'));
      assert.equal(await jupyter.runCell('print(6 * 7)'), '42\n');
    });
  },

  async 'a kernel that exceeds mem is killed instead of swapped, and its container survives'(guest) {
    const before = await untilHealthy(guest);
    const container = `${cgroup}/containers/${leaderOf(before).containerId}`;
    const limitBytes = Number(await guest.sh(`cat ${container}/memory.max`));
    await withJupyter(guest, async (jupyter) => {
      const kernel = await jupyter.startKernel();
      const allocate = `import threading\nthreading.Timer(0.5, lambda: globals().update(data=b'x' * ${limitBytes})).start()`;
      assert.equal(await jupyter.runInKernel(kernel, allocate), '');
      await guest.sh(`until grep -q '^oom_kill [1-9]' ${container}/memory.events; do sleep 0.5; done`, 60_000);
      await jupyter.stopKernel(kernel);
      assert.equal(await jupyter.runCell('print(6 * 7)'), '42\n');
    });
    assert.equal(await guest.sh(`cat ${container}/memory.swap.max ${cgroup}/memory.swap.{max,peak}`), '0\n0\n0\n');
    assert.deepEqual(tasksOf(await untilHealthy(guest)), tasksOf(before));
  },

  async 'kernels freeze during a partition, and continue after it'(guest) {
    const before = await untilHealthy(guest);
    const pid = (await guest.sh(`${docker} inspect --format '{{.State.Pid}}' ${leaderOf(before).containerId}`)).trim();
    await withJupyter(guest, async (jupyter) => {
      const kernel = await jupyter.startKernel();
      const tick = `import threading, time
secret = 42
def tick():
    while True:
        with open('/var/tmp/ticks', 'a') as file: file.write('.')
        time.sleep(0.1)
threading.Thread(target=tick, daemon=True).start()`;
      assert.equal(await jupyter.runInKernel(kernel, tick), '');
      // No member has a majority, so Regent replaces none. The kernel lease lasts 3 s.
      const counts = await guest.sh(`
        ticks() { stat -c %s /proc/${pid}/root/var/tmp/ticks; }
        partition() { for k in 1 2 3; do ip netns exec regent-agent$k iptables -t raw $1 PREROUTING -p tcp --dport 2380 -j DROP; done; }
        partition -I; sleep 3.5; ticks; sleep 2; ticks; partition -D`);
      const [frozenAt = 0, later] = counts.trim().split('\n').map(Number);
      assert.ok(frozenAt > 0);
      assert.equal(later, frozenAt);
      const hasThawed = async (): Promise<boolean> => Number(await guest.sh(`stat -c %s /proc/${pid}/root/var/tmp/ticks`)) > frozenAt;
      await until('the kernel continues', hasThawed, 60_000 * slowdown, 1_000 * slowdown);
      assert.deepEqual(tasksOf(await untilHealthy(guest)), tasksOf(before));
      assert.equal(await jupyter.runInKernel(kernel, 'print(secret)'), '42\n');
      await jupyter.stopKernel(kernel);
    });
  },

  async 'service install enables the unit'(guest) {
    assert.match(await regent(guest, 'service install'), /starts at boot/);
    assert.equal(await guest.sh('systemctl is-active regent-regent.service'), 'active\n');
  },

  async 'after a power cut, the cluster returns by itself with the notebook that was just saved'(guest) {
    await withJupyter(guest, async (jupyter) => {
      await jupyter.save('work.ipynb', notebook('before the power cut'));
      await guest.cutPower();
    });
    await guest.boot();
    assert.equal(await guest.sh('systemctl is-system-running --wait', 600_000), 'running\n');
    assert.equal(await guest.sh('systemctl show --value --property=NRestarts regent-regent.service'), '0\n');
    await untilHealthy(guest);
    await withJupyter(guest, async (jupyter) => {
      assert.equal(await jupyter.read('work.ipynb'), notebook('before the power cut'));
      assert.equal(await jupyter.runCell('print(6 * 7)'), '42\n');
    });
  },

  async 'down --purge leaves nothing'(guest) {
    await regent(guest, 'down --purge --yes');
    const leftovers = `find /run /var/lib /var/log /sys/fs/cgroup /etc/systemd/system -maxdepth 1 -name 'regent*'
      ip netns list; nft list tables; ls /sys/class/net; pgrep -l 'runsv|svlogd|^loader$|docker|containerd|etcd|node' || true`;
    assert.equal(await guest.sh(leftovers), 'eth0\nlo\n');
  },
});
