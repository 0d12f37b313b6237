/** A user with scheduled jobs, the faults that concern only jobs, and their invariants. */
import { formatInstant, isActive, jobDefaults, type Job, type JobDefinition, type JobRun } from '../domain/jobs/job.ts';
import type { JobChanges, JobRequest } from '../domain/jobs/requests.ts';
import type { RunOrder } from '../ports/job-store.ts';
import type { SimContainer } from './containers.ts';
import { SimJobStore, type JobFiles } from './job-store.ts';
import { Random } from './random.ts';
import type { SimWorld } from './world.ts';

const minuteMs = 60_000;
const tickMs = 5_000;
/** The faults of jobs occur for this long after any other fault. */
const faultsForMs = 15_000;
/** Longer than a run and its retry. */
const overdueMs = 4 * minuteMs;

const everyMinute = { ...jobDefaults, schedule: '* * * * *', timezone: 'UTC', parameters: {}, owner: null, keep: 100 };
const definitions: readonly JobDefinition[] = [
  { ...everyMinute, name: 'report', notebook: 'report.ipynb' },
  { ...everyMinute, name: 'import', notebook: 'import.ipynb', retries: 1, deadlineMs: 20_000 },
];
/** Only this job's edits change its due times. The others get another spelling of every minute, so each minute still needs its record. */
const rescheduled: JobDefinition = { ...everyMinute, name: 'rescheduled', notebook: 'report.ipynb' };
/** Most of its attempts fail. It allows overlap, so only the rule for attempts keeps two of them apart. */
const flaky = {
  ...everyMinute,
  name: 'flaky',
  notebook: 'flaky.ipynb',
  overlap: 'allow',
  retries: 1,
  failureRetries: 2,
  retryDelayMs: 7_000,
} as const;
const sameTimes: readonly JobChanges[] = [{ schedule: '0-59 * */1 * *' }, { schedule: '* * * * *' }, { timezone: 'Asia/Kathmandu' }];
const otherTimes: readonly JobChanges[] = [{ schedule: null }, { schedule: '*/2 * * * *' }, { keep: 1 }, { overlap: 'allow' }];

export class SimJobs {
  readonly store: SimJobStore;
  /** Every process that has begun, oldest first. */
  readonly starts: { readonly order: RunOrder; readonly host: SimContainer; readonly attempt: number; readonly atMs: number }[] = [];
  readonly #world: SimWorld;
  readonly #random: Random;
  readonly #violated: (sentence: string) => void;
  /** The latest record of each key that was ever committed. */
  readonly #recorded = new Map<string, JobRun>();
  #hasClockStepped = false;
  #backups: JobFiles[] = [];
  #hasFaults = false;
  #definitions = definitions;

