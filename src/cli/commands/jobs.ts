/** The subcommands of `jobs`. Each export is one of them. */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { ApiClient } from '../../api/client.ts';
import { jobRoutes, type DescribedJob } from '../../api/routes/jobs.ts';
import type { Infer } from '../../api/schema.ts';
import type { Options } from '../../config/options.ts';
import { RegentError, UsageError, errorMessageOf } from '../../domain/errors.ts';
import { isFailure, runLinkOf } from '../../domain/jobs/health.ts';
import { defaultRetryDelayMs, formatInstant, isActive, jobLimits, type Job, type JobRun } from '../../domain/jobs/job.ts';
import { durationMs } from '../../domain/settings/units.ts';
import { periodAt } from '../../domain/time-zone.ts';
import { findCluster } from '../../modes/find-target.ts';
import { printResult, table, verbatim, warn, type Output } from '../../util/output.ts';
import { integerOption } from '../integer-option.ts';

type TextOption = 'notebook' | 'timezone' | 'as' | 'timeout' | 'deadline' | 'retries' | 'keep' | 'failureRetries' | 'retryDelay' | 'due';
type JobOptions = Options &
  Partial<Record<TextOption, string> & { schedule: string | false; overlap: Job['overlap']; mailTo: readonly string[] | false }>;
type Command = (options: JobOptions, output: Output, args: readonly string[]) => Promise<number>;

/** Adding a job starts a process in a container. */
const requestTimeoutMs = 60_000;
const followEveryMs = 500;
/** A run survives the daemon, so following it does too. */
const followOutageMs = 120_000;

async function connect(options: Options): Promise<ApiClient> {
  const { api } = await findCluster(options);
  return api;
}

function timeIn({ timezone }: Pick<Job, 'timezone'>, atMs: number): string {
  const { offsetMs } = periodAt(timezone, atMs);
  const offset = `${offsetMs < 0 ? '-' : '+'}${formatInstant(Math.abs(offsetMs)).slice(11, 16)}`;
  return formatInstant(atMs + offsetMs)
    .replace('T', ' ')
    .replace('Z', offset);
}

function parseDuration(flag: string, text: string): number {
  const ms = durationMs(text);
  if (ms === null) throw new UsageError(`--${flag}: invalid value "${text}"`, { next: 'Use a duration such as 90s or 2h.' });
  return ms;
}

/** Formats a duration in the largest unit that is exact, as the options take it. */
function formatDuration(ms: number): string {
  if (ms > 0 && ms % 3_600_000 === 0) return `${ms / 3_600_000}h`;
  return ms > 0 && ms % 60_000 === 0 ? `${ms / 60_000}m` : `${ms / 1000}s`;
}

function parseParameters(given: readonly string[]): Record<string, string> {
  const pairs = given.map((each) => {
    if (each.indexOf('=') < 1) throw new UsageError(`--param: "${each}" is not NAME=VALUE`);
    return [each.slice(0, each.indexOf('=')), each.slice(each.indexOf('=') + 1)] as const;
  });
  const repeated = pairs.find(([name], k) => pairs.findIndex(([other]) => other === name) < k);
  if (repeated !== undefined) throw new UsageError(`--param: "${repeated[0]}" is given twice`);
  return Object.fromEntries(pairs);
}

function parseRun(text: string | undefined): { run?: number } {
  if (text !== undefined && !/^\d{1,15}$/.test(text)) throw new UsageError(`"${text}" is not the number of a run`);
  return text === undefined ? {} : { run: Number(text) };
}

const remarksOf = ({ reason, warnings = [] }: Pick<JobRun, 'reason' | 'warnings'>): string =>
  [reason ?? [], warnings.map((text) => `warning: ${text}`)].flat().join('; ');
const describeRun = (each: JobRun): string => [`run ${each.number} ${each.status}`, remarksOf(each)].filter(Boolean).join(': ');
const nextOf = (job: Job): string => (job.isPaused ? 'paused' : job.nextMs === null ? '-' : timeIn(job, job.nextMs));

/** Returns the settings that the command line gives. */
function settingsOf(options: JobOptions) {
  const { schedule, timezone, as: name, timeout, deadline, retries, failureRetries, retryDelay, mailTo, overlap, keep } = options;
  return {
    parameters: parseParameters((options['param'] ?? []) as readonly string[]),
    ...(overlap !== undefined && { overlap }),
    ...(schedule !== undefined && { schedule: schedule === false ? null : schedule }),
    ...(timezone !== undefined && { timezone }),
    ...(name !== undefined && { name }),
    ...(timeout !== undefined && { timeoutMs: parseDuration('timeout', timeout) }),
    ...(deadline !== undefined && { deadlineMs: parseDuration('deadline', deadline) }),
    ...(retries !== undefined && { retries: integerOption('retries', retries, 0, jobLimits.retries) }),
    ...(failureRetries !== undefined && { failureRetries: integerOption('failure-retries', failureRetries, 0, jobLimits.retries) }),
    ...(retryDelay !== undefined && { retryDelayMs: parseDuration('retry-delay', retryDelay) }),
    ...(mailTo !== undefined && { mailTo: (mailTo || []).flatMap((each) => each.trim().split(/\s*[,;]\s*/)) }),
    ...(keep !== undefined && { keep: integerOption('keep', keep, 1, jobLimits.keep) }),
  };
}

