/** Which run stands for a job in lists, in the status and in notifications. */
import { isActive, type Job, type JobRun } from './job.ts';

export const isFailure = ({ status }: JobRun): boolean => status === 'failed' || status === 'lost' || status === 'missed';

/** Returns the runs that count for a job's health. An ad hoc run does not, and a retry replaces its predecessor unless it is called off. */
export function countedRuns({ runs }: Pick<Job, 'runs'>): readonly JobRun[] {
  const retried = new Set(runs.map(({ status, retryOf }) => (['cancelled', 'skipped', 'unknown'].includes(status) ? undefined : retryOf)));
  return runs.filter(({ isAdHoc, number }) => !isAdHoc && !retried.has(number));
}

/** Returns the last of these ended runs, unless an earlier one outlasted it and then failed. */
function lastOutcome(runs: readonly JobRun[]): JobRun | undefined {
  const last = runs.at(-1);
  const endMs = last?.endedMs ?? Infinity;
  const hadBegun = ({ retryOf, startedMs }: JobRun): boolean => retryOf !== undefined || (startedMs ?? Infinity) <= endMs;
  return runs.findLast((run) => isFailure(run) && hadBegun(run) && endMs < (run.endedMs ?? 0)) ?? last;
}

/** Returns the run that decides whether a job is healthy. A skipped or cancelled run is neither a failure nor a recovery. */
export const verdictOf = (job: Pick<Job, 'runs'>): JobRun | undefined =>
  lastOutcome(countedRuns(job).filter((run) => run.status === 'succeeded' || isFailure(run)));

export function isFailing(job: Pick<Job, 'runs' | 'isPaused'>): boolean {
  const verdict = verdictOf(job);
  return !job.isPaused && verdict !== undefined && isFailure(verdict);
}

/** Returns the run that a list shows. Neither a skipped due time nor an ended ad hoc run hides another run. */
export const latestOf = ({ runs }: Pick<Job, 'runs'>): JobRun | undefined =>
  runs.findLast(({ status }) => status === 'running') ??
  runs.findLast(isActive) ??
  lastOutcome(runs.filter(({ status, isAdHoc }) => status !== 'skipped' && !isAdHoc)) ??
  runs.at(-1);

/** Returns the run with the job's current report, as reports/history.py does. A retry does not replace the report of a later due time. */
export function currentReportOf(runs: readonly JobRun[]): JobRun | undefined {
  const good = runs.filter(({ status, result, isAdHoc }) => status === 'succeeded' && result !== null && !isAdHoc);
  return good.findLast(({ attempt, dueMs }) => attempt === 1 || good.every((other) => other.dueMs <= dueMs));
}

/** Returns the stable address of a job's report, relative to Jupyter's base URL. */
export const reportPathOf = ({ name }: Pick<Job, 'name'>): string => `reports/${encodeURIComponent(name)}`;

/** Returns what follows that address in the link of one run. The end of the id keeps the link from leading to a later job of this name. */
export const runLinkOf = ({ id }: Pick<Job, 'id'>, number: number): string => `${number}-${id.slice(-8)}`;
