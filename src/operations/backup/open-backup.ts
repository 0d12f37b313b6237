/** Finds the backup that a `restore` command line selects. */
import { configuredAccess, type RepositoryAccess } from '../../adapters/backup/access.ts';
import { BackupRepository } from '../../adapters/backup/repository.ts';
import type { Options } from '../../config/options.ts';
import { sourcesOf } from '../../config/sources.ts';
import { isSameCluster } from '../../domain/backup/backups.ts';
import { readSettings } from '../../domain/settings.ts';
import { warn, type Output } from '../../util/output.ts';
import { chooseBackup } from './choose-backup.ts';
import { describeBackup } from './format.ts';
import { givenRepository } from './repository-options.ts';
import type { RestoreJob } from './restore-job.ts';

export type RestoreOptions = Options & {
  readonly from?: string;
  readonly share?: string;
  readonly configDir?: string;
  readonly config?: string;
};

export interface RestoreRequest {
  /** A backup's id, or `latest`, which is the default. */
  readonly wanted: string | undefined;
  /** The restored cluster's name. Default: the backup's. */
  readonly name: string | undefined;
  readonly access: RepositoryAccess;
  readonly options: RestoreOptions;
}

export async function restoreRequest(wanted: string | undefined, options: RestoreOptions): Promise<RestoreRequest> {
  const sources = sourcesOf(options, process.env);
  const given = readSettings(sources);
  const name = sources.some(({ values }) => values['name'] !== undefined) ? given.name : undefined;
  return { wanted, name, access: (await givenRepository(options, process.env)) ?? (await configuredAccess(given)), options };
}

/** @param resumedIdOf the backup of a cluster's interrupted restore, which is kept even if a newer one has appeared */
export async function openBackup(
  { wanted, name: givenName, access, options }: RestoreRequest,
  output: Output,
  resumedIdOf: (name: string) => string | undefined = () => undefined,
): Promise<RestoreJob> {
  const repository = new BackupRepository(access);
  const backups = await repository.list();
  const isById = wanted !== undefined && wanted !== 'latest';
  const chosen = chooseBackup(backups, options.from ?? (isById ? undefined : givenName), wanted);
  const name = givenName ?? chosen.cluster;
  const resumedId = isById ? undefined : resumedIdOf(name);
  const backup = backups.find(({ id, cluster }) => id === resumedId && cluster === chosen.cluster) ?? chosen;
  // A backup without the tag `order` is sorted by its date, which may be wrong.
  const misdated = backups.find((other) => isSameCluster(other, chosen) && other.atMs > Math.min(chosen.atMs, Date.now()));
  const doubt = `so ${backup.id} may not be the latest. To restore another, pass its id`;
  if (!isById && misdated !== undefined) warn(output, `${describeBackup(misdated)} is dated in the future or out of order, ${doubt}`);
  return { name, access, repository, backup, manifest: await repository.readManifest(backup) };
}
