/** What the API and JupyterLab can do with jobs. Nothing else of the daemon is reachable from here. */
import { randomUUID } from 'node:crypto';
import { posix } from 'node:path';
import cronstrue from 'cronstrue';
import { fieldsOf, lineOf, type AskJobs } from '../../adapters/ssh/jobs.ts';
import type { Route } from '../../api/route.ts';
import type { DescribedJob, jobRoutes } from '../../api/routes/jobs.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { definitionRules, idRule, isActive, jobDefaults, validated, type Job, type JobDefinition } from '../../domain/jobs/job.ts';
import type { Ledger } from '../../domain/jobs/ledger.ts';
import { checkSchedule, nextDueMs, patternOf, zoneNamed } from '../../domain/jobs/schedule.ts';
import { fromJupyterRoot } from '../../domain/mesos/task-info.ts';
import type { Node } from '../../ports/node-shell.ts';
import type { Scheduler } from './scheduler.ts';

type Routes = typeof jobRoutes;
export type JobActions = {
  readonly [Action in keyof Routes]: Routes[Action] extends Route<infer In, infer Out> ? (input: In) => Promise<Out> : never;
};

const askTimeoutMs = 25_000;
const onCluster = { next: 'The path is relative to /shared/notebooks on the cluster.' };

function refuse(field: string, expected: string): never {
  throw new UsageError(`invalid ${field.replace(/Ms$/, '')}: expected ${expected}`);
}

const idOf = (requestId: string = randomUUID()): string => validated({ requestId }, { requestId: idRule }, refuse).requestId as string;

function described(job: Job): DescribedJob {
  const options = { use24HourTimeFormat: true, throwExceptionOnParseError: false };
  const words = job.schedule === null ? null : cronstrue.toString(patternOf(job.schedule), { ...options, verbose: true });
  return { ...job, description: words === null ? 'On request only' : `${words} (${job.timezone})` };
}

function definitionOf(input: Parameters<JobActions['add']>[0], clusterZone: string): JobDefinition {
  const notebook = posix.normalize(fromJupyterRoot(input.notebook));
  const name = posix
    .basename(notebook, '.ipynb')
    .replaceAll(/[^\p{L}\p{M}\p{N}_.-]+/gu, '-')
    .replace(/^[.-]+/, '');
  const defaults = { ...jobDefaults, name: Array.from(name).slice(0, 60).join('') || 'job', parameters: {}, owner: null };
  const schedule = input.schedule?.trim().replaceAll(/\s+/g, ' ') ?? null;
  if (schedule === '') throw new UsageError('the schedule is empty');
  const given = { ...defaults, ...input, notebook, schedule, timezone: zoneNamed(input.timezone ?? clusterZone) };
  const definition = validated(given, definitionRules, refuse);
  checkSchedule(definition);
  if (schedule !== null && nextDueMs(definition, Date.now()) === null) throw new UsageError(`the schedule "${schedule}" is never due`);
  return definition;
}

