/** Scheduled jobs on a local cluster: how late a run starts, what idle jobs cost, and runs and reports against their peers. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ApiClient } from '../src/api/client.ts';
import { jobRoutes } from '../src/api/routes/jobs.ts';
import { isActive, type JobRun } from '../src/domain/jobs/job.ts';
import { readClusterFiles, socketPath } from '../src/modes/local/access/cluster-files.ts';
import { command } from '../src/util/process.ts';
import { provideWheels } from '../test/fixtures/wheels.ts';
import { writeNotebook } from '../test/support/job-notebooks.ts';
import { comparedRow } from './compare.ts';
import { compareOpening, reportCells } from './open-report.ts';
import { spread, withCluster, type OwnCluster } from './own-cluster.ts';
import { selectParts } from './parts.ts';
import { roundsOr } from './rounds.ts';
import type { Row } from './run.ts';

const rounds = roundsOr(6);
const partNames = ['papermill', 'open', 'lateness', 'idle'] as const;
const idleJobs = 1_000;
const idleSampleMs = 12_000 * rounds;
const cells = ['n = 1', 'import math', ...Array.from({ length: 8 }, (_, k) => `print(math.factorial(n + ${k}))`)];
const asRun = ['/usr/lib/regent/expendable', 'env', 'HOME=/shared/home', 'REGENT_JOB=papermill', 'PYTHONPATH=/scratch/papermill'];

export default async function measure(): Promise<readonly Row[]> {
  const parts = selectParts(new Map(partNames.map((part) => [part, part])));
  const wheels = await provideWheels('papermill');
  return withCluster((cluster) => measureOn(cluster, wheels, parts));
}

async function measureOn(cluster: OwnCluster, wheels: string, parts: readonly (typeof partNames)[number][]): Promise<readonly Row[]> {
  const { name } = cluster;
  const api = new ApiClient({ socket: socketPath(name) });
  const docker = (...args: string[]) =>
    command('docker', ['-H', readClusterFiles(name).cluster.dockerHost, ...args], { timeoutMs: 300_000 });
  const healthy = () => api.until(({ whole }) => whole);
  const idOf = async (taskId: string | null) => (await healthy()).containers.find((each) => each.taskId === taskId)?.containerId ?? '';
  const asUser = (id: string, ...args: string[]) => docker('exec', '-u', 'regent', '-w', '/shared/notebooks', id, ...args);
  const add = (job: string, schedule: string | null) =>
    api.call(jobRoutes.add, { name: job, notebook: 'short.ipynb', schedule, parameters: { n: '3' } }, { timeoutMs: 60_000 });

  async function ended(job: string, isWanted: (run: JobRun) => boolean): Promise<JobRun> {
    for (; ; await delay(500)) {
      const run = (await api.call(jobRoutes.show, { job })).job.runs.find((each) => isWanted(each) && !isActive(each));
      if (run?.status === 'succeeded') return run;
      if (run !== undefined) throw new Error(`run ${run.number} is ${run.status}: ${run.reason}`);
    }
  }

  async function againstPapermill(): Promise<readonly Row[]> {
    const own: number[] = [];
    const theirs: number[] = [];
    const converted: number[] = [];
    const prepared = new Set<string>();
    // The first round compiles bytecode and fills caches. The job always goes first, because papermill must use its container.
    for (let round = -1; round < rounds; round += 1) {
      const { number } = (await api.call(jobRoutes.run, { job: 'short' })).run;
      const { taskId, startedMs, endedMs, result } = await ended('short', (run) => run.number === number);
      const id = await idOf(taskId);
      const timeModule = async (module: string): Promise<number> => {
        const program = `/opt/jupyter/bin/python -m ${module} 2>/dev/null`;
        return Number(await asUser(id, ...asRun, 'sh', '-ec', `a=$(date +%s%3N); ${program}; echo $(($(date +%s%3N) - a))`));
      };
      if (!prepared.has(id)) {
        await docker('cp', wheels, `${id}:/scratch/wheels`);
        await docker(
          'exec',
          id,
          'sh',
          '-c',
          '/opt/jupyter/bin/python -m pip install -q --no-index --no-deps -t /scratch/papermill /scratch/wheels/*',
        );
        prepared.add(id);
      }
      const papermillMs = await timeModule(`papermill short.ipynb papermill-${round}.ipynb -p n 3 --no-progress-bar`);
      const nbconvertMs = await timeModule(`nbconvert --to html --no-input papermill-${round}.ipynb`);
      await asUser(id, 'test', '-s', String(result).replace(/ipynb$/, 'html'));
      if (round < 0) continue;
      own.push((endedMs ?? NaN) - (startedMs ?? NaN));
      theirs.push(papermillMs);
      converted.push(papermillMs + nbconvertMs);
    }
    return [
      comparedRow({ what: 'A short notebook', limits: 'jobs.run' }, theirs, own),
      comparedRow({ what: 'The same, against papermill and then nbconvert', limits: 'jobs.report' }, converted, own),
    ];
  }

  async function lateness(what: string, targetMs: number, killsLeader: boolean): Promise<Row> {
    const lateMs: number[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const leader = await idOf((await healthy()).leader);
      const dueMs = Math.ceil((Date.now() + 2_000) / 60_000) * 60_000;
      await delay(dueMs - 500 - Date.now());
      if (killsLeader) await docker('kill', leader);
      lateMs.push(((await ended('minutely', (run) => run.dueMs === dueMs)).startedMs ?? NaN) - dueMs);
    }
    const measured = spread(lateMs).text;
    return {
      what: `${what}; limit ${targetMs} ms`,
      measured,
      cells: [what, '', measured],
      ratio: targetMs / Math.max(...lateMs),
      atLeast: 1,
    };
  }

  /** Containers do nothing for an idle job, so only the daemon is sampled. */
  async function daemonPercent(): Promise<number> {
    const stat = join('/proc', String((await healthy()).pid), 'stat');
    const ticks = (): number =>
      (readFileSync(stat, 'utf8').split(') ')[1] ?? '')
        .split(' ')
        .slice(11, 13)
        .map(Number)
        .reduce((a, b) => a + b);
    await delay(idleSampleMs / 4);
    const before = ticks();
    await delay(idleSampleMs);
    return (1_000 * (ticks() - before)) / idleSampleMs;
  }

  await asUser(await idOf((await healthy()).leader), 'sh', '-c', writeNotebook('short.ipynb', ...cells));
  await add('short', null);
  const rows: Row[] = [];
  if (parts.includes('papermill')) rows.push(...(await againstPapermill()));
  if (parts.includes('open')) {
    await asUser(await idOf((await healthy()).leader), 'sh', '-c', writeNotebook('plots.ipynb', ...reportCells));
    await api.call(jobRoutes.add, { notebook: 'plots.ipynb' }, { timeoutMs: 60_000 });
    await api.call(jobRoutes.run, { job: 'plots' });
    rows.push(await compareOpening(cluster, 'plots', String((await ended('plots', () => true)).result), rounds));
  }
  if (parts.includes('lateness')) {
    await add('minutely', '* * * * *');
    rows.push(await lateness('From its due time to the start of a run', 2_000, false));
    rows.push(await lateness('The same with the leader killed just before', 5_000, true));
    await api.call(jobRoutes.remove, { job: 'minutely' });
  }
  if (parts.includes('idle')) {
    const without = await daemonPercent();
    await addIdleJobs(api, (script) => healthy().then(async ({ leader }) => asUser(await idOf(leader), 'python3', '-c', script)));
    const added = (await daemonPercent()) - without;
    const what = `CPU time that ${idleJobs} idle jobs add`;
    const measured = `${added.toFixed(2)} % of a core (without: ${without.toFixed(2)} %)`;
    // Below the limit, the difference is noise, and may be negative.
    const cells = [what, '', added < 1 ? 'Below 1 % of a core' : measured];
    rows.push({ what: `${what}; limit 1 %`, measured, cells, ratio: Number(added < 1), atLeast: 1 });
  }
  return rows;
}

/** Each `add` starts a process that checks the notebook, so the copies of one job are committed directly. The daemon then reloads. */
async function addIdleJobs(api: ApiClient, python: (script: string) => Promise<string>): Promise<void> {
  await python(`import sys; sys.path.append("/usr/lib/regent/python")
from regent_jupyter.jobs import files
ledger = files.read_ledger()
idle = ledger["jobs"][0] | {"schedule": "0 0 1 1 *", "nextMs": ${Date.UTC(new Date().getUTCFullYear() + 2, 0)}}
jobs = [idle | {"id": f"idle{k}", "name": f"idle{k}"} for k in range(${idleJobs})]
files.append_commit(ledger["head"] + 1, {"format": 1, "isFull": False, "jobs": jobs, "removed": [], "renames": []}, False)`);
  await api.call(jobRoutes.pause, { job: 'short' });
  const { jobs } = await api.call(jobRoutes.list, undefined);
  if (jobs.length <= idleJobs) throw new Error(`the daemon has only ${jobs.length} jobs`);
}
