/**
 * The ledger: every job and its runs. It is a log of numbered commits on the share, which is synced to disk, outlives `down` and is part of
 * a backup. Each number can be created once, so a commit succeeds only if its author has seen all earlier ones.
 */
import { RegentError, errorMessageOf } from '../errors.ts';
import { optionalFormats } from '../formats.ts';
import { jobLimits, jobRules, runRules, validated, type Job, type JobRun } from './job.ts';
import { checkSchedule } from './schedule.ts';

/** A reader needs the commits since the last full one. */
const fullCommitEvery = 25;

export interface LedgerState {
  /** The number of the last commit; 0 if there is none. */
  readonly head: number;
  /** The renames that are applied, but whose files may still exist. */
  readonly renames: readonly string[];
  /** Present if the ledger is an earlier copy of itself. Times up to this one are known to have been due, whatever the clock says. */
  readonly restoredThroughMs?: number;
}

/** A copy of the ledger's position in the infra etcd. It may lag. If it is ahead, the share has been rolled back. */
export interface LedgerMark {
  readonly head: number;
  readonly throughMs: number;
}

export interface Commit {
  readonly format: number;
  readonly isFull: boolean;
  readonly jobs: readonly Job[];
  readonly removed: readonly string[];
  readonly renames: readonly string[];
}

export interface Append {
  readonly number: number;
  readonly commit: Commit;
  readonly clearsRestore: boolean;
  /** The runs whose files can be deleted afterwards. The results of a removed job stay. */
  readonly expired: readonly Pick<JobRun, 'key' | 'result'>[];
}

/** Immutable. The jobs are private, so that the inspector does not copy them with each snapshot. */
export class Ledger {
  readonly state: LedgerState;
  readonly size: number;
  readonly #jobs: readonly Job[];

  constructor(state: LedgerState, jobs: readonly Job[]) {
    this.state = state;
    this.size = jobs.length;
    this.#jobs = jobs;
  }

  get jobs(): readonly Job[] {
    return this.#jobs;
  }

  get isRestored(): boolean {
    return this.state.restoredThroughMs !== undefined;
  }

  /** The earliest due time of any job; `Infinity` if no job has a schedule. */
  get nextMs(): number {
    return Math.min(...this.#jobs.map(({ nextMs }) => nextMs ?? Infinity));
  }

  get mark(): LedgerMark {
    const throughMs = this.#jobs.reduce((max, job) => Math.max(max, job.throughMs ?? 0, ...job.runs.map((run) => run.lastDueMs)), 0);
    return { head: this.state.head, throughMs };
  }

  runsThatAre(status: JobRun['status']): readonly { readonly job: Job; readonly run: JobRun }[] {
    return this.#jobs.flatMap((job) => job.runs.filter((run) => run.status === status).map((run) => ({ job, run })));
  }

  /** The commit that turns `before` into this ledger. */
  appendTo(before: Ledger): Append {
    const { head: number, renames } = this.state;
    const isFull = number % fullCommitEvery === 1;
    const unchanged = new Set(before.jobs);
    const byId = new Map(this.#jobs.map((job) => [job.id, job]));
    const jobs = this.#jobs.filter((job) => isFull || !unchanged.has(job));
    const removed = before.jobs.flatMap(({ id }) => (byId.has(id) ? [] : id));
    const expired = before.jobs.flatMap((job) => {
      const after = byId.get(job.id);
      if (after === job) return [];
      const kept = new Set(after?.runs.map((run) => run.number));
      return job.runs
        .filter((run) => run.key !== null && !kept.has(run.number))
        .map(({ key, result }) => ({ key, result: after ? result : null }));
    });
    return { number, commit: { format: optionalFormats.jobs, isFull, jobs, removed, renames }, clearsRestore: before.isRestored, expired };
  }
}

/** A run as it is stored. 0.8.0 split its warnings into two fields. */
type StoredRun = JobRun & { readonly moreWarnings?: readonly string[] };

const withJoinedWarnings = (run: StoredRun | null): unknown =>
  run?.moreWarnings === undefined ? run : { ...run, warnings: [run.warnings, run.moreWarnings].flat() };

/**
 * Rewrites the schedule of a job without `rulesVersion` so that its times stay the same. In such a job, a day field that starts with a step
 * did not make both day fields necessary, and a range has that meaning now.
 */
export function migratedSchedule({ schedule, rulesVersion }: Pick<Job, 'schedule' | 'rulesVersion'>): string | null {
  if (schedule === null || rulesVersion !== undefined) return schedule;
  const [minute, hour, date = '*', month, weekday = '*'] = schedule.split(' ');
  if ([date, weekday].some((field) => /^\*(?!\/)/.test(field))) return schedule;
  return [minute, hour, date.replace(/^\*/, '1-31'), month, weekday.replace(/^\*/, '0-6')].join(' ');
}

export const damagedLedger = (why: string): RegentError =>
  new RegentError('REGENT_JOBS_DAMAGED', `the ledger of the jobs is damaged: ${why}`, {
    next: 'No job runs. Restore a backup, or move /shared/.jupyter/jobs away and add the jobs again.',
  });

/**
 * Validates a stored job. The notebook user can write the ledger, so the daemon trusts none of it.
 * @throws {RegentError} `REGENT_JOBS_DAMAGED`
 */
export function parseJob(value: unknown): Job {
  const fail = (field: string): never => {
    throw damagedLedger(`invalid ${field}`);
  };
  const job = validated(value, jobRules, fail);
  if (job.runs.length > 2 * (job.keep + jobLimits.activeRuns)) fail('runs');
  try {
    checkSchedule(job);
  } catch (error) {
    throw damagedLedger(errorMessageOf(error));
  }
  return { ...job, schedule: migratedSchedule(job), runs: job.runs.map((run) => validated(withJoinedWarnings(run), runRules, fail)) };
}

/** Why these jobs are too many; `null` if they are not. */
export function excessOf(jobs: readonly Pick<Job, 'keep' | 'parameters'>[]): string | null {
  if (jobs.length > jobLimits.jobs) return `a cluster has at most ${jobLimits.jobs} jobs`;
  if (jobs.reduce((sum, { parameters }) => sum + JSON.stringify(parameters).length, 0) > jobLimits.allParameterCharacters)
    return `the parameters of all jobs have at most ${jobLimits.allParameterCharacters} characters`;
  return jobs.reduce((sum, { keep }) => sum + keep, 0) > jobLimits.keptRuns ? `all jobs keep at most ${jobLimits.keptRuns} runs` : null;
}