/** @param nodes the containers to ask, best first */
export function createJobActions(scheduler: Scheduler, askJobs: AskJobs, nodes: () => readonly Node[], clusterZone: string): JobActions {
  function jobIn({ jobs }: Ledger, name: string): Job {
    const job = jobs.find((each) => each.name === name);
    if (job === undefined) throw new UsageError(`there is no job "${name}"`, { next: 'Run `./regent jobs list`.' });
    return job;
  }
  const find = async (name: string): Promise<Job> => jobIn(await scheduler.ledger(), name);

  async function ask(call: Parameters<AskJobs>[1], preferred: string | null = null): Promise<Readonly<Record<string, unknown>>> {
    const node = nodes().find(({ taskId }) => taskId === preferred) ?? nodes()[0];
    if (node === undefined) throw new RegentError('REGENT_NOT_NOW', 'no container is available', { next: 'Check `./regent status`.' });
    return fieldsOf(await askJobs(node, call, AbortSignal.timeout(askTimeoutMs)));
  }

  const change = (kind: 'pause' | 'resume') => async (input: { readonly job: string }) => ({
    job: described(jobIn(await scheduler.submit({ kind, id: idOf(), jobId: (await find(input.job)).id }), input.job)),
  });

  return {
    list: async () => ({ jobs: (await scheduler.ledger()).jobs.map((job) => described({ ...job, runs: job.runs.slice(-1) })) }),
    show: async ({ job }) => ({ job: described(await find(job)) }),
    pause: change('pause'),
    resume: change('resume'),

    async add(input) {
      const [id, definition] = [idOf(input.requestId), definitionOf(input, clusterZone)];
      // This also fails early if the cluster is paused or has no ledger.
      await scheduler.submit({ kind: 'refresh', id: idOf() });
      const { error, warnings } = await ask({ op: 'check', order: { notebook: definition.notebook, parameters: definition.parameters } });
      if (typeof error === 'string') throw new UsageError(lineOf(error), error.startsWith('cannot read') ? onCluster : {});
      const job = jobIn(await scheduler.submit({ kind: 'add', id, definition }), definition.name);
      const nextTimesMs: number[] = [];
      for (let atMs = job.nextMs; atMs !== null && nextTimesMs.length < 3; atMs = nextDueMs(job, atMs)) nextTimesMs.push(atMs);
      const texts = Array.isArray(warnings) ? warnings.filter((each) => typeof each === 'string') : [];
      return { job: described(job), nextTimesMs, warnings: texts.slice(0, 10).map(lineOf) };
    },

    async run({ job, requestId }) {
      const id = idOf(requestId);
      const { runs } = jobIn(await scheduler.submit({ kind: 'run', id, jobId: (await find(job)).id }), job);
      const run = runs.find((each) => each.requestId === id);
      if (run === undefined) throw new RegentError('REGENT_NOT_DONE', 'the run has already expired');
      return { run };
    },

    async cancel({ job: name, run: number }) {
      const job = await find(name);
      const runs = job.runs.filter((run) => isActive(run) && run.number === (number ?? run.number));
      if (runs.length === 0)
        throw new RegentError('REGENT_NOT_NOW', number === undefined ? `"${name}" is not running` : `run ${number} is not running`);
      try {
        return { job: described(jobIn(await scheduler.submit({ kind: 'cancel', id: idOf(), jobId: job.id, number }), name)) };
      } catch (error) {
        // A run that has filled the share prevents every commit, and must still be stoppable.
        const hosts = nodes().filter((node) => runs.some(({ taskId }) => taskId === node.taskId));
        if (hosts.length === 0) throw error;
        const poll = { op: 'poll', keys: [], cancelled: runs.flatMap(({ key }) => key ?? []), isProbe: false };
        await Promise.all(hosts.map((node) => askJobs(node, poll, AbortSignal.timeout(askTimeoutMs))));
        return { job: described(job) };
      }
    },

    async remove({ job: name }) {
      const job = await find(name);
      await scheduler.submit({ kind: 'remove', id: idOf(), jobId: job.id });
      return { job: described(job) };
    },

    async logs({ job, run: number, offset = 0 }) {
      const run = (await find(job)).runs.findLast((each) => (number === undefined ? each.key !== null : each.number === number));
      if (run === undefined) throw new UsageError(`"${job}" has no ${number === undefined ? 'run that started' : `run ${number}`}`);
      if (offset < 0) refuse('offset', 'at least 0');
      // The run's own container sees its latest output, even if others cache the share.
      const page = run.key === null ? {} : await ask({ op: 'log', key: run.key, offset }, run.taskId);
      return typeof page['text'] === 'string' && Number.isSafeInteger(page['offset'])
        ? { run, text: page['text'], offset: page['offset'] as number }
        : { run, text: '', offset };
    },
  };
}
