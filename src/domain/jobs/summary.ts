/** What `status` and the metrics report about jobs. */
import { isActive, isProblem, type Job, type JobRun } from './job.ts';

export interface JobsStatus {
  readonly count: number;
  readonly paused: number;
  readonly running: number;
  /** Jobs whose latest run failed, was lost or was missed. */
  readonly failing: number;
  /** The latest such run of any job, even if a later one has succeeded. */
  readonly lastProblem: { readonly job: string; readonly run: JobRun } | null;
  /** Why no job can run. */
  readonly error: string | null;
}

export function summarize(jobs: readonly Job[]): Omit<JobsStatus, 'error'> {
  const isFailure = (run: JobRun): boolean => isProblem(run) && run.status !== 'unknown';
  const latestOf = ({ runs }: Job): JobRun | undefined => runs.findLast((run) => !isActive(run) && run.status !== 'skipped');
  const problems = jobs.flatMap(({ name, runs }) => runs.filter(isFailure).map((run) => ({ job: name, run })));
  return {
    count: jobs.length,
    paused: jobs.filter(({ isPaused }) => isPaused).length,
    running: jobs.flatMap(({ runs }) => runs.filter(({ status }) => status === 'running')).length,
    failing: jobs.flatMap((job) => (job.isPaused ? [] : (latestOf(job) ?? []))).filter(isFailure).length,
    lastProblem: problems.toSorted((a, b) => (a.run.endedMs ?? 0) - (b.run.endedMs ?? 0)).at(-1) ?? null,
  };
}
