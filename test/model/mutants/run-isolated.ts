/** Runs Node with a mutant or without one, and leaves nothing behind, even if the run is killed halfway. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { namespaceVariable } from '../../contract/namespace.ts';
import type { Mutant } from './mutants.ts';
import { marker, type Result } from './reporter.ts';

const unshare = ['unshare', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
const prepare = ['sh', '-c', 'ip link set lo up && mount -t tmpfs shm /dev/shm && "$@"; exit $?', 'sh'];
/** Mutated code may break a guard, so it gets no network but loopback if this user can arrange that. */
const isolation = [...unshare, ...prepare];
const canIsolate = spawnSync('env', [...isolation, 'true']).status === 0;

export interface Run {
  /** `null` for a control run. */
  readonly mutant: Mutant | null;
  /** Node's arguments. */
  readonly args: readonly string[];
  /** The longest time between two results. */
  readonly timeoutMs: number;
  /** The run is killed at the first result for which this holds. */
  readonly stopsAt: (result: Result) => boolean;
}

/** A run that hangs, or dies without a result that says why, ends with a result whose `test` is empty. */
export async function runIsolated({ mutant, args, timeoutMs, stopsAt }: Run): Promise<readonly Result[]> {
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'mutant-'));
  const child = spawn('env', [...(canIsolate ? isolation : []), process.execPath, ...args], {
    cwd: join(import.meta.dirname, '../../..'),
    stdio: ['ignore', 'pipe', 'ignore'],
    detached: true,
    env: {
      ...process.env,
      REGENT_MUTANT: JSON.stringify(mutant),
      NODE_OPTIONS: `--import=${JSON.stringify(join(import.meta.dirname, 'plant.ts'))}`,
      NODE_TEST_CONTEXT: undefined,
      TMPDIR: scratch.path,
      // Tests with containers then run in this process and report each result at once.
      ...(canIsolate && { [namespaceVariable]: '1' }),
    },
  });
  const results: Result[] = [];
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    try {
      process.kill(-(child.pid ?? Number.NaN), 'SIGKILL');
    } catch {
      // The whole group has exited.
    }
  };
  const timer = setTimeout(() => {
    if (!isStopped) results.push({ test: '', outcome: 'timed out' });
    stop();
  }, timeoutMs);
  createInterface(child.stdout).on('line', (line) => {
    if (isStopped || !line.startsWith(marker)) return;
    const result = JSON.parse(line.slice(marker.length)) as Result;
    results.push(result);
    timer.refresh();
    if (stopsAt(result)) stop();
  });
  process.once('exit', stop);
  try {
    const [status] = (await once(child, 'close')) as [number | null];
    if (!isStopped && status !== 0 && results.every(({ outcome }) => outcome === 'passed')) results.push({ test: '', outcome: 'crashed' });
    return results;
  } finally {
    clearTimeout(timer);
    process.off('exit', stop);
    stop();
  }
}
