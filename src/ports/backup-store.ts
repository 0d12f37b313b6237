import type { Backup, BackupHistory, BackupJob, BackupResult } from '../domain/backup/backups.ts';

/** The backup repositories, and the record of the latest results. A call may never settle, even after it is aborted. */
export interface BackupStore {
  /** `null` if there is no readable record. */
  loadHistory(): Promise<BackupHistory | null>;
  saveHistory(history: BackupHistory): Promise<void>;
  /** This cluster's complete backups in the configured repository, newest first, even if their dates are wrong. */
  list(signal: AbortSignal): Promise<readonly Backup[]>;
  /** Takes a backup. Creates a missing repository, unless `mustExist` is set. */
  save(job: BackupJob, mustExist: boolean, onProgress: (bytes: number) => void, signal: AbortSignal): Promise<BackupResult>;
  /** After `save`, deletes the expired backups and the remains of failed ones. Returns the ids of the expired ones. */
  expire(latest: Backup, keep: string, signal: AbortSignal): Promise<readonly string[]>;
}
