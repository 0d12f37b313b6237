/** What the API and JupyterLab can do with jobs. Nothing else of the daemon is reachable from here. */
import { randomUUID } from 'node:crypto';
import { fieldsOf, lineOf, type AskJobs } from '../../adapters/ssh/jobs.ts';
import type { Route } from '../../api/route.ts';
import type { DescribedJob, jobRoutes } from '../../api/routes/jobs.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { isFailing, latestOf, reportPathOf } from '../../domain/jobs/health.ts';
import { currentRules, definitionRules, idRule, isActive, jobDefaults, runRules, validated } from '../../domain/jobs/job.ts';
import type { Job, JobDefinition } from '../../domain/jobs/job.ts';
import type { Ledger } from '../../domain/jobs/ledger.ts';
import { refuse, withChanges, type JobChanges } from '../../domain/jobs/requests.ts';
import { describeSchedule } from '../../domain/jobs/schedule-words.ts';
import { nextDueMs, type Schedule } from '../../domain/jobs/schedule.ts';
import type { Node } from '../../ports/node-shell.ts';
import { clockWarnings } from './clock-warnings.ts';
import { defaultNameOf, notebookOf, pastDueMs, recipientsOf, scheduleOf } from './definition.ts';
import type { Scheduler } from './scheduler.ts';

type Routes = typeof jobRoutes;
export type JobActions = {
  readonly [Action in keyof Routes]: Routes[Action] extends Route<infer In, infer Out> ? (input: In) => Promise<Out> : never;
};

interface ClusterFacts {
  readonly timezone: string;
  readonly notebookDir: string | undefined;
  readonly notify?: string | undefined;
  /** Jupyter's. */
  readonly url: string | undefined;
}

const askTimeoutMs = 25_000;
const recentRuns = 10;
const onCluster = { next: 'The path is relative to /shared/notebooks on the cluster.' };

const idOf = (requestId: string = randomUUID()): string => validated({ requestId }, { requestId: idRule }, refuse).requestId as string;

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value.slice(0, 200) : []);
const textOf = (value: unknown): string => (typeof value === 'string' ? lineOf(value) : '');
const untilEdited = (difference: string): string => `${difference}. If that changes its value, runs fail until the job is edited`;

/** An open panel lists all jobs every few seconds, and few of them change in between. */
const descriptions = new WeakMap<Job, string>();
const descriptionOf = (job: Job): string => descriptions.getOrInsertComputed(job, describeSchedule);

function requireRemovable(job: Job, changes: JobChanges['parameters'] = {}): void {
  const absent = Object.entries(changes).find(([key, text]) => text === null && !Object.hasOwn(job.parameters, key));
  if (absent !== undefined) throw new UsageError(`"${job.name}" has no parameter "${lineOf(absent[0])}"`);
}

function timesFrom(schedule: Schedule, fromMs: number | null): readonly number[] {
  const times: number[] = [];
  let atMs = fromMs === null ? null : nextDueMs(schedule, fromMs - 1);
  for (; atMs !== null && times.length < 3; atMs = nextDueMs(schedule, atMs)) times.push(atMs);
  return times;
}

/**
 * Creates the operations of the jobs API.
 * @param nodes the containers to ask, best first
 */