  constructor(world: SimWorld, seed: number, violated: (sentence: string) => void) {
    this.#world = world;
    this.#violated = violated;
    this.#random = new Random(seed ^ 0x10b5);
    this.store = new SimJobStore(world, this.#random, {
      committed: (files) => {
        for (const run of files.jobs.flatMap(({ runs }) => runs))
          if (run.key !== null && run.status !== 'unknown') this.#recorded.set(run.key, run);
        if (this.#hasFaults && files.jobs.length === this.#definitions.length) this.#backups.push(files);
      },
      ordered: ({ key, job, due }) => {
        if (!this.#recorded.has(key)) violated(`the job ${job} is started for ${due} before that is recorded`);
      },
      started: (order, host) => this.#started(order, host),
    });
  }

  /** Adds the jobs, and resumes them whenever they are paused. */
  begin({ hasFaults = false, hasEdits = false } = {}): void {
    if (hasEdits) this.#definitions = [...definitions, rescheduled, flaky];
    this.store.failureRates.set(flaky.name, 0.7);
    this.#hasFaults = hasFaults;
    if (hasFaults) this.store.durationsMs = [1_000, this.#random.pick([8_000, 40_000, 90_000])];
    // A restore trusts the clock to say how long the original may have run, so a simulation run has only one of the two faults.
    const strike = this.#random.chance(0.5) ? () => this.#stepClock() : () => this.#restore();
    const tick = (): void => {
      const { clock, lastFaultMs } = this.#world;
      for (const definition of this.#definitions) {
        const job = this.store.files.jobs.find(({ id }) => id === definition.name);
        // An addition that no daemon confirmed may be stored but unknown to the next one, so the user repeats it.
        if (job === undefined || this.starts.length === 0) this.#request({ kind: 'add', id: definition.name, definition });
        if (job?.isPaused === true) this.#request({ kind: 'resume', id: `resume ${job.id}`, jobId: job.id });
        if (hasEdits && job !== undefined && this.#random.chance(0.15)) this.#edit(job);
      }
      const isFaulty = hasFaults && lastFaultMs > 0 && clock.now() - lastFaultMs < faultsForMs;
      this.store.loss = isFaulty ? 0.2 : 0;
      if (isFaulty && this.#random.chance(0.1)) this.#random.pick([strike, strike, () => this.#rollBack(), () => this.#forgetMark()])();
      clock.setTimeout(tick, tickMs);
    };
    this.#world.clock.setTimeout(tick, tickMs);
  }

  #edit({ id: jobId }: Job): void {
    const definition = this.#random.pick(jobId === rescheduled.name ? [...sameTimes, ...otherTimes] : sameTimes);
    const request = { kind: 'edit', id: `edit ${jobId} ${this.#world.clock.now()}`, jobId, definition } as const;
    this.#world.clock.setTimeout(() => this.#request(request), this.#random.pick([0, this.#random.int(1, tickMs)]));
  }

  #request(request: JobRequest): void {
    const { daemons, daemonPlace, network } = this.#world;
    if (daemonPlace === null || network.isFrozen(daemonPlace)) return;
    daemons.actorOf(daemonPlace)?.getSnapshot().children.jobs?.send({ type: 'job.request', request });
  }

  /** Returns the share to an earlier state, which only the mark in the infra etcd reveals. */
  #rollBack(): boolean {
    const earlier = this.#backups.filter(({ head }) => head < Math.min(this.store.mark?.head ?? 0, this.store.files.head));
    if (earlier.length === 0) return false;
    this.store.revert(this.#random.pick(earlier));
    this.#backups = [];
    return true;
  }

  /** Restores a backup, which carries a marker, with an empty infra etcd. */
  #restore(): void {
    if (!this.#rollBack()) return;
    this.store.revert({ ...this.store.files, isRestored: true });
    this.store.mark = null;
  }

  /** Describes a due time without its record, or a record that is wrong; `null` if there is none. Call it well after the last fault. */
  failedCheck(): string | null {
    const { jobs } = this.store.files;
    if (jobs.length < this.#definitions.length) return 'a job could not be added';
    return jobs.map((job) => this.#failedCheckOf(job)).find((why) => why !== null) ?? null;
  }

  #failedCheckOf({ name, schedule, nextMs, runs, failureRetries = 0 }: Job): string | null {
    const { nowMs } = this.store;
    if (schedule !== null && (nextMs ?? 0) < nowMs - tickMs) return `the job ${name} is overdue`;
    const stuck = runs.find((run) => isActive(run) && (run.startedMs ?? run.notBeforeMs ?? run.dueMs) < nowMs - overdueMs);
    if (stuck !== undefined) return `run ${stuck.number} of ${name} is still ${stuck.status}`;
    if (nextMs === null || name === rescheduled.name) return null;
    for (let dueMs = runs[0]?.dueMs ?? nextMs; dueMs < nextMs; dueMs += minuteMs) {
      const due = formatInstant(dueMs);
      const [record, ...others] = runs.filter((run) => run.attempt === 1 && run.dueMs <= dueMs && dueMs <= run.lastDueMs);
      if (record === undefined || others.length > 0) return `the job ${name} has no single record for ${due}`;
      const outcomes = runs.filter((run) => run.dueMs === dueMs).map(({ status }) => status);
      if (outcomes.at(-1) === 'failed' && outcomes.filter((status) => status === 'failed').length <= failureRetries)
        return `the job ${name} is not retried for ${due}`;
      const hasStarted = this.starts.some(({ order }) => order.job === name && order.due === due);
      const isWrong = (hasStarted ? ['missed', 'skipped', 'queued'] : ['succeeded', 'failed', 'lost']).includes(record.status);
      if (isWrong) return `the job ${name} is recorded as ${record.status} for ${due}, but it has ${hasStarted ? '' : 'not '}started`;
    }
    return null;
  }

  #started(order: RunOrder, host: SimContainer): void {
    const attempt = this.#recorded.get(order.key)?.attempt ?? 1;
    const earlier = this.starts.filter((start) => start.order.job === order.job && start.order.due === order.due);
    const { retries = 0, failureRetries = 0, retryDelayMs = 0 } = this.#definitions.find(({ name }) => name === order.job) ?? {};
    const failures = earlier.flatMap((start) => this.#recorded.get(start.order.key) ?? []).filter(({ status }) => status === 'failed');
    if (failures.length > failureRetries) this.#violated(`the job ${order.job} is retried too often for ${order.due}`);
    if (!this.#hasClockStepped && failures.some(({ endedMs }) => this.store.nowMs < (endedMs ?? 0) + retryDelayMs))
      this.#violated(`the job ${order.job} is retried before its delay is over`);
    if (earlier.length - failures.length > retries || earlier.some((start) => start.attempt === attempt))
      this.#violated(`the job ${order.job} starts twice for ${order.due}`);
    const members = this.#world.truth()?.members ?? [];
    for (const { host: other, order: before } of earlier)
      if (other.runs.includes(before.key) && members.some(({ name }) => name === other.taskId))
        this.#violated(`the job ${order.job} is retried although ${other.taskId} is neither dead nor fenced`);
    this.starts.push({ order, host, attempt, atMs: this.store.nowMs });
  }

  #stepClock(): void {
    this.#hasClockStepped = true;
    this.store.epochMs += this.#random.int(-150_000, 150_000);
  }

  /**
   * Drops the stored mark, as a power loss does if the infra etcd does not sync. The share is not rolled back too, which nothing could
   * reveal.
   */
  #forgetMark(): void {
    if (this.#backups.length > 1) this.store.mark = null;
  }
}
