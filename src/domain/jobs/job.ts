/** Jobs and their runs. The field names are a released interface, and the stored format of the ledger. */
import { isRecipient } from '../notifications/addresses.ts';

export const overlapPolicies = ['skip', 'allow'] as const;
export const runTriggers = ['schedule', 'manual'] as const;
export const runStatuses = ['queued', 'running', 'succeeded', 'failed', 'cancelled', 'lost', 'missed', 'skipped', 'unknown'] as const;
export type RunStatus = (typeof runStatuses)[number];

/** The version of the rules for cron's day fields and for the types of parameters. */
export const currentRules = 2;

export interface JobDefinition {
  readonly name: string;
  /** Relative to Jupyter's root. */
  readonly notebook: string;
  /** `null` for a job that runs only on request. */
  readonly schedule: string | null;
  readonly timezone: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  /** How late a scheduled run may start. */
  readonly deadlineMs: number;
  /** Further attempts after a lost run. */
  readonly retries: number;
  /** Further attempts after a failed run, and the wait before each. */
  readonly failureRetries?: number;
  readonly retryDelayMs?: number;
  /** The recipients of each successful run's report. */
  readonly mailTo?: readonly string[];
  readonly overlap: (typeof overlapPolicies)[number];
  /** The number of results to keep. As many records of ad hoc runs and of runs that did not start are kept. */
  readonly keep: number;
  readonly owner: string | null;
  /** Absent in a job that 0.5.0 stored, until it is edited. Its runs fail if a parameter's value differs by the rules of that release. */
  readonly rulesVersion?: typeof currentRules;
  /** Only containers of 0.8.0 read it, during an upgrade or after a rollback. Absent in a job that 0.6.0 stored. */
  readonly failsOnErrorOutput?: true;
}

export interface Job extends JobDefinition {
  readonly id: string;
  readonly isPaused: boolean;
  /** Single sign-on has demoted the owner, and the job has been paused for that. It may have been resumed since. */
  readonly isOwnerDemoted?: true;
  /** The first due time that has no record. Only an edit decreases it, and never to `throughMs`, so no time is due twice. */
  readonly nextMs: number | null;
  /** Due times up to this one may have started. It outlasts their records. A stored job may lack it. */
  readonly throughMs?: number;
  /** Oldest first. */
  readonly runs: readonly JobRun[];
}

export interface JobRun {
  readonly number: number;
  readonly status: RunStatus;
  readonly trigger: (typeof runTriggers)[number];
  readonly dueMs: number;
  /** A record of runs that did not start stands for every due time from `dueMs` to this one. */
  readonly lastDueMs: number;
  /** Counts from 1. */
  readonly attempt: number;
  readonly reason: string | null;
  /** Problems that did not fail the run: its own, and then those of its mails. Absent if there were none. */
  readonly warnings?: readonly string[];
  readonly startedMs: number | null;
  readonly endedMs: number | null;
  readonly taskId: string | null;
  /** Names the run's claim on the share, which lets it start once. */
  readonly key: string | null;
  /** The executed notebook, relative to Jupyter's root. */
  readonly result: string | null;
  readonly isCancelling: boolean;
  /** The request that created a manual run. Repeating it creates no other. */
  readonly requestId: string | null;
  /** The user who started a manual run in JupyterLab. */
  readonly requestedBy?: string;
  /** Its user is no longer an editor, so it is neither retried nor placed again. */
  readonly isLastAttempt?: true;
  /** The number of the previous attempt, whose failure this run takes over. */
  readonly retryOf?: number;
  /** How many of the earlier attempts failed. The others were lost. */
  readonly failedAttempts?: number;
  /** The end of a retry's delay. */
  readonly notBeforeMs?: number;
  /** A manual run with other parameters or a past due time. It affects neither the job's health nor its current report. */
  readonly isAdHoc?: true;
  /** Replaces the job's parameters. An old record may have lost them. */
  readonly parameters?: JobDefinition['parameters'];
  /** The recipients who still wait for the report. */
  readonly unsentTo?: readonly string[];
}

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;

export const jobDefaults = { timeoutMs: 12 * 60 * minuteMs, deadlineMs: 60 * minuteMs, retries: 0, overlap: 'skip', keep: 20 } as const;
export const defaultRetryDelayMs = 5 * minuteMs;

export const jobLimits = {
  jobs: 1_500,
  /** The sum of `keep` over all jobs, which bounds the daemon's memory. */
  keptRuns: 30_000,
  keep: 500,
  /** Of lost and failed runs together. */
  retries: 10,
  recipients: 20,
  /** The reports of one job that can wait to be mailed, and how many of them outlast `keep`. */
  unsentReports: 20,
  sparedReports: 5,
  /** Of one job, queued or running. */
  activeRuns: 10,
  runsPerContainer: 2,
  /** Of a job's parameters as JSON. */
  parameterCharacters: 8_192,
  allParameterCharacters: 1_000_000,
  reasonCharacters: 300,
  /** A run's own, each as long as a reason. */
  warnings: 3,
  /** The warnings beyond that, in all runs of a job. */
  moreWarnings: 100,
} as const;

export const isActive = ({ status }: JobRun): boolean => status === 'queued' || status === 'running';
export const isProblem = ({ status }: JobRun): boolean => ['failed', 'lost', 'missed', 'unknown'].includes(status);

// oxlint-disable-next-line no-restricted-globals -- this Date does not read the clock
export const formatInstant = (atMs: number): string => new Date(atMs).toISOString().replace(/\.\d+/, '');

/** For each field, a test and a description of the valid values. */
export type Rules<Shape> = { readonly [Field in keyof Shape]-?: readonly [isValid: (value: unknown) => boolean, expected: string] };
type Rule = Rules<{ field: unknown }>['field'];

