/** The effects of the backups statechart. */
import type { Backup, BackupHistory, BackupJob, BackupResult } from '../domain/backup/backups.ts';
import { fence } from '../domain/fence.ts';
import type { Queues } from '../domain/queues.ts';
import type { BackupStore } from '../ports/backup-store.ts';
import { effect } from './effect.ts';
import type { Pause } from './etcd.actors.ts';

const healthCheckMs = 2_000;
/** How long an interrupted call may take to release the repository. After that, it delays neither other backups nor the daemon's exit. */
const abandonMs = 5_000;

export interface BackupHost {
  readonly holdsLease: () => boolean;
  readonly isHealthy: () => boolean;
  readonly pause: Pause;
  /** Orders the writes, because one that the statechart has abandoned may still run. */
  readonly writes: Queues;
}

export function defineBackupActors(port: BackupStore, { isHealthy, pause, writes, ...lease }: BackupHost) {
  const store = fence(port, lease, ['loadHistory', 'list']);
  function useRepository<T>(signal: AbortSignal, use: () => Promise<T>): Promise<T> {
    const race = (): Promise<T> =>
      new Promise((resolve, reject) => {
        signal.throwIfAborted();
        const settled = new AbortController();
        const abandon = (): void => void pause(abandonMs, settled.signal).then(() => reject(signal.reason), reject);
        signal.addEventListener('abort', abandon, { signal: settled.signal });
        void use()
          .then(resolve, reject)
          .finally(() => settled.abort());
      });
    return writes.add('repository', race);
  }
  return {
    loadHistory: effect<BackupHistory | null, undefined>(() => store.loadHistory()),
    saveHistory: effect<void, BackupHistory>((history) => writes.add('history', () => store.saveHistory(history))),
    listBackups: effect<readonly Backup[], undefined>((_, signal) => store.list(signal)),
    awaitHealth: effect<void, undefined>(async (_, signal) => {
      while (!signal.aborted && !(lease.holdsLease() && isHealthy())) await pause(healthCheckMs, signal);
    }),
    saveBackup: effect<BackupResult, { job: BackupJob; mustExist: boolean; onProgress: (bytes: number) => void }>(
      ({ job, mustExist, onProgress }, signal) => useRepository(signal, () => store.save(job, mustExist, onProgress, signal)),
    ),
    expireBackups: effect<readonly string[], { latest: Backup; keep: string }>(({ latest, keep }, signal) =>
      useRepository(signal, () => store.expire(latest, keep, signal)),
    ),
  };
}
