/** Warns of a job that passes over due times because the clock has been set back. Running them could repeat one. */
import { formatInstant, type Job } from '../../domain/jobs/job.ts';
import { nextDueMs } from '../../domain/jobs/schedule.ts';

/** A time from which a job passes over no due time. An open panel lists all jobs every few seconds, and due times are slow to compute. */
const onScheduleFromMs = new WeakMap<Job, number>();

/** Returns a warning if the job's schedule is due before its next run, and otherwise none. */
export function clockWarnings(job: Job, nowMs: number): readonly string[] {
  if (job.isPaused || job.nextMs === null || nowMs >= (onScheduleFromMs.get(job) ?? job.nextMs)) return [];
  if ((nextDueMs(job, nowMs) ?? Infinity) >= job.nextMs) {
    onScheduleFromMs.set(job, nowMs);
    return [];
  }
  const problem = `it does not run before ${formatInstant(job.nextMs)}, probably because the system clock was set back`;
  return [`${problem}. To run it on schedule sooner, remove the job and add it again`];
}
