/** Runs scheduled and requested backups one at a time, and records their results. */
import { nextBackupMs, type Backup, type BackupResult, type BackupStatus } from '../../domain/backup/backups.ts';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import { createEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import { Queues } from '../../domain/queues.ts';
import type { TimeOfDay } from '../../domain/backup/time-of-day.ts';

export interface BackupHistory extends Pick<BackupStatus, 'lastSuccess' | 'lastFailure'> {
  /** The repository that contains `lastSuccess`. */
  readonly location?: string;
}

export type BackupJob = (signal: AbortSignal) => Promise<BackupResult>;

/** An ad hoc backup has the caller's location and credentials, so its failure says nothing about the cluster's own backups. */
type BackupKind = 'scheduled' | 'manual' | 'adHoc';

export interface SchedulerOptions extends Pick<BackupStatus, 'repository' | 'intervalMs'> {
  /** `null` if the interval counts from the last backup. */
  readonly time: TimeOfDay | null;
  /**
   * Takes a scheduled backup. `mustExist` is set once the repository has held a backup: creating it again could write to the mount point of
   * a missing disk.
   */
  readonly scheduledJob: (signal: AbortSignal, mustExist: boolean) => Promise<BackupResult>;
  /** This cluster's latest backup in the configured repository. */
  readonly findLatest: (signal: AbortSignal) => Promise<Backup | null>;
  readonly loadHistory: () => Promise<BackupHistory>;
  readonly saveHistory: (history: BackupHistory) => Promise<void>;
  readonly isHealthy: () => boolean;
  readonly report: ReportEvent;
}

/** A backup that is due waits for a start or a repair to finish, but a degraded cluster is still backed up. */
const healthWaitMs = 180_000;
const healthCheckMs = 2_000;
/** Long waits are split, because timers overflow after 24 days and do not advance while the host is suspended. */
const maxTimerMs = 3_600_000;

export class BackupScheduler {
  readonly #options: SchedulerOptions;
  readonly #queue = new Queues();
  readonly #stopping = new AbortController();
  #history: BackupHistory = { lastSuccess: null, lastFailure: null };
  #isActive = false;
  #isRunning = false;
  #nextAtMs: number | null = null;
  #isNextARetry = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: SchedulerOptions) {
    this.#options = options;
  }

  status(): BackupStatus {
    const { repository, intervalMs } = this.#options;
    const { lastSuccess, lastFailure } = this.#history;
    return { repository, intervalMs, nextAtMs: this.#nextAtMs, isRunning: this.#isRunning, lastSuccess, lastFailure };
  }

  /**
   * Starts the schedule when the daemon becomes active. The repository's latest backup determines when the next is due. If the repository
   * is unreachable, the next backup reports that.
   */
  start(): Promise<void> {
    const { loadHistory, findLatest, repository } = this.#options;
    this.#isActive = true;
    return this.#queue.add('', async () => {
      this.#history = await loadHistory().catch(() => this.#history);
      if (repository === null) return;
      const latest = await findLatest(this.#stopping.signal).catch(() => null);
      if (latest !== null) await this.#record(repository, { lastSuccess: latest, location: repository });
      this.#plan(latest);
    });
  }

  /**
   * Queues a backup, and resolves to its result.
   * @throws {RegentError} `REGENT_NOT_NOW` on a daemon that is not active, or the job's error
   */
  async request(repository: string, job: BackupJob, signal: AbortSignal, kind: BackupKind = 'manual'): Promise<BackupResult> {
    if (!this.#isActive) throw new RegentError('REGENT_NOT_NOW', 'this daemon is not the active one', { next: 'Run `./regent status`.' });
    return this.#queue.add('', () => this.#run(repository, job, AbortSignal.any([signal, this.#stopping.signal]), kind));
  }

  async stop(): Promise<void> {
    this.#stopping.abort(new RegentError('REGENT_BACKUP_INCOMPLETE', 'the daemon stopped during the backup', { next: 'Try again.' }));
    clearTimeout(this.#timer);
    await this.#queue.ended();
  }

  #plan(last: Backup | 'failed' | null): void {
    if (this.#options.intervalMs === null) return;
    this.#isNextARetry = last === 'failed';
    this.#nextAtMs = nextBackupMs(this.#options.intervalMs, Date.now(), last, this.#options.time);
    this.#wakeIn(this.#nextAtMs - Date.now());
  }

  #wakeIn(delayMs: number): void {
    clearTimeout(this.#timer);
    if (this.#stopping.signal.aborted) return;
    this.#timer = setTimeout(() => void this.#queue.add('', () => this.#runIfDue()), Math.max(0, Math.min(delayMs, maxTimerMs)));
  }

  async #runIfDue(): Promise<void> {
    const { repository, intervalMs, time, scheduledJob, isHealthy } = this.#options;
    if (repository === null || intervalMs === null || this.#nextAtMs === null) return;
    const nowMs = Date.now();
    // If the clock has been set back, the next backup is due no later than it would be after an attempt now.
    this.#nextAtMs = Math.min(this.#nextAtMs, nextBackupMs(intervalMs, nowMs, this.#isNextARetry ? 'failed' : { atMs: nowMs }, time));
    const overdueMs = nowMs - this.#nextAtMs;
    if (overdueMs < 0) return this.#wakeIn(-overdueMs);
    if (overdueMs < healthWaitMs && !isHealthy()) return this.#wakeIn(healthCheckMs);
    const job: BackupJob = (signal) => scheduledJob(signal, this.#history.location === repository);
    await this.#run(repository, job, this.#stopping.signal, 'scheduled').catch(() => this.#plan('failed'));
  }

  async #run(repository: string, job: BackupJob, signal: AbortSignal, kind: BackupKind): Promise<BackupResult> {
    const { report } = this.#options;
    signal.throwIfAborted();
    this.#isRunning = true;
    report(createEvent('backup.started', { repository, isScheduled: kind === 'scheduled' }));
    try {
      const { warnings, ...backup } = await job(signal);
      report(createEvent('backup.completed', { repository, id: backup.id, bytes: backup.bytes }));
      if (warnings.length > 0) report(createEvent('backup.warning', { id: backup.id, reasons: warnings }));
      if (repository === this.#options.repository) this.#plan(backup);
      await this.#record(repository, { lastSuccess: backup, location: repository });
      return { ...backup, warnings };
    } catch (error) {
      if (signal.aborted) report(createEvent('backup.cancelled', { repository }));
      signal.throwIfAborted();
      report(createEvent('backup.failed', { repository, reason: errorMessageOf(error) }));
      const code = error instanceof RegentError ? error.code : 'REGENT_UNEXPECTED';
      if (kind !== 'adHoc') await this.#record(repository, { lastFailure: { atMs: Date.now(), code, message: errorMessageOf(error) } });
      throw error;
    } finally {
      this.#isRunning = false;
    }
  }

  /** Updates the backup history. A backup to another repository must not hide the state of the configured one. */
  async #record(repository: string, change: Partial<BackupHistory>): Promise<void> {
    if (repository !== (this.#options.repository ?? repository)) return;
    this.#history = { ...this.#history, ...change };
    // The history only informs the status, so an unavailable store does not fail the backup.
    await this.#options.saveHistory(this.#history).catch(() => undefined);
  }
}
