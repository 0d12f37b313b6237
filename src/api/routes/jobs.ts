import { overlapPolicies, runStatuses, runTriggers, type Job, type JobRun } from '../../domain/jobs/job.ts';
import type { JobsStatus } from '../../domain/jobs/summary.ts';
import { route } from '../route.ts';
import * as s from '../schema.ts';

const run = s.object<JobRun>({
  number: s.integer(),
  status: s.oneOf(...runStatuses),
  trigger: s.oneOf(...runTriggers),
  dueMs: s.integer(),
  lastDueMs: s.integer('A record of runs that did not start covers every due time from dueMs to this one'),
  attempt: s.integer('Counts from 1'),
  reason: s.nullable(s.string()),
  startedMs: s.nullable(s.integer()),
  endedMs: s.nullable(s.integer()),
  taskId: s.nullable(s.string()),
  key: s.nullable(s.string("Names the run's files on the share")),
  result: s.nullable(s.string("The executed notebook, relative to Jupyter's root")),
  isCancelling: s.boolean(),
  requestId: s.nullable(s.string()),
});

const options = {
  name: s.string('Default: that of the notebook'),
  timezone: s.string("Default: the cluster's"),
  parameters: s.record(s.string()),
  timeoutMs: s.integer(),
  deadlineMs: s.integer('How late a scheduled run may start'),
  retries: s.integer('Further attempts after a lost run'),
  overlap: s.oneOf(...overlapPolicies),
  keep: s.integer('The number of results to keep'),
};
const notebook = s.string("Relative to Jupyter's root");
const schedule = s.nullable(s.string('Five cron fields, or a name such as @daily'));
const owner = s.nullable(s.string());

export interface DescribedJob extends Job {
  readonly description: string;
}

const job = s.object<DescribedJob>({
  ...options,
  id: s.string(),
  notebook,
  schedule,
  description: s.string('The schedule in words'),
  owner,
  isPaused: s.boolean(),
  nextMs: s.nullable(s.integer()),
  runs: s.described(s.array(run), 'Oldest first'),
});

export const jobsStatus = s.object<JobsStatus>({
  count: s.integer(),
  paused: s.integer(),
  running: s.integer(),
  failing: s.integer('Jobs whose latest run failed, was lost or was missed'),
  lastProblem: s.nullable(s.object({ job: s.string(), run })),
  error: s.nullable(s.string('Why no job can start')),
});

const named = { job: s.string("The job's name") };
const requestId = s.optional(s.string('Makes the request safe to repeat'));
const change = (action: string, summary: string) =>
  ({
    id: `${action}Job`,
    method: 'POST',
    path: `/v1/jobs/${action}`,
    summary,
    isVerbatim: true,
    request: s.object(named),
    response: s.object({ job }),
  }) as const;

/** By action. JupyterLab's requests have the same inputs and outputs. */
export const jobRoutes = {
  list: route({
    id: 'listJobs',
    method: 'GET',
    path: '/v1/jobs',
    summary: 'List the jobs, each with its latest run only',
    isVerbatim: true,
    response: s.object({ jobs: s.array(job) }),
  }),
  add: route({
    id: 'addJob',
    method: 'POST',
    path: '/v1/jobs',
    summary: 'Add a job',
    isVerbatim: true,
    request: s.object({
      notebook,
      schedule: s.optional(schedule),
      name: s.optional(options.name),
      timezone: s.optional(options.timezone),
      parameters: s.optional(options.parameters),
      timeoutMs: s.optional(options.timeoutMs),
      deadlineMs: s.optional(options.deadlineMs),
      retries: s.optional(options.retries),
      overlap: s.optional(options.overlap),
      keep: s.optional(options.keep),
      owner: s.optional(owner),
      requestId,
    }),
    response: s.object({ job, nextTimesMs: s.array(s.integer()), warnings: s.array(s.string()) }),
  }),
  show: route({ ...change('show', 'Describe a job and its runs'), method: 'GET' }),
  logs: route({
    id: 'readJobLog',
    method: 'GET',
    path: '/v1/jobs/logs',
    summary: "Read a page of a run's text output. An empty page is the end so far",
    isVerbatim: true,
    request: s.object({ ...named, run: s.optional(s.integer('Default: the latest that started')), offset: s.optional(s.integer()) }),
    response: s.object({ run, text: s.string(), offset: s.integer('Of the next page') }),
  }),
  run: route({ ...change('run', 'Queue a run now'), request: s.object({ ...named, requestId }), response: s.object({ run }) }),
  cancel: route({ ...change('cancel', 'Cancel runs'), request: s.object({ ...named, run: s.optional(s.integer('Default: all')) }) }),
  pause: route(change('pause', 'Skip due times until the job is resumed')),
  resume: route(change('resume', 'Follow the schedule again')),
  remove: route(change('remove', 'Remove a job and its history. Its results stay')),
};
