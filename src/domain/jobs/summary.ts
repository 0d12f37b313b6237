/** What `status` and the metrics report about jobs. */
import { countedRuns, isFailing, isFailure } from './health.ts';
import type { Job, JobRun } from './job.ts';

const maxFailingNames = 10;

export interface JobsStatus {
  readonly count: number;
  readonly paused: number;
  readonly running: number;
  /** Jobs whose latest run failed, was lost or was missed. */
  readonly failing: number;
  /** The first few of them. */
  readonly failingNames?: readonly string[];
  /** The latest such run of any job, even if a later one has succeeded. */
  readonly lastProblem: { readonly job: string; readonly run: JobRun } | null;
  /** Why no job can run. */
  readonly error: string | null;
}

export function summarize(jobs: readonly Job[]): Omit<JobsStatus, 'error'> {
  const failing = jobs.filter(isFailing);
  const problems = jobs.flatMap((job) =>
    countedRuns(job)
      .filter(isFailure)
      .map((run) => ({ job: job.name, run })),
  );
  return {
    count: jobs.length,
    paused: jobs.filter(({ isPaused }) => isPaused).length,
    running: jobs.flatMap(({ runs }) => runs.filter(({ status }) => status === 'running')).length,
    failing: failing.length,
    failingNames: failing.slice(0, maxFailingNames).map(({ name }) => name),
    lastProblem: problems.toSorted((a, b) => (a.run.endedMs ?? 0) - (b.run.endedMs ?? 0)).at(-1) ?? null,
  };
}
