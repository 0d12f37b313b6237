import { checkAccess, configuredAccess, requirePasswordFile } from '../../adapters/backup/access.ts';
import { createBackup, listBackups } from '../../api/routes/backups.ts';
import { RegentError } from '../../domain/errors.ts';
import { durationMs } from '../../domain/settings/units.ts';
import { isOperational } from '../../domain/monitoring/status.ts';
import { parseTimeOfDay } from '../../domain/backup/time-of-day.ts';
import { historyIn } from '../backup/history.ts';
import { BackupScheduler, type BackupJob } from '../backup/scheduler.ts';
import type { Feature } from '../context.ts';

const progressEveryMs = 1_000;

/** Imports the backup code on demand, so that a daemon that takes no backups never loads it. */
const load = () => import('../backup/take-backup.ts');

export const backups: Feature = (daemon) => {
  const { settings, api } = daemon;
  if (settings.backupRepository !== undefined) requirePasswordFile(settings);
  const scheduler = new BackupScheduler({
    repository: settings.backupRepository ?? null,
    intervalMs: settings.backupRepository === undefined ? null : durationMs(settings.backupInterval),
    time: parseTimeOfDay(settings.backupTime ?? ''),
    scheduledJob: async (signal, mustExist) => (await load()).takeBackup(daemon, configuredAccess(settings), signal, { mustExist }),
    findLatest: async (signal) => (await load()).findLatest(daemon, configuredAccess(settings), signal),
    ...historyIn(daemon.store),
    isHealthy: () => daemon.store.holdsLease() && isOperational(daemon.status()),
    report: (event) => daemon.emit(event),
  });
  daemon.extendStatus(() => ({ backup: scheduler.status() }));
  daemon.onActive(() => void scheduler.start());
  daemon.onStop(() => scheduler.stop());

  api.handle(listBackups, async (_, { signal }) => ({ backups: await (await load()).listRepository(configuredAccess(settings), signal) }));

  api.stream(createBackup, async ({ repository }, { signal, send, client }) => {
    // A backup contains the key file and the API's CA, which would outlast the client's certificate.
    if (repository !== undefined && client !== null)
      throw new RegentError('REGENT_FORBIDDEN', 'a remote client can back up only to the configured repository', {
        next: "Omit --repository, or run the command on the daemon's host.",
      });
    const access = repository === undefined ? configuredAccess(settings) : checkAccess(repository);
    let bytes = 0;
    const job: BackupJob = async (stopping) =>
      (await load()).takeBackup(daemon, access, stopping, { onProgress: (read) => (bytes = read) });
    const progress = setInterval(() => send({ bytes }), progressEveryMs);
    const kind = repository === undefined ? 'manual' : 'adHoc';
    const backup = await scheduler.request(access.location, job, signal, kind).finally(() => clearInterval(progress));
    send({ bytes, backup });
  });
};
