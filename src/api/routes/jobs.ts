import { currentRules, overlapPolicies, runStatuses, runTriggers, type Job, type JobRun } from '../../domain/jobs/job.ts';
import type { JobsStatus } from '../../domain/jobs/summary.ts';
import { route } from '../route.ts';
import * as s from '../schema.ts';

const requestedBy = s.optional(s.string('The user in whose name a manual run starts'));
const run = s.object<JobRun>({
  number: s.integer(),
  status: s.oneOf(...runStatuses),
  trigger: s.oneOf(...runTriggers),
  dueMs: s.integer(),
  lastDueMs: s.integer('A record of runs that did not start covers every due time from dueMs to this one'),
  attempt: s.integer('Counts from 1'),
  reason: s.nullable(s.string()),
  warnings: s.optional(s.described(s.array(s.string()), 'Problems that did not fail the run')),
  startedMs: s.nullable(s.integer()),
  endedMs: s.nullable(s.integer()),
  taskId: s.nullable(s.string()),
  key: s.nullable(s.string("Names the run's files on the share")),
  result: s.nullable(s.string("The executed notebook, relative to Jupyter's root")),
  isCancelling: s.boolean(),
  requestId: s.nullable(s.string()),
  requestedBy,
  isLastAttempt: s.optional(s.described(s.oneOf(true), 'The run is not retried, because its user is no longer an editor')),
  retryOf: s.optional(s.integer("The number of the previous attempt's run, in a job with failureRetries")),
  failedAttempts: s.optional(s.integer('How many of the earlier attempts failed. The others were lost')),
  notBeforeMs: s.optional(s.integer("The end of a retry's delay")),
  isAdHoc: s.optional(s.described(s.oneOf(true), "The run affects neither the job's health nor its current report")),
  parameters: s.optional(s.described(s.record(s.string()), "Of a recent ad hoc run, instead of the job's")),
  unsentTo: s.optional(s.described(s.array(s.string()), 'The recipients who still wait for the report')),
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
const delivery = {
  failureRetries: s.optional(s.integer('Further attempts after a failed run. Default: 0')),
  retryDelayMs: s.optional(s.integer('The wait after a failed attempt. Default: 5 minutes')),
  mailTo: s.optional(s.described(s.array(s.string()), "The recipients of each successful run's report")),
};
const notebook = s.string("Relative to Jupyter's root");
const schedule = s.nullable(s.string('Five cron fields, or a name such as @daily'));
const owner = s.nullable(s.string());

type RecentRun = Pick<JobRun, 'number' | 'status' | 'startedMs' | 'endedMs'>;
const recentRun = s.object<RecentRun>({
  number: s.integer(),
  status: s.oneOf(...runStatuses),
  startedMs: s.nullable(s.integer()),
  endedMs: s.nullable(s.integer()),
});
const warnings = s.array(s.string());
const nextTimesMs = s.array(s.integer());

export interface DescribedJob extends Job {
  readonly description: string;
  readonly isFailing?: boolean;
  readonly reportUrl?: string;
  readonly warnings?: readonly string[];
  readonly recent?: readonly RecentRun[];
}

const job = s.object<DescribedJob>({
  ...options,
  ...delivery,
  id: s.string(),
  notebook,
  schedule,
  description: s.string('The schedule in words'),
  owner,
  isPaused: s.boolean(),
  isOwnerDemoted: s.optional(s.described(s.oneOf(true), 'Single sign-on has demoted the owner, which has paused the job once')),
  nextMs: s.nullable(s.integer()),
  runs: s.described(s.array(run), 'Oldest first'),
  throughMs: s.optional(s.integer('No time up to this one becomes due again')),
  rulesVersion: s.optional(s.described(s.oneOf(currentRules), 'Absent in a job that keeps older rules, until it is edited')),
  failsOnErrorOutput: s.optional(s.described(s.oneOf(true), 'Has no effect, and may be absent')),
  isFailing: s.optional(s.boolean()),
  reportUrl: s.optional(s.string('Shows the newest successful report')),
  warnings: s.optional(s.described(warnings, 'Due times that the job passes over')),
  recent: s.optional(s.described(s.array(recentRun), 'The last ten runs, oldest first')),
});

const settings = {
  schedule: s.optional(schedule),
  name: s.optional(options.name),
  timezone: s.optional(options.timezone),
  timeoutMs: s.optional(options.timeoutMs),
  deadlineMs: s.optional(options.deadlineMs),
  retries: s.optional(options.retries),
  overlap: s.optional(options.overlap),
  keep: s.optional(options.keep),
  ...delivery,
};
const parameterChanges = s.optional(s.record(s.nullable(s.string('null removes the parameter'))));
const saved = s.object({ job, nextTimesMs, warnings });

export const jobsStatus = s.object<JobsStatus>({
  count: s.integer(),
  paused: s.integer(),
  running: s.integer(),
  failing: s.integer('Jobs whose latest run failed, was lost or was missed'),
  failingNames: s.optional(s.described(s.array(s.string()), 'The first ten of them')),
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
    request: s.object({ notebook, ...settings, parameters: s.optional(options.parameters), owner: s.optional(owner), requestId }),
    response: saved,
  }),
  edit: route({
    ...change('edit', 'Change the given settings of a job, and keep the others and its runs'),
    request: s.object({
      ...named,
      ...settings,
      notebook: s.optional(notebook),
      parameters: parameterChanges,
    }),
    response: saved,
  }),
  preview: route({
    ...change('preview', 'Describe a schedule, and list its next due times'),
    method: 'GET',
    request: s.object({ schedule: s.optional(s.string()), timezone: settings.timezone }),
    response: s.object({ description: s.string(), timezone: s.string(), nextTimesMs }),
  }),
  parameters: route({
    ...change('parameters', "List a notebook's parameters, without running it"),
    id: 'listNotebookParameters',
    method: 'GET',
    request: s.object({ notebook }),
    response: s.object({
      parameters: s.array(
        s.object({ name: s.string(), expected: s.string('The type in words, if known'), default: s.string('As source') }),
      ),
    }),
  }),
  check: route({ ...change('check', "Check a job's parameters against its notebook"), method: 'GET', response: s.object({ warnings }) }),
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
  run: route({
    ...change('run', 'Queue a run now. With parameters or a due time, it is ad hoc'),
    request: s.object({
      ...named,
      requestId,
      requestedBy,
      parameters: parameterChanges,
      due: s.optional(s.string("A past date or time in ISO 8601, by default in the job's zone")),
    }),
    response: s.object({ run, warnings: s.optional(warnings) }),
  }),
  cancel: route({ ...change('cancel', 'Cancel runs'), request: s.object({ ...named, run: s.optional(s.integer('Default: all')) }) }),
  pause: route(change('pause', 'Skip due times until the job is resumed')),
  resume: route(change('resume', 'Follow the schedule again')),
  remove: route(change('remove', 'Remove a job and its history. Its results stay')),
};
