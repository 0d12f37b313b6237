/** `restore` for servers: a first deploy that loads a backup before the daemons start. */
import { describeBackup } from '../../../operations/backup/format.ts';
import type { Output } from '../../../util/output.ts';
import { readClusterFile } from './cluster-file.ts';
import { converge } from './converge.ts';
import { planText, printDeployed } from './report.ts';
import { openBackup, type RestoreRequest } from '../../../operations/backup/open-backup.ts';
import { sourcesOf } from '../../../config/sources.ts';
import { UsageError } from '../../../domain/errors.ts';
import { warnOfRestoredState } from '../../../operations/backup/restore-job.ts';
import { backupPrograms, provideNeeds } from '../../../host/needs/needs.ts';
import { keptSettings } from './kept-settings.ts';

export async function restoreToServers(path: string, request: RestoreRequest, output: Output): Promise<void> {
  const { options } = request;
  const [overridden] = Object.keys(sourcesOf(options, process.env).at(-1)?.values ?? {});
  if (overridden !== undefined) throw new UsageError(`--${overridden} does not apply to servers`, { next: `Set it in ${path}.` });
  await provideNeeds({ page: true, programs: backupPrograms }, output);
  const { repository, backup, manifest } = await openBackup(request, output);
  const file = readClusterFile(path);
  warnOfRestoredState(manifest, output);
  const kept = keptSettings(file, manifest, output);
  const keeping = Object.entries(kept.applied).map(([flag, value]) => `set ${flag} to ${value}, as in the backup`);
  const deployed = await converge(file, options, output, {
    backup: {
      ...kept,
      id: backup.id,
      filesMib: backup.bytes / 1_024 ** 2,
      keyFile: manifest.keyFile,
      secrets: manifest.secrets,
      files: Object.fromEntries(Object.entries(manifest.settingFiles).map(([flag, base64]) => [`file/${flag}`, base64])),
      readArchive: () => repository.readArchive(backup, manifest),
    },
    approve(_, steps) {
      if (!output.json) output.out(planText(file.settings.name, [...steps, `restore ${describeBackup(backup)}`, ...keeping]));
      return true;
    },
  });
  if (deployed !== null) printDeployed(deployed, output, { backup });
}
