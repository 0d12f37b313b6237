/** Lists and removes backups. */
import { configuredAccess } from '../../adapters/backup/access.ts';
import { BackupRepository } from '../../adapters/backup/repository.ts';
import type { ApiClient } from '../../api/client.ts';
import { listBackups, removeBackup } from '../../api/routes/backups.ts';
import type { Options } from '../../config/options.ts';
import { sourcesOf } from '../../config/sources.ts';
import type { Backup } from '../../domain/backup/backups.ts';
import { RegentError } from '../../domain/errors.ts';
import { readSettings } from '../../domain/settings.ts';
import type { Target } from '../target.ts';
import { givenRepository } from './repository-options.ts';

/** Longer than the daemon waits for the repository. */
const listTimeoutMs = 90_000;
/** restic then rewrites the files that the backup shares with others. */
const removeTimeoutMs = 6 * 3_600_000;

export const readBackups = (options: Options, findTarget: () => Promise<Target>): Promise<readonly Backup[]> =>
  useRepository(options, findTarget, {
    directly: (repository) => repository.list(),
    byDaemon: async (api) => (await api.call(listBackups, undefined, { timeoutMs: listTimeoutMs })).backups,
  });

export const deleteBackup = (id: string, options: Options, findTarget: () => Promise<Target>): Promise<Backup> =>
  useRepository(options, findTarget, {
    directly: (repository) => repository.remove(id),
    byDaemon: async (api) => (await api.call(removeBackup, { id }, { timeoutMs: removeTimeoutMs })).removed,
  });

interface Operation<T> {
  readonly directly: (repository: BackupRepository) => Promise<T>;
  readonly byDaemon: (api: ApiClient) => Promise<T>;
}

/** A repository that the command line names is used directly, because its cluster may be gone. */
async function useRepository<T>(options: Options, findTarget: () => Promise<Target>, { directly, byDaemon }: Operation<T>): Promise<T> {
  const given = await givenRepository(options, process.env);
  if (given !== undefined) return directly(new BackupRepository(given));
  const target = await findTarget();
  try {
    return await byDaemon((await target.connect()).api);
  } catch (error) {
    if (!(error instanceof RegentError && (error.code === 'REGENT_NOT_UP' || error.code === 'REGENT_NO_DAEMON'))) throw error;
    const saved = { place: (flag: string) => `the saved setting ${flag}`, values: await target.savedSettings() };
    const settings = readSettings([saved, ...sourcesOf(options, process.env)]);
    if (settings.backupRepository !== undefined) return directly(new BackupRepository(await configuredAccess(settings)));
    throw new RegentError(error.code, error.message, {
      next: 'To use the repository directly, pass --repository and --password-file, or a --config file that sets backup-repository.',
    });
  }
}
