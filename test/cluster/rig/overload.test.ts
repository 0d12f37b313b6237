/** A cluster beside 16 busy processes per CPU. REGENT_TEST_LOAD_SECONDS lists how long they run in each round. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { after, test, type TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { isOperational, type ClusterStatus } from '../../../src/domain/monitoring/status.ts';
import { localApi } from '../../../src/modes/local/access/api.ts';
import { readDescription } from '../../../src/modes/local/description.ts';
import { runCell } from '../../../src/operations/verify/jupyter-probe.ts';
import { until } from '../../support/deadline.ts';
import { docker, succeeds } from './lifecycle/etcd-client.ts';
import { healthy, listen, name, regent, removeCluster, startCluster, tryRegent } from './test-cluster.ts';

const roundsMs = (process.env['REGENT_TEST_LOAD_SECONDS'] ?? '120').split(',').map((seconds) => 1_000 * Number(seconds));

/** Each process has its own session, because Linux may share the CPU between sessions. It ends with this process at the latest. */
function startLoad(forMs: number, perCpu = 16): Disposable & { readonly isOver: () => boolean } {
  const endMs = performance.now() + forMs;
  const loop = `while ((SECONDS < ${forMs / 1_000})); do :; done`;
  const children = Array.from({ length: perCpu * availableParallelism() }, () =>
    spawn('setpriv', ['--pdeathsig=KILL', 'bash', '-c', loop], { detached: true, stdio: 'ignore' }),
  );
  return { isOver: () => performance.now() > endMs, [Symbol.dispose]: () => children.forEach((child) => child.kill()) };
}

const status = async (): Promise<ClusterStatus> => JSON.parse((await tryRegent('status', '--json')).stdout || '{}') as ClusterStatus;
const taskIdsOf = ({ containers }: ClusterStatus): readonly string[] => containers.map(({ taskId }) => taskId).toSorted();

/** Waits until an earlier overload has ended. Starts the cluster if the first test was not selected. */
async function calm(): Promise<ClusterStatus> {
  if (readDescription(name) === null) await startCluster([]);
  await until('the host is calm', async () => (await healthy()).isOverloaded !== true, 180_000, 1_000);
  return healthy();
}

after(removeCluster);

test('`up` finishes beside half of that load, with its first containers', async () => {
  using load = startLoad(900_000, 8);
  await startCluster([]);
  assert.equal(load.isOver(), false);
  assert.doesNotMatch(await regent('logs', 'daemon', '--lines', '9999'), /container\.(evicting|lost)/);
});

async function checkOverload(t: TestContext, loadMs: number, job: string): Promise<void> {
  const first = await calm();
  const token = await regent('token');
  const request = (method: string, path: string, body: object): Promise<Response> =>
    fetch(`http://${listen}/api/${path}?token=${token}`, { method, body: JSON.stringify(body), signal: AbortSignal.timeout(30_000) });
  const session = await request('POST', 'sessions', { path: `${job}-cell.ipynb`, type: 'notebook', kernel: { name: 'python3' } });
  const { kernel } = (await session.json()) as { kernel: { id: string } };
  const run = (code: string): Promise<string> => runCell(`ws://${listen}/api/kernels/${kernel.id}/channels?token=${token}`, code, true);
  const kernelPid = await run('import os, time; print(os.getpid())');
  const cells = [{ id: 'a', cell_type: 'code', source: '6 * 7', metadata: {}, outputs: [], execution_count: null }];
  await request('PUT', `contents/${job}.ipynb`, { type: 'notebook', content: { cells, metadata: {}, nbformat: 4, nbformat_minor: 5 } });
  await regent('jobs add', `${job}.ipynb`, '--schedule', `${new Date(Date.now() + 75_000).getUTCMinutes()} * * * *`, '--timezone', 'UTC');
  run(`end = time.time() + ${loadMs / 1_000}\nwhile time.time() < end: pass\nfinished = True`).catch(() => undefined);
  await until(
    'the cell runs',
    async () => (await healthy()).containers.some(({ kernels }) => kernels?.some(({ busy }) => busy)),
    20_000,
    250,
  );

  using load = startLoad(loadMs);
  async function repeat<T>(what: string, probe: () => Promise<T>): Promise<ReadonlySet<T>> {
    const results: (readonly [T, number])[] = [];
    while (!load.isOver()) {
      const beganMs = performance.now();
      results.push([await probe(), Math.round(performance.now() - beganMs)]);
      await delay(2_000);
    }
    t.diagnostic(`${what}: ${results.map(([result, ms]) => `${String(result)} in ${ms} ms`).join(', ')}`);
    return new Set(results.map(([result]) => result));
  }
  const [pids, saves] = await Promise.all([
    repeat('status', async () => (await status()).pid),
    repeat('saves', async () => (await request('PUT', 'contents/slow.txt', { type: 'file', format: 'text', content: 'saved' })).ok),
  ]);

  const last = await healthy();
  assert.deepEqual([taskIdsOf(last), last.pid], [taskIdsOf(first), first.pid]);
  assert.deepEqual((await regent('logs', 'daemon', '--lines', '9999')).match(/host\.overloaded|quorum\.lost/g), ['host.overloaded']);
  assert.equal(
    await until('the cell has finished', () => run('finished and print(os.getpid())').catch(() => null), 120_000, 500),
    kernelPid,
  );
  assert.deepEqual(pids, new Set([first.pid]));
  assert.deepEqual(saves, new Set([true]));
  const ended = async () => JSON.parse(await regent('jobs show', job, '--json')).job.runs.find(({ endedMs }) => endedMs !== null);
  assert.equal((await until('the job has run', ended, 120_000, 1_000)).status, 'succeeded');
}

for (const [round, loadMs] of roundsMs.entries())
  test(`an overload of ${loadMs / 1_000} s costs no container, kernel, daemon, save or job, and \`status\` answers`, (t) =>
    checkOverload(t, loadMs, `due-${round}`));

test('a leader that is killed during an overload is replaced, and no other container is', async (t) => {
  const first = await calm();
  const leader = first.containers.find(({ taskId }) => taskId === first.leader)?.containerId ?? assert.fail();
  {
    using load = startLoad(900_000);
    const awaitStatus = (what: string, holds: (now: ClusterStatus) => boolean): Promise<unknown> =>
      until(
        what,
        () =>
          localApi(name)
            .status()
            .then(holds, () => false),
        600_000,
        3_000,
      );
    await awaitStatus('the overload is noticed', ({ isOverloaded }) => isOverloaded === true);
    const killedMs = performance.now();
    await succeeds(docker('kill', leader));
    await awaitStatus('it is replaced', (now) => isOperational(now) && !taskIdsOf(now).includes(first.leader ?? ''));
    t.diagnostic(`the cluster was healthy again after ${Math.round(performance.now() - killedMs)} ms`);
    assert.equal(load.isOver(), false);
  }
  const kept = taskIdsOf(await healthy([leader])).filter((taskId) => taskIdsOf(first).includes(taskId));
  assert.equal(kept.length, 2);
});
