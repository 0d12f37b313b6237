/** A notebook that exceeds its container's limits. Each test also checks that no container was replaced. */
import assert from 'node:assert/strict';
import { readlinkSync } from 'node:fs';
import { after, afterEach, before, beforeEach, test } from 'node:test';
import { readClusterFiles } from '../../../src/modes/local/access/cluster-files.ts';
import { openChaosCluster } from '../../../src/modes/local/chaos/cluster.ts';
import type { ChaosCluster } from '../../../src/operations/verify/chaos/cluster.ts';
import { until } from '../../support/deadline.ts';
import { slow } from '../../support/tags.ts';
import { api, startKernel } from '../rig/lifecycle/notebook-user.ts';
import { healthy, name } from '../rig/test-cluster.ts';
import { follower, initPid, inside, leader, status } from './shells.ts';

const containerIds = async (): Promise<readonly string[]> => (await healthy()).containers.map(({ containerId }) => containerId ?? '');
const memMib = (): number => Number(readClusterFiles(name).settings['mem']);

async function assertServicesWork(id: string): Promise<void> {
  // Each login starts several processes, and the concurrent writes make etcd start threads.
  const logins = 'for k in $(seq 8); do ssh "$(hostname)" sleep 1 & all="$all $!"; done';
  const writes = 'for k in $(seq 4); do etcdctl put "limit/$k" x & all="$all $!"; done';
  const script = `${logins}; ${writes}; for pid in $all; do wait "$pid" || exit; done; etcdctl del --prefix limit/`;
  const { status: exitCode, out, err } = await inside(id, script, '0:0');
  assert.deepEqual([exitCode, out], [0, 'OK\nOK\nOK\nOK\n4\n'], err);
}

