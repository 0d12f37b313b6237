/** Whether the host stays usable beside a notebook that uses every core, and whether etcd keeps its leader if the host is busy too. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { runCell } from '../src/operations/verify/jupyter-probe.ts';
import { deferCleanup } from './cleanup.ts';
import { comparedRow } from './compare.ts';
import { withCluster, type OwnCluster } from './own-cluster.ts';
import { selectParts } from './parts.ts';
import { roundsOr, takeTurns } from './rounds.ts';
import type { Row } from './run.ts';

const cores = availableParallelism();
const loadSeconds = Number(process.env['REGENT_BENCH_SECONDS'] ?? 600);
/** A shell script that keeps every core busy. */
const load = `${'while :; do :; done & '.repeat(cores)}wait`;
/** The scheduler needs a moment to spread a new load over the cores. */
const settleMs = 300;

type StartLoad = () => Promise<AsyncDisposable | Disposable>;
type Part = (loadNotebook: StartLoad, cluster: OwnCluster) => Promise<readonly Row[]>;

export default function measure(): Promise<readonly Row[]> {
  assert.ok(loadSeconds > 0, 'REGENT_BENCH_SECONDS takes a positive number');
  const parts = selectParts(new Map<string, Part>().set('program', comparePrograms).set('elections', countElections));
  return withCluster(async (cluster) => {
    const loadNotebook = await openNotebook(cluster);
    const rows: Row[] = [];
    for (const part of parts) rows.push(...(await part(loadNotebook, cluster)));
    return rows;
  });
}

/** Starts a kernel, and resolves to a function that starts the load in it. */
async function openNotebook({ jupyterUrl, token }: OwnCluster): Promise<StartLoad> {
  const { origin } = new URL(jupyterUrl);
  const response = await fetch(`${origin}/api/kernels`, { method: 'POST', headers: { authorization: `token ${token}` } });
  const { id } = (await response.json()) as { id: string };
  const url = `${origin.replace('http', 'ws')}/api/kernels/${id}/channels?token=${token}`;
  const run = async (code: string): Promise<void> => assert.equal(await runCell(url, code, false, { timeoutMs: 120_000 }), '');
  await run('import os, subprocess');
  // The containers load their standby Jupyter and spare kernel meanwhile.
  await pause(10_000);
  return async () => {
    await run(`load = subprocess.Popen(${JSON.stringify(load)}, shell=True, process_group=0)`);
    return { [Symbol.asyncDispose]: () => run('assert load.poll() is None; os.killpg(load.pid, 9); load.wait()') };
  };
}

/** Starts the load in a session of its own, as from another terminal. */
async function loadHost(): Promise<Disposable> {
  const child = spawn('sh', ['-c', load], { detached: true, stdio: 'ignore' });
  await once(child, 'spawn');
  return deferCleanup(() => process.kill(-Number(child.pid), 'SIGKILL'));
}

async function comparePrograms(loadNotebook: StartLoad): Promise<readonly Row[]> {
  const turns = [loadHost, loadNotebook].map((startLoad) => async () => {
    await using _load = await startLoad();
    await pause(settleMs);
    return { 'one core': timeProgram(1), 'every core': timeProgram(cores) };
  });
  const [outside = [], inside = []] = await takeTurns(roundsOr(9), turns);
  return (['one core', 'every core'] as const).map((key) =>
    comparedRow(
      { what: `A host program on ${key}`, limits: 'host-load.program' },
      outside.map((sample) => sample[key]),
      inside.map((sample) => sample[key]),
    ),
  );
}

/** Returns the milliseconds until each of the processes has had one second of CPU time. */
function timeProgram(processes: number): number {
  const work = 'import time\nwhile time.process_time() < 1: sum(range(1_000_000))';
  const beganMs = performance.now();
  execFileSync('xargs', ['-P0', '-n1', '/usr/bin/python3', '-IS', '-c', work], { input: 'process\n'.repeat(processes) });
  return performance.now() - beganMs;
}

async function countElections(loadNotebook: StartLoad, { dockerHost }: OwnCluster): Promise<readonly Row[]> {
  const docker = (...args: readonly string[]): string => execFileSync('docker', ['-H', dockerHost, ...args], { encoding: 'utf8' });
  const containers = (): readonly string[] => docker('ps', '--quiet').trim().split('\n');
  const original = containers();
  const readTerm = (): number =>
    Number(/"raftTerm":(\d+)/.exec(docker('exec', original[0] ?? '', 'etcdctl', 'endpoint', 'status', '--write-out=json'))?.[1]);
  const termBefore = readTerm();
  {
    await using _notebook = await loadNotebook();
    using _host = await loadHost();
    await pause(loadSeconds * 1_000);
  }
  assert.deepEqual(containers(), original, 'a container was replaced');
  const elections = readTerm() - termBefore;
  const what = 'Elections while the host is busy too';
  const measured = `${elections} in ${loadSeconds} s`;
  return [{ what, measured, cells: [what, '', measured, ''], figure: ['host-load.elections', elections] }];
}