function printSaved(output: Output, verb: string, saved: Infer<typeof jobRoutes.add.response>): void {
  const { job, nextTimesMs, warnings } = saved;
  for (const warning of warnings) warn(output, warning);
  const next = job.isPaused ? ['It is paused.'] : nextTimesMs.map((atMs, k) => `${k === 0 ? 'Next:' : '     '} ${timeIn(job, atMs)}`);
  printResult(verbatim(output), saved, [`${verb} the job "${job.name}". ${job.description}.`, ...next].join('\n'));
}

export const add: Command = async (options, output, [notebook = '']) => {
  const request = { ...settingsOf(options), notebook, requestId: randomUUID() };
  printSaved(output, 'Added', await (await connect(options)).call(jobRoutes.add, request, { timeoutMs: requestTimeoutMs }));
  return 0;
};

function parameterChangesOf(options: JobOptions): Record<string, string | null> {
  const { parameters } = settingsOf(options);
  const unset = (options['unsetParam'] ?? []) as readonly string[];
  const conflict = unset.find((name) => Object.hasOwn(parameters, name));
  if (conflict !== undefined) throw new UsageError(`"${conflict}" is given to both --param and --unset-param`);
  return { ...parameters, ...Object.fromEntries(unset.map((name) => [name, null])) };
}

export const edit: Command = async (options, output, [job = '']) => {
  const parameters = parameterChangesOf(options);
  const request = { ...settingsOf(options), job, parameters, ...(options.notebook !== undefined && { notebook: options.notebook }) };
  printSaved(output, 'Saved', await (await connect(options)).call(jobRoutes.edit, request, { timeoutMs: requestTimeoutMs }));
  return 0;
};

function latestText({ runs: [latest], isFailing }: DescribedJob): string {
  if (latest === undefined) return '-';
  return `${isFailing === true && !isFailure(latest) ? 'failing; ' : ''}${describeRun(latest)}`;
}

export const list: Command = async (options, output) => {
  const { jobs } = await (await connect(options)).call(jobRoutes.list, undefined);
  for (const { name, warnings = [] } of jobs) for (const warning of warnings) warn(output, `${name}: ${warning}`);
  const rows = jobs.map((job) => [job.name, job.notebook, job.schedule ?? '-', nextOf(job), latestText(job)]);
  printResult(
    verbatim(output),
    { jobs },
    jobs.length === 0 ? 'No jobs.' : table([['NAME', 'NOTEBOOK', 'SCHEDULE', 'NEXT', 'LATEST'], ...rows]),
  );
  return 0;
};

function notesOf(job: Job, each: JobRun): string {
  const { status, dueMs, lastDueMs, notBeforeMs, isAdHoc, parameters = {}, unsentTo } = each;
  const notes = [
    `${remarksOf(each)}${lastDueMs > dueMs ? `, through ${timeIn(job, lastDueMs)}` : ''}`,
    status === 'queued' && notBeforeMs !== undefined && `starts at ${timeIn(job, notBeforeMs)}`,
    isAdHoc && ['ad hoc', ...Object.entries(parameters).map(([name, value]) => `${name}=${JSON.stringify(value)}`)].join(', '),
    unsentTo && `not yet mailed to ${unsentTo.join(', ')}`,
  ];
  return notes.filter(Boolean).join('; ');
}

function jobText(job: DescribedJob): string {
  const { failureRetries = 0, retryDelayMs = defaultRetryDelayMs, mailTo = [] } = job;
  const settings = table([
    ['Notebook', job.notebook],
    ['Schedule', job.schedule === null ? job.description : `${job.schedule}: ${job.description}`],
    ['Next', nextOf(job)],
    ...(job.reportUrl === undefined ? [] : [['Report', job.reportUrl]]),
    ...Object.entries(job.parameters).map(([name, value]) => ['Parameter', `${name}=${JSON.stringify(value)}`]),
    ['Limits', `timeout ${formatDuration(job.timeoutMs)}, deadline ${formatDuration(job.deadlineMs)}, keep ${job.keep}`],
    ...(job.retries === 0 ? [] : [['If lost', `retries ${job.retries}`]]),
    ...(failureRetries === 0 ? [] : [['On failure', `retries ${failureRetries}, delay ${formatDuration(retryDelayMs)}`]]),
    ['Overlap', job.overlap],
    ...(mailTo.length === 0 ? [] : [['Mail to', mailTo.join(', ')]]),
    ...(job.owner === null ? [] : [['Owner', job.owner]]),
  ]);
  const rows = job.runs.map((each) => [
    String(each.number),
    timeIn(job, each.dueMs),
    each.attempt === 1 ? each.status : `${each.status} (attempt ${each.attempt})`,
    each.startedMs === null || each.endedMs === null ? '-' : `${Math.round((each.endedMs - each.startedMs) / 1000)} s`,
    each.result ?? '-',
    notesOf(job, each),
  ]);
  return `${settings}\n\n${rows.length === 0 ? 'No runs.' : table([['RUN', 'DUE', 'STATUS', 'TOOK', 'RESULT', 'REASON'], ...rows])}`;
}

