/** Changes to the runs of one job. Each function returns the same object if nothing changes. */
import { currentReportOf, verdictOf } from './health.ts';
import { isActive, jobLimits, type Job, type JobRun } from './job.ts';
import { withinUnsentLimit } from './unsent-reports.ts';

export type NewRun = Pick<JobRun, 'status' | 'dueMs'> & Partial<Omit<JobRun, 'number'>>;

export const cancellation = (endedMs: number): Partial<JobRun> => ({ status: 'cancelled', reason: 'it was cancelled', endedMs });

/** Returns the time up to which the job's due times may have started. */
export const throughMsOf = ({ throughMs = 0, runs }: Job): number =>
  Math.max(throughMs, ...runs.map(({ trigger, lastDueMs }) => (trigger === 'schedule' ? lastDueMs : 0)));

export function withRun(job: Job, run: NewRun): Job {
  const number = (job.runs.at(-1)?.number ?? 0) + 1;
  const unstarted = { reason: null, startedMs: null, endedMs: null, taskId: null, key: null, result: null, isCancelling: false };
  const added: JobRun = { number, trigger: 'schedule', lastDueMs: run.dueMs, attempt: 1, ...unstarted, requestId: null, ...run };
  return { ...job, runs: [...job.runs, added] };
}

/**
 * Applies a change to each of a job's runs.
 * @param change returns `null` for a run that stays as it is
 */
export function mapRuns(job: Job, change: (run: JobRun) => Partial<JobRun> | null): Job {
  const runs = job.runs.map((run) => {
    const changed = change(run);
    return changed === null ? run : { ...run, ...changed };
  });
  return runs.every((run, k) => run === job.runs[k]) ? job : { ...job, runs };
}

/** Drops the parameters of older ended runs, because a job must fit into one reply of a container. Their results still show them. */
function withinParameterLimit(runs: readonly JobRun[]): readonly JobRun[] {
  let characters = 0;
  const newestFirst = runs.toReversed().map((run) => {
    if (run.parameters === undefined || isActive(run)) return run;
    const { parameters, ...rest } = run;
    characters += JSON.stringify(parameters).length;
    return characters > jobLimits.parameterCharacters ? rest : run;
  });
  return newestFirst.toReversed();
}

/** For the same reason, older runs keep only their first warnings. */
function withinWarningLimit(runs: readonly JobRun[]): readonly JobRun[] {
  let count = 0;
  const newestFirst = runs.toReversed().map((run) => {
    if (run.warnings === undefined || run.warnings.length <= jobLimits.warnings) return run;
    count += run.warnings.length - jobLimits.warnings;
    return count > jobLimits.moreWarnings ? { ...run, warnings: run.warnings.slice(0, jobLimits.warnings) } : run;
  });
  return newestFirst.toReversed();
}

/**
 * Merges adjacent records of due times that did not start for the same reason, and applies the retention. The last number, the newest good
 * result, the run that decides the job's health and the newest unsent reports always stay.
 */
export function compacted(job: Job): Job {
  const continues = (run: JobRun, next: JobRun | undefined): boolean =>
    (run.status === 'missed' || run.status === 'skipped') &&
    run.status === next?.status &&
    run.reason === next.reason &&
    run.attempt === 1 &&
    next.attempt === 1 &&
    run.number + 1 === next.number;
  const merged: JobRun[] = [];
  for (const run of job.runs) {
    const previous = merged.at(-1);
    if (previous !== undefined && continues(previous, run)) merged[merged.length - 1] = { ...run, dueMs: previous.dueMs };
    else merged.push(run);
  }
  const ended = Map.groupBy(
    merged.filter((run) => !isActive(run)),
    // Ad hoc runs must not displace regular results, and a third group would exceed the number of records that `parseJob` accepts.
    ({ key, isAdHoc }) => key === null || isAdHoc === true,
  );
  const expired = new Set([...ended.values()].flatMap((runs) => runs.slice(0, -job.keep)));
  const spared = [
    currentReportOf(merged),
    verdictOf({ runs: merged }),
    ...merged.filter((run) => run.unsentTo).slice(-jobLimits.sparedReports),
  ];
  const kept = merged.filter((run) => !expired.has(run) || spared.includes(run));
  return { ...job, throughMs: throughMsOf(job), runs: withinWarningLimit(withinUnsentLimit(withinParameterLimit(kept))) };
}
