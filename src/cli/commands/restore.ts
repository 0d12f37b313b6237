import { configuredAccess } from '../../adapters/backup/access.ts';
import { BackupRepository } from '../../adapters/backup/repository.ts';
import { UsageError } from '../../domain/errors.ts';
import { readSettings } from '../../domain/settings.ts';
import { chooseBackup } from '../../targets/backup/choose-backup.ts';
import { absolutePath, givenRepository } from '../../targets/backup/repository-options.ts';
import { restoreForRun } from '../../targets/external/restore.ts';
import { restoreLocally } from '../../targets/local/restore/restore.ts';
import { readRestoreRecord } from '../../targets/local/restore/record.ts';
import { requireRoot } from '../../util/require-root.ts';
import { sayWhenInterrupted } from '../../util/interrupted.ts';
import { namedOutput } from '../named-output.ts';
import type { Output } from '../../util/output.ts';
import { sourcesOf } from '../../config/sources.ts';

export async function restore([wanted]: readonly string[], options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  const { from, share, configDir, config } = options as Readonly<Record<string, string | undefined>>;
  if ((share === undefined) !== (configDir === undefined) || share === '' || configDir === '')
    throw new UsageError('--share and --config-dir each need a folder', {
      next: 'Give both to restore for `run`, or neither for a local cluster.',
    });
  const sources = sourcesOf(options, process.env);
  const given = readSettings(sources);
  const givenName = sources.some(({ values }) => values['name'] !== undefined) ? given.name : undefined;
  const access = givenRepository(options, process.env) ?? configuredAccess(given);
  const isForServers = config !== undefined && share === undefined && sources[0]?.values['hosts'] !== undefined;
  const [overridden] = isForServers ? Object.keys(sources.at(-1)?.values ?? {}) : [];
  if (overridden !== undefined) throw new UsageError(`--${overridden} does not apply to servers`, { next: `Set it in ${config}.` });
  if (!isForServers) requireRoot();

  const repository = new BackupRepository(access);
  const backups = await repository.list();
  const isById = wanted !== undefined && wanted !== 'latest';
  const chosen = chooseBackup(backups, from ?? (isById ? undefined : givenName), wanted);
  const name = givenName ?? chosen.cluster;
  // An interrupted restore keeps its backup, even if a newer one has appeared.
  const resumedId = isById || isForServers || share !== undefined ? undefined : readRestoreRecord(name)?.backupId;
  const backup = backups.find(({ id, cluster }) => id === resumedId && cluster === chosen.cluster) ?? chosen;
  const job = { name, access, repository, backup, manifest: await repository.readManifest(backup) };

  if (isForServers) {
    await (await import('../../targets/servers/workstation/restore.ts')).restoreToServers(config, job, options, output);
    return 0;
  }
  sayWhenInterrupted(output.err, 'Repeat the command to continue.');
  if (share !== undefined && configDir !== undefined)
    await restoreForRun(job, absolutePath(share), absolutePath(configDir), options, output);
  else await restoreLocally(job, { ...options, name }, await namedOutput(output, { name }, process.env));
  return 0;
}