const matches = (pattern: RegExp, expected = 'a text'): Rule => [(value) => typeof value === 'string' && pattern.test(value), expected];
const between = (min: number, max: number, expected = `an integer from ${min} to ${max}`): Rule => [
  (value) => Number.isInteger(value) && (value as number) >= min && (value as number) <= max,
  expected,
];
const oneOf = (...values: readonly unknown[]): Rule => [(value) => values.includes(value), values.join(' or ')];
const orNull = ([isValid, expected]: Rule): Rule => [(value) => value === null || isValid(value), expected];
const orAbsent = ([isValid, expected]: Rule): Rule => [(value) => value === undefined || isValid(value), expected];
const listOf = ([isValid]: Rule, maxLength: number): Rule => [
  (value) => Array.isArray(value) && value.length <= maxLength && value.every(isValid),
  `a list of up to ${maxLength} items`,
];
const line = (maxLength: number): Rule => matches(new RegExp(String.raw`^[^\p{Cc}\p{Cs}]{1,${maxLength}}$`, 'u'), 'one short line');

export const idRule: Rule = matches(/^[\w-]{1,80}$/, 'up to 80 letters, digits and hyphens');
export const timeRule: Rule = between(0, Number('9'.repeat(14)), 'a time');
export const pathRule: Rule = matches(
  /^(?!\/|(?:.*\/)?\.\.?(?:\/|$))[^\p{Cc}\p{Cs}\u2028\u2029]{1,1024}$/u,
  'a path in /shared/notebooks on the cluster',
);

function areParameters(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  const isValid = ([name, text]: [string, unknown]): boolean =>
    /^[\p{ID_Start}_]\p{ID_Continue}*$/u.test(name) && typeof text === 'string' && text.isWellFormed();
  return Object.entries(value).every(isValid) && JSON.stringify(value).length <= jobLimits.parameterCharacters;
}

const recipientsRule: Rule = [
  listOf([(value) => typeof value === 'string' && isRecipient(value), ''], jobLimits.recipients)[0],
  `up to ${jobLimits.recipients} plain addresses, such as ana@example.org`,
];

export const definitionRules: Rules<JobDefinition> = {
  name: matches(/^[\p{L}\p{N}_][\p{L}\p{M}\p{N}_.-]{0,59}$/u, 'up to 60 letters, digits, dots, hyphens and underscores'),
  notebook: pathRule,
  schedule: orNull(line(200)),
  timezone: matches(/^[A-Za-z][\w/+-]{0,60}$/, 'a named time zone, such as UTC or Europe/Berlin'),
  parameters: [areParameters, `names of variables with text values, ${jobLimits.parameterCharacters} characters in all`],
  timeoutMs: between(1_000, 30 * dayMs, 'from 1s to 30d'),
  deadlineMs: between(10_000, 366 * dayMs, 'from 10s to 366d'),
  retries: between(0, jobLimits.retries),
  failureRetries: orAbsent(between(0, jobLimits.retries)),
  retryDelayMs: orAbsent(between(0, dayMs, 'from 0s to 24h')),
  mailTo: orAbsent(recipientsRule),
  overlap: oneOf(...overlapPolicies),
  keep: between(1, jobLimits.keep),
  owner: orNull(line(200)),
  rulesVersion: orAbsent(oneOf(currentRules)),
  failsOnErrorOutput: orAbsent(oneOf(true)),
};

export const runRules: Rules<JobRun> = {
  number: between(1, 2 ** 48),
  status: oneOf(...runStatuses),
  trigger: oneOf(...runTriggers),
  dueMs: timeRule,
  lastDueMs: timeRule,
  attempt: between(1, jobLimits.retries + 1),
  reason: orNull(line(jobLimits.reasonCharacters)),
  warnings: orAbsent(listOf(line(jobLimits.reasonCharacters), jobLimits.warnings + jobLimits.moreWarnings)),
  startedMs: orNull(timeRule),
  endedMs: orNull(timeRule),
  taskId: orNull(line(200)),
  key: orNull(matches(/^[\w-]{1,120}$/)),
  result: orNull(matches(/^job-results\/[^\p{C}/.][^\p{C}/]{0,59}\/[\w-]{1,60}\.ipynb$/u)),
  isCancelling: oneOf(true, false),
  requestId: orNull(idRule),
  requestedBy: orAbsent(line(200)),
  isLastAttempt: orAbsent(oneOf(true)),
  retryOf: orAbsent(between(1, 2 ** 48)),
  failedAttempts: orAbsent(between(0, jobLimits.retries)),
  notBeforeMs: orAbsent(timeRule),
  isAdHoc: orAbsent(oneOf(true)),
  parameters: orAbsent(definitionRules.parameters),
  unsentTo: orAbsent(recipientsRule),
};

export const jobRules: Rules<Job> = {
  ...definitionRules,
  id: idRule,
  isPaused: oneOf(true, false),
  isOwnerDemoted: orAbsent(oneOf(true)),
  nextMs: orNull(timeRule),
  throughMs: orAbsent(timeRule),
  runs: [Array.isArray, 'a list'],
};

/** Copies the fields that have rules. `fail` gets the first invalid one. */
export function validated<Shape>(value: unknown, rules: Rules<Shape>, fail: (field: string, expected: string) => never): Shape {
  const given = (value ?? {}) as Readonly<Record<string, unknown>>;
  const fields = Object.entries<Rule>(rules).map(([field, [isValid, expected]]) => [
    field,
    isValid(given[field]) ? given[field] : fail(field, expected),
  ]);
  return Object.fromEntries(fields.filter(([, each]) => each !== undefined)) as Shape;
}