export function limitTests(): void {
  let world: ChaosCluster;
  let original: readonly string[];

  before(async () => void (world = await openChaosCluster(name)));
  after(() => world.close());
  beforeEach(async () => void (original = await containerIds()));
  afterEach(async () => {
    assert.deepEqual(await containerIds(), original);
    const headers = { authorization: `token ${world.token}` };
    for (const { id } of await api<{ id: string }[]>(world, 'GET', 'sessions'))
      await world.outside.ask(`/api/sessions/${id}`, { method: 'DELETE', headers });
  });

  test('a cell that allocates more than mem kills only its own kernel, and the event names the notebook', async () => {
    const bystander = await startKernel(world, 'bystander.ipynb');
    const greedy = await startKernel(world, 'greedy.ipynb');
    await bystander('answer = 42');
    greedy(`held = [b"x" * (1 << 20) for _ in range(${memMib() + 256})]`).catch(() => undefined);
    const loss = async () => (await status()).decisions.find(({ code }) => code === 'kernel.killed' || code === 'container.lost');
    const killed = async () =>
      (await status()).decisions.find(({ code, fields }) => code === 'kernel.killed' && fields.notebook === 'greedy.ipynb');
    const isOver = async (): Promise<boolean> => (await killed()) !== undefined || (await containerIds()).join() !== original.join();
    await until('the kernel or its container is killed', isOver, 120_000, 250);
    assert.partialDeepStrictEqual((await killed()) ?? (await loss()), { code: 'kernel.killed', fields: { outOfMemory: true } });
    assert.equal(await bystander('print(answer)'), '42');
  });

  test('checkpoints and the placement of kernels know the limit, and a kernel cannot swap', async () => {
    const id = await leader();
    const program = 'from regent_checkpoint.memory import available_bytes; print(available_bytes() >> 20)';
    const { out, err } = await inside(id, `cd /usr/lib/regent/python && /opt/jupyter/bin/python -Bc '${program}'`);
    assert.ok(Number(out) > memMib() / 2 && Number(out) < memMib(), out + err);
    // The innermost cgroup comes first. On version 1 the limit covers memory and swap together.
    const files = 'memory/regent/memory.memsw.limit_in_bytes memory/memory.memsw.limit_in_bytes memory.swap.max';
    const { out: swap } = await inside(id, `cd /sys/fs/cgroup; cat ${files} | head -n 1`);
    assert.ok([`${memMib() * 1024 ** 2}\n`, '0\n'].includes(swap), swap);
  });

  test('/dev/shm has the documented size, and a larger write fails', async () => {
    const script = `head -c ${memMib() + 256}M /dev/zero > /dev/shm/big; stat -c %s /dev/shm/big; rm /dev/shm/big`;
    const { out, err } = await inside(await follower(), script, undefined, 180_000);
    assert.match(err, /No space left/);
    assert.equal(Number(out) / 1024 ** 2, memMib() - 256);
  });

  test('each container has an IPC namespace of its own', async () => {
    const pids = [process.pid, ...(await Promise.all(original.map(initPid)))];
    assert.equal(new Set(pids.map((pid) => readlinkSync(`/proc/${pid}/ns/ipc`))).size, pids.length);
  });

  test('a kernel cannot start 1,500 threads', async () => {
    const run = await startKernel(world, 'threads.ipynb');
    const started = await run(`import threading
threads, done = [], threading.Event()
try:
    while len(threads) < 1500:
        thread = threading.Thread(target=done.wait); thread.start(); threads.append(thread)
except RuntimeError: pass
done.set()
for thread in threads: thread.join()
print(len(threads))`);
    assert.ok(Number(started) > 512 && Number(started) < 1_024, started);
  });

  for (const [what, start] of Object.entries({
    threads: 'threading.Thread(target=done.wait).start()',
    processes: 'children.append(subprocess.Popen(["sleep", "600"]))',
  }))
    test(`a cell that keeps starting ${what} leaves room for etcd, sshd and Jupyter`, async () => {
      const id = await leader();
      const run = await startKernel(world, `${what}.ipynb`);
      const bystander = await startKernel(world, `beside-${what}.ipynb`);
      // This also waits until that kernel has started its threads.
      await bystander('kept = bytes(1 << 20)');
      await run(`import subprocess, threading, time
children, done, refused = [], threading.Event(), threading.Event()
def take_all():
    while not done.is_set():
        try: ${start}
        except (OSError, RuntimeError): refused.set(); time.sleep(0.001)
taker = threading.Thread(target=take_all); taker.start(); refused.wait()`);
      await assertServicesWork(id);
      await api(world, 'PUT', `contents/${what}.txt`, { type: 'file', format: 'text', content: 'saved' });
      const login = await inside(id, '/usr/lib/regent/expendable true');
      assert.match(login.err, /limit of processes/);
      const save = `__import__('regent').session().save_for_move('/tmp/unsaved')\nprint(open('/tmp/unsaved').read())`;
      assert.match(await bystander(save), /^\{\}$/m, 'another kernel can save its variables for a drain');

      await run('done.set(); taker.join()\nfor child in children: child.kill(); child.wait()');
      await until('the cell can start a process again', async () => (await run('!echo again').catch(() => '')) === 'again', 20_000, 100);
      assert.equal(await (await startKernel(world, 'next.ipynb'))('print(6 * 7)'), '42');
    });

  test('a program whose children all keep forking leaves room for etcd and sshd', slow, async () => {
    const id = await leader();
    const run = await startKernel(world, 'forks.ipynb');
    await run(`import os, subprocess, time
program = "import os, time\\nwhile True:\\n try: os.fork()\\n except OSError: time.sleep(0.5)"
child = subprocess.Popen(["/usr/bin/python3", "-ISc", program], start_new_session=True)
while not os.path.exists("/run/regent/process-reserve/in-use"): time.sleep(0.1)
time.sleep(3)`);
    try {
      await assertServicesWork(id);
    } finally {
      await run('os.killpg(child.pid, 9); child.wait()');
    }
  });
}