/** Returns the parameters whose types differ by the current rules, for a job without `rulesVersion`. */
async function typeWarningsOf(api: ApiClient, job: DescribedJob): Promise<readonly string[]> {
  if (job.rulesVersion !== undefined || Object.keys(job.parameters).length === 0) return [];
  return api.call(jobRoutes.check, { job: job.name }).then(
    ({ warnings }) => warnings,
    (error: unknown) => [`cannot check the parameters: ${errorMessageOf(error)}`],
  );
}

export const show: Command = async (options, output, [name = '']) => {
  const api = await connect(options);
  const { job } = await api.call(jobRoutes.show, { job: name });
  const warnings = [...(job.warnings ?? []), ...(await typeWarningsOf(api, job))];
  for (const warning of warnings) warn(output, warning);
  printResult(verbatim(output), { job: { ...job, warnings } }, jobText(job));
  return 0;
};

/** Prints a run's output up to its end so far, or with `follows` until the run ends. With --json it only collects the text. */
async function printLog(api: ApiClient, output: Output, wanted: { job: string; run?: number }, follows: boolean) {
  let query = { ...wanted, offset: 0 };
  let text = '';
  let answeredMs = performance.now();
  for (;;) {
    const page = await api.call(jobRoutes.logs, query).catch((error: unknown) => {
      if (!follows || (error instanceof RegentError && error.code === 'REGENT_USAGE')) throw error;
      return performance.now() - answeredMs < followOutageMs ? null : Promise.reject(error);
    });
    if (page !== null) {
      [query, answeredMs] = [{ ...wanted, run: page.run.number, offset: page.offset }, performance.now()];
      if (output.json) text += page.text;
      else verbatim(output).out(page.text.replaceAll(/\r(?!\n)/g, '\n'));
      if (page.text !== '') continue;
      if (!follows || !isActive(page.run)) return { run: page.run, text };
    }
    await delay(followEveryMs);
  }
}

export const logs: Command = async (options, output, [job = '', number]) => {
  const wanted = { job, ...parseRun(number) };
  const log = await printLog(await connect(options), output, wanted, false);
  if (output.json) printResult(verbatim(output), log, '');
  else if (log.run.reason !== null) output.err(`${describeRun(log.run)}\n`);
  return 0;
};

export const run: Command = async (options, output, [job = '']) => {
  const parameters = parameterChangesOf(options);
  const adHoc = { ...(Object.keys(parameters).length > 0 && { parameters }), ...(options.due !== undefined && { due: options.due }) };
  const api = await connect(options);
  const queued = await api.call(jobRoutes.run, { job, requestId: randomUUID(), ...adHoc }, { timeoutMs: requestTimeoutMs });
  for (const warning of queued.warnings ?? []) warn(output, warning);
  if (options['wait'] !== true) {
    printResult(verbatim(output), queued, `Run ${queued.run.number} of "${job}" is ${queued.run.status}.`);
    return 0;
  }
  const shown = (await api.call(jobRoutes.show, { job }).catch(() => null))?.job;
  for (let { number } = queued.run; ;) {
    const log = await printLog(api, output, { job, run: number }, true);
    const { requestId, attempt, status, result } = log.run;
    const runs = isFailure(log.run) ? (await api.call(jobRoutes.show, { job })).job.runs : [];
    const retry = runs.find((each) => each.requestId === requestId && each.attempt > attempt);
    if (retry === undefined) {
      const report = shown?.reportUrl === undefined ? [] : [`Report: ${shown.reportUrl}/${runLinkOf(shown, number)}`];
      const links = result === null ? [] : [`Result: ${result}`, ...report];
      printResult(verbatim(output), log, [`"${job}" ${describeRun(log.run)}`, ...links].join('\n'));
      return status === 'succeeded' ? 0 : 1;
    }
    const when = retry.notBeforeMs === undefined ? '' : ` at ${formatInstant(retry.notBeforeMs)}`;
    warn(output, `${describeRun(log.run)}; run ${retry.number} retries it${when}`);
    number = retry.number;
  }
};

export const cancel: Command = async (options, output, [job = '', number]) => {
  const wanted = { job, ...parseRun(number) };
  printResult(verbatim(output), await (await connect(options)).call(jobRoutes.cancel, wanted), `Cancelling "${job}".`);
  return 0;
};

function change(action: 'pause' | 'resume' | 'remove', describe: (job: Job) => string): Command {
  return async (options, output, [name = '']) => {
    const { job } = await (await connect(options)).call(jobRoutes[action], { job: name });
    printResult(verbatim(output), { job }, describe(job));
    return 0;
  };
}

export const pause: Command = change('pause', ({ name }) => `Paused "${name}".`);
export const resume: Command = change('resume', (job) => `Resumed "${job.name}". Next: ${nextOf(job)}`);
export const remove: Command = change('remove', ({ name }) => `Removed "${name}". Its results stay in job-results/${name}.`);