export function createJobActions(scheduler: Scheduler, askJobs: AskJobs, nodes: () => readonly Node[], cluster: ClusterFacts): JobActions {
  const described = (job: Job): DescribedJob => ({
    ...job,
    description: descriptionOf(job),
    isFailing: isFailing(job),
    reportUrl: URL.parse(reportPathOf(job), cluster.url)?.href ?? reportPathOf(job),
    warnings: clockWarnings(job, Date.now()),
    recent: job.runs.slice(-recentRuns).map(({ number, status, startedMs, endedMs }) => ({ number, status, startedMs, endedMs })),
  });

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

  /** Has a container read the notebook, without running it. @throws {UsageError} if a run could not start */
  async function check({ notebook, parameters, rulesVersion }: Pick<JobDefinition, 'notebook' | 'parameters' | 'rulesVersion'>) {
    const {
      error,
      warnings,
      differences,
      parameters: declared,
    } = await ask({ op: 'check', order: { notebook, parameters, rulesVersion } });
    if (typeof error === 'string') throw new UsageError(lineOf(error), error.startsWith('cannot read') ? onCluster : {});
    return {
      warnings: listOf(warnings).map(textOf),
      differences: listOf(differences).map(textOf),
      parameters: listOf(declared)
        .map(fieldsOf)
        .map((each) => ({ name: textOf(each['name']), expected: textOf(each['expected']), default: textOf(each['default']) })),
    };
  }

  const change = (kind: 'pause' | 'resume') => async (input: { readonly job: string }) => ({
    job: described(jobIn(await scheduler.submit({ kind, id: idOf(), jobId: (await find(input.job)).id }), input.job)),
  });

  return {
    list: async () => ({ jobs: (await scheduler.ledger()).jobs.map((job) => ({ ...described(job), runs: [latestOf(job) ?? []].flat() })) }),
    show: async ({ job }) => ({ job: described(await find(job)) }),
    pause: change('pause'),
    resume: change('resume'),

    async add(input) {
      const id = idOf(input.requestId);
      const notebook = await notebookOf(input.notebook, cluster.notebookDir);
      const mailTo = input.mailTo && (await recipientsOf(input.mailTo, [], cluster.notify));
      const given = { ...jobDefaults, name: defaultNameOf(notebook), timezone: cluster.timezone, parameters: {}, owner: null, ...input };
      const definition = validated<JobDefinition>(
        { ...given, notebook, mailTo, ...scheduleOf(given), rulesVersion: currentRules, failsOnErrorOutput: true },
        definitionRules,
        refuse,
      );
      // This also fails early if the cluster is paused or has no ledger.
      await scheduler.submit({ kind: 'refresh', id: idOf() });
      const { warnings } = await check(definition);
      const job = jobIn(await scheduler.submit({ kind: 'add', id, definition }), definition.name);
      return { job: described(job), nextTimesMs: timesFrom(job, job.nextMs), warnings };
    },

    async edit({ job: name, ...input }) {
      const before = await find(name);
      requireRemovable(before, input.parameters);
      const { schedule, timezone } = scheduleOf({ ...before, ...input });
      const changes = {
        ...input,
        ...(input.schedule !== undefined && { schedule }),
        ...(input.mailTo && { mailTo: await recipientsOf(input.mailTo, before.mailTo ?? [], cluster.notify) }),
        ...(input.timezone !== undefined && { timezone }),
        ...(input.notebook !== undefined && { notebook: await notebookOf(input.notebook, cluster.notebookDir) }),
      };
      const after = withChanges(before, changes);
      const changesTypes = before.rulesVersion === undefined && Object.keys(after.parameters).length > 0;
      const needsCheck = changesTypes || after.notebook !== before.notebook || Object.keys(input.parameters ?? {}).length > 0;
      const checked = needsCheck ? await check(after) : { warnings: [], differences: [] };
      const job = jobIn(await scheduler.submit({ kind: 'edit', id: idOf(), jobId: before.id, definition: changes }), after.name);
      const differences = changesTypes ? checked.differences : [];
      const deleted = before.runs.filter(({ number, result }) => result !== null && !job.runs.some((run) => run.number === number)).length;
      const warnings = [
        ...(job.keep < before.keep && deleted > 0 ? [`older results deleted: ${deleted}`] : []),
        ...checked.warnings,
        ...differences.map((difference) => `${difference}, which the job now follows`),
        ...(job.name === name ? [] : ['the link to the report has changed with the name']),
      ];
      return { job: described(job), nextTimesMs: timesFrom(job, job.nextMs), warnings };
    },

    async preview(input) {
      const schedule = scheduleOf({ timezone: cluster.timezone, ...input });
      return { description: describeSchedule(schedule), timezone: schedule.timezone, nextTimesMs: timesFrom(schedule, Date.now()) };
    },

    async parameters({ notebook }) {
      return { parameters: (await check({ notebook: await notebookOf(notebook, cluster.notebookDir), parameters: {} })).parameters };
    },

    async check({ job: name }) {
      const job = await find(name);
      const { warnings, differences } = await check(job);
      return { warnings: [...warnings, ...(job.rulesVersion === undefined ? differences.map(untilEdited) : [])] };
    },

    async run({ job: name, requestId, requestedBy, parameters, due }) {
      const id = idOf(requestId);
      validated({ requestedBy }, { requestedBy: runRules.requestedBy }, refuse);
      const job = await find(name);
      requireRemovable(job, parameters);
      const adHoc = {
        ...(due !== undefined && { dueMs: pastDueMs(due, job, Date.now()) }),
        ...(parameters && { parameters: withChanges(job, { parameters }).parameters }),
      };
      const warnings = parameters && (await check({ ...job, ...adHoc })).warnings;
      const definition = Object.keys(adHoc).length > 0 ? adHoc : undefined;
      const { runs } = jobIn(await scheduler.submit({ kind: 'run', id, jobId: job.id, requestedBy, definition }), name);
      const run = runs.find((each) => each.requestId === id);
      if (run === undefined) throw new RegentError('REGENT_NOT_DONE', 'the run has already expired');
      return { run, ...(warnings && { warnings }) };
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
