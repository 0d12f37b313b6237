import { createBackup } from '../../api/routes/backups.ts';
import { describeBackup, formatSize, formatTime } from '../../targets/backup/format.ts';
import { credentialFilesOf, givenRepository } from '../../targets/backup/repository-options.ts';
import { findTarget } from '../../targets/find-target.ts';
import { Progress, table, warn, printResult, type Output } from '../../util/output.ts';
import { readBackups } from '../../targets/backup/list.ts';
import type { Options } from '../../config/options.ts';
import { backupPrograms, provideNeeds } from '../../provision/needs/needs.ts';

export async function backup(options: Options, output: Output, [action]: readonly string[]): Promise<number> {
  // A daemon at a given address runs restic on its own host.
  if ((options['endpoint'] ?? options['socket']) === undefined) await provideNeeds({ programs: backupPrograms }, output);
  await (action === 'list' ? list : create)(options, output);
  return 0;
}

async function create(options: Options, output: Output): Promise<void> {
  const repository = givenRepository(options, process.env);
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
  const rows = backups.map(({ id, cluster, clusterId, atMs, bytes }) => [id, formatTime(atMs), formatSize(bytes), cluster, clusterId]);
  printResult(output, { backups }, rows.length === 0 ? 'No backups.' : table([['ID', 'TIME', 'SIZE', 'CLUSTER', 'CLUSTER ID'], ...rows]));
}
