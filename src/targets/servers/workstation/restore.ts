/** `restore` for servers: a first deploy that loads a backup before the daemons start. The settings are those of cluster.yaml. */
import { describeBackup } from '../../backup/format.ts';
import type { RestoreJob } from '../../backup/restore-job.ts';
import type { Options } from '../../selection.ts';
import type { Output } from '../../../util/output.ts';
import { readClusterFile } from './cluster-file.ts';
import { converge } from './converge.ts';
import { planText, printDeployed } from './report.ts';

export async function restoreToServers(path: string, job: RestoreJob, options: Options, output: Output): Promise<void> {
  const file = readClusterFile(path);
  const { repository, backup, manifest } = job;
  const deployed = await converge(file, options, output, {
    backup: {
      id: backup.id,
      keyFile: manifest.keyFile,
      secrets: manifest.secrets,
      files: Object.fromEntries(Object.entries(manifest.settingFiles).map(([flag, base64]) => [`file/${flag}`, base64])),
      readArchive: () => repository.readArchive(backup, manifest),
    },
    approve(_, steps) {
      if (!output.json) output.out(planText(file.settings.name, [...steps, `restore ${describeBackup(backup)}`]));
      return true;
    },
  });
  if (deployed !== null) printDeployed(deployed, output, { backup });
}
