import { configuredAccess } from '../../adapters/backup/access.ts';
import { BackupRepository } from '../../adapters/backup/repository.ts';
import { listBackups } from '../../api/routes/backups.ts';
import type { Options } from '../../config/options.ts';
import { sourcesOf } from '../../config/sources.ts';
import type { Backup } from '../../domain/backup/backups.ts';
import { RegentError } from '../../domain/errors.ts';
import { readSettings } from '../../domain/settings.ts';
import type { Target } from '../target.ts';
import { givenRepository } from './repository-options.ts';

/** Longer than the daemon waits for the repository. */
const listTimeoutMs = 90_000;

/** Lists the backups. A repository that the command line names is read directly, because its cluster may be gone. */
export async function readBackups(options: Options, findTarget: () => Promise<Target>): Promise<readonly Backup[]> {
  const given = givenRepository(options, process.env);
  if (given !== undefined) return new BackupRepository(given).list();
  const target = await findTarget();
  try {
    const { api } = await target.connect();
    return (await api.call(listBackups, undefined, { timeoutMs: listTimeoutMs })).backups;
  } catch (error) {
    if (!(error instanceof RegentError && (error.code === 'REGENT_NOT_UP' || error.code === 'REGENT_NO_DAEMON'))) throw error;
    const saved = { place: (flag: string) => `the saved setting ${flag}`, values: await target.savedSettings() };
    const settings = readSettings([saved, ...sourcesOf(options, process.env)]);
    if (settings.backupRepository !== undefined) return new BackupRepository(configuredAccess(settings)).list();
    throw new RegentError(error.code, error.message, {
      next: 'To read the repository directly, pass --repository and --password-file, or a --config file that sets backup-repository.',
    });
  }
}
