import { isSameCluster, type Backup } from '../../domain/backup/backups.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { describeBackup } from './format.ts';

/**
 * Selects one of the backups, which are given newest first.
 * @param wanted the start of an id, or `latest`; default: the latest backup, provided that only one cluster matches
 * @throws {RegentError} `REGENT_NO_BACKUP`, or a usage error if the choice is ambiguous
 */
export function chooseBackup<T extends Backup>(backups: readonly T[], cluster: string | undefined, wanted: string | undefined): T {
  const isById = wanted !== undefined && wanted !== 'latest';
  const matching = backups.filter(
    (backup) => (cluster === undefined || backup.cluster === cluster) && (!isById || (wanted !== '' && backup.id.startsWith(wanted))),
  );
  const [chosen] = matching;
  if (chosen === undefined) {
    const subject = `${isById ? ` "${wanted}"` : ''}${cluster === undefined ? '' : ` of the cluster "${cluster}"`}`;
    throw new RegentError('REGENT_NO_BACKUP', `the repository has no complete backup${subject}`, {
      next: backups.length === 0 ? 'Check the location of the repository.' : `Its latest backups are:${describeLatest(backups)}`,
    });
  }
  if (isById && matching.length > 1) throw new UsageError(`several backup ids start with "${wanted}"`, { next: 'Pass a longer id.' });
  if (!matching.every((backup) => (wanted === 'latest' ? backup.cluster === chosen.cluster : isSameCluster(backup, chosen))))
    throw new UsageError('the repository has backups of several clusters', {
      next: `Pass the id of a backup; the newest may be of a new, empty cluster. The latest of each cluster:${describeLatest(matching)}`,
    });
  return chosen;
}

function describeLatest(backups: readonly Backup[]): string {
  return backups
    .filter((backup, _, all) => all.find((other) => isSameCluster(backup, other)) === backup)
    .map((backup) => `\n    ${describeBackup(backup)}`)
    .join('');
}
