/** Notebooks for the tests and the benchmark of jobs, and the check of the at-most-once guarantee on a real cluster. */
import assert from 'node:assert/strict';
import type { Job } from '../../src/domain/jobs/job.ts';
import { singleQuote } from '../../src/util/shell.ts';
import { until } from './deadline.ts';

/** Runs `regent ARGS` on the cluster, and resolves to its output. */
export type Regent = (...args: string[]) => Promise<string>;

/** The first cell is tagged `parameters`. */
export function notebookOf(...sources: readonly string[]): object {
  const cells = sources.map((source, k) => {
    const metadata = k === 0 ? { tags: ['parameters'] } : {};
    return { cell_type: 'code', id: `c${k}`, metadata, source, execution_count: null, outputs: [] };
  });
  return {
    cells,
    metadata: { kernelspec: { name: 'python3', display_name: 'Python 3', language: 'python' } },
    nbformat: 4,
    nbformat_minor: 5,
  };
}

/** A shell command that writes a notebook. */
export const writeNotebook = (path: string, ...sources: readonly string[]): string =>
  `printf %s ${singleQuote(JSON.stringify(notebookOf(...sources)))} > /shared/notebooks/${path}`;

const appendDueTime = `import os, time
with open("ticks.txt", "a") as file:
    print(os.environ["REGENT_JOB_DUE"], file=file, flush=True)
    os.fsync(file.fileno())
time.sleep(15)`;

/** Runs a job every minute during `faults`, and checks its lines against its records. Resolves to a summary. */
export async function tickDuring(regent: Regent, name: string, faults: () => Promise<void>): Promise<string> {
  const shell = (command: string): Promise<string> => regent('ssh', `${name}-0`, '--', command);
  const show = async (): Promise<Job> => (JSON.parse(await regent('jobs', 'show', 'tick', '--json')) as { job: Job }).job;
  await shell(`rm -f /shared/notebooks/ticks.txt; ${writeNotebook('tick.ipynb', appendDueTime)}`);
  await regent('jobs', 'add', 'tick.ipynb', '--schedule', '* * * * *', '--keep', '200');
  const { runs: early, nextMs } = await show();
  const firstDueMs = early[0]?.dueMs ?? nextMs ?? assert.fail();
  await faults();

  const overMs = Date.now();
  const hasRecovered = async () =>
    (await show().catch(() => null))?.runs.some((run) => run.status === 'succeeded' && (run.endedMs ?? 0) > overMs);
  await until('a run succeeds after the faults', hasRecovered, 240_000, 2_000);
  await regent('jobs', 'pause', 'tick');
  const settled = async () => show().then((job) => (job.runs.some(({ status }) => status === 'running') ? null : job));
  const job = await until('the last run has ended', settled, 120_000, 1_000);
  const lines = (await shell('cat /shared/notebooks/ticks.txt')).trim().split('\n').map(Date.parse);
  await regent('jobs', 'remove', 'tick');

  assert.equal(new Set(lines).size, lines.length, 'a line is doubled');
  const summary: string[] = [];
  for (let dueMs = firstDueMs; dueMs < (job.nextMs ?? 0); dueMs += 60_000) {
    const statuses = job.runs.filter((run) => run.dueMs <= dueMs && dueMs <= run.lastDueMs).map(({ status }) => status);
    const allowed = ['lost', 'failed', ...(lines.includes(dueMs) ? ['succeeded'] : ['missed', 'skipped'])];
    summary.push(`${new Date(dueMs).toISOString().slice(11, 16)} ${statuses.join()}, ${lines.includes(dueMs) ? 'a' : 'no'} line`);
    assert.ok(statuses.length === 1 && allowed.includes(statuses[0] ?? ''), summary.join('; '));
  }
  return summary.join('; ');
}
