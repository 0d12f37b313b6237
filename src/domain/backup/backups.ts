/** Backups in a repository: which ones expire, and when the next one is due. */
import { RegentError, errorMessageOf } from '../errors.ts';
import { durationMs } from '../settings/units.ts';
import { nextOccurrenceMs, type TimeOfDay } from './time-of-day.ts';

/** A complete backup. Times are milliseconds since the epoch. */
export interface Backup {
  readonly id: string;
  readonly cluster: string;
  /** Derived from the key file. It distinguishes clusters that have the same name, and survives a restore. */
  readonly clusterId: string;
  /** When the backup started. */
  readonly atMs: number;
  /** The size before deduplication and compression. */
  readonly bytes: number;
  /** Whether the schedule took it. Absent if the backup does not record that. */
  readonly isScheduled?: boolean;
}

export interface BackupResult extends Backup {
  readonly warnings: readonly string[];
}

export interface BackupStatus {
  /** The configured repository. */
  readonly repository: string | null;
  /** `null` if backups are not scheduled. */
  readonly intervalMs: number | null;
  readonly nextAtMs: number | null;
  readonly isRunning: boolean;
  readonly lastSuccess: Backup | null;
  /** May be older than `lastSuccess`. */
  readonly lastFailure: { readonly atMs: number; readonly code: string; readonly message: string } | null;
}

export interface BackupPolicy extends Pick<BackupStatus, 'repository' | 'intervalMs'> {
  /** `null` if the interval counts from the last backup. */
  readonly time: TimeOfDay | null;
  readonly keep: string;
}

export interface BackupJob {
  readonly id: string;
  /** An ad hoc backup has the caller's location and credentials, so its failure says nothing about the cluster's own backups. */
  readonly kind: 'scheduled' | 'manual' | 'adHoc';
  readonly repository: string;
}

/** The latest results. Readers take the one with the later date as current, so each change keeps that true under a wrong clock. */
export interface BackupHistory extends Pick<BackupStatus, 'lastSuccess' | 'lastFailure'> {
  /** The repository that contains `lastSuccess`. */
  readonly location?: string;
}

export const emptyHistory: BackupHistory = { lastSuccess: null, lastFailure: null };

export function withSuccess({ lastFailure }: BackupHistory, lastSuccess: Backup, location: string): BackupHistory {
  return { lastSuccess, lastFailure: lastFailure !== null && lastFailure.atMs > lastSuccess.atMs ? null : lastFailure, location };
}

/** Adds the repository's newest backup. If its success was never stored, it disproves the failure that was stored before it began. */
export function withListed({ lastSuccess, lastFailure }: BackupHistory, listed: Backup, location: string): BackupHistory {
  const isDisproved = listed.id !== lastSuccess?.id && listed.atMs >= (lastFailure?.atMs ?? 0);
  return { lastSuccess: listed, lastFailure: isDisproved ? null : lastFailure, location };
}

export function withFailure(history: BackupHistory, nowMs: number, error: unknown): BackupHistory {
  const atMs = Math.max(nowMs, (history.lastSuccess?.atMs ?? 0) + 1);
  const code = error instanceof RegentError ? error.code : 'REGENT_UNEXPECTED';
  return { ...history, lastFailure: { atMs, code, message: errorMessageOf(error) } };
}

const keptAtAnyAge = 3;
const retryMs = 5 * 60_000;

/**
 * Returns when the next backup is due. It depends only on the last one, so another daemon continues the schedule, and any number of missed
 * times cause one backup. If a wrong clock dated the last one in the future, its age is unknown, so the next is due at once.
 */
export function nextBackupMs(
  intervalMs: number,
  nowMs: number,
  last: Pick<Backup, 'atMs'> | 'failed' | null,
  time: TimeOfDay | null,
): number {
  if (last === 'failed') return nowMs + Math.min(retryMs, intervalMs);
  if (last === null || last.atMs > nowMs) return nowMs;
  return Math.max(nowMs, time === null ? last.atMs + intervalMs : nextOccurrenceMs(time, intervalMs, last.atMs));
}

export type ClusterIdentity = Pick<Backup, 'cluster' | 'clusterId'>;

export const isSameCluster = (a: ClusterIdentity, b: ClusterIdentity): boolean => a.cluster === b.cluster && a.clusterId === b.clusterId;

/**
 * The earlier backups to delete once `latest` is complete. Only this cluster's scheduled backups count, and only they expire.
 *
 * @param keep a count that includes `latest`, a duration, or `all`
 */
export function expiredBackups<T extends Backup>(earlier: readonly T[], latest: Backup, keep: string): readonly T[] {
  if (latest.isScheduled !== true) return [];
  // A backup with a later date was taken before the clock was set back, so it must not displace those taken since.
  const own = earlier
    .filter((backup) => backup.isScheduled === true && isSameCluster(backup, latest) && backup.id !== latest.id)
    .toSorted((a, b) => Number(a.atMs > latest.atMs) - Number(b.atMs > latest.atMs) || b.atMs - a.atMs);
  const keepMs = durationMs(keep);
  if (keepMs === null) return /^[1-9]\d*$/.test(keep) ? own.slice(Number(keep) - 1) : [];
  // An age excludes the longest gap between backups, so that a restore, an outage or a jump of the clock does not expire all earlier ones.
  let longestGapMs = 0;
  return own.filter(({ atMs }, index) => {
    longestGapMs = Math.max(longestGapMs, (own[index - 1] ?? latest).atMs - atMs);
    return index >= keptAtAnyAge - 1 && latest.atMs - atMs - longestGapMs > keepMs;
  });
}
