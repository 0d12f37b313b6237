import { createBackup } from '../../api/routes/backups.ts';
import { describeBackup, formatSize, formatTime } from '../../operations/backup/format.ts';
import { credentialFilesOf, givenRepository } from '../../operations/backup/repository-options.ts';
import { findTarget } from '../../modes/find-target.ts';
import { Progress, table, warn, printResult, type Output } from '../../util/output.ts';
import { deleteBackup, readBackups } from '../../operations/backup/list.ts';
import { UsageError } from '../../domain/errors.ts';
import type { Options } from '../../config/options.ts';
import { backupPrograms, provideNeeds } from '../../host/needs/needs.ts';

export async function backup(options: Options, output: Output, [action, id]: readonly string[]): Promise<number> {
  if ((action === 'remove') !== (id !== undefined))
    throw new UsageError(id === undefined ? 'backup remove needs the id of a backup' : 'only backup remove takes an id', {
      next: 'Run `./regent backup list`, and then `./regent backup remove ID`.',
    });
  // A daemon at a given address runs restic on its own host.
  if ((options['endpoint'] ?? options['socket']) === undefined) await provideNeeds({ programs: backupPrograms }, output);
  if (id !== undefined) await remove(id, options, output);
  else await (action === 'list' ? list : create)(options, output);
  return 0;
}

async function create(options: Options, output: Output): Promise<void> {
  const repository = await givenRepository(options, process.env);
  const target = await findTarget(options);
  const { api } = await (repository === undefined
    ? target.connect()
    : target.connectForBackup(repository, credentialFilesOf(options, process.env)));
  const progress = new Progress(output);
  await progress.phase('backup', () =>
    api.stream(createBackup, repository === undefined ? {} : { repository }, ({ bytes, backup: saved }) => {
      if (saved === undefined) return progress.detail(`${formatSize(bytes)} read`);
      progress.end();
      for (const warning of saved.warnings) warn(output, warning);
      printResult(output, saved, `Saved ${describeBackup(saved)}.`);
    }),
  );
}

async function list(options: Options, output: Output): Promise<void> {
  const backups = await readBackups(options, () => findTarget(options));
  const rows = backups.map(({ id, cluster, clusterId, atMs, bytes, isScheduled }) => [
    id,
    formatTime(atMs),
    formatSize(bytes),
    cluster,
    clusterId,
    isScheduled === true ? 'scheduled' : 'manual',
  ]);
  printResult(
    output,
    { backups },
    rows.length === 0 ? 'No backups.' : table([['ID', 'TIME', 'SIZE', 'CLUSTER', 'CLUSTER ID', 'KIND'], ...rows]),
  );
}

async function remove(id: string, options: Options, output: Output): Promise<void> {
  const removed = await deleteBackup(id, options, () => findTarget(options));
  printResult(output, { removed }, `Removed ${describeBackup(removed)}.`);
}
