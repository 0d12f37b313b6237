/** The data folders of a local cluster. One service mounts them for all agents, and exists only while there are any. */
import { realpathSync, rmSync } from 'node:fs';
import { MachineError, UsageError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { dataProgram, isSettled, recordedFolders, recordFile, type DataFolder } from '../../../storage/data-folders/folder.ts';
import { existingParent, writeDurably } from '../../../util/files.ts';
import { installationRoot } from '../../../util/installation.ts';
import { chooseDataFolders, isInside } from '../../../storage/data-folders/choose.ts';
import { clusterPaths, servicesFolder, type LocalCluster } from '../description.ts';
import type { MergedSettings } from '../settings/merge-settings.ts';
import { pollStartup } from '../host/service-logs.ts';
import { addService, removeService, startService } from '../host/services.ts';
import { versions } from '../versions/store.ts';

export const checkDataFolders = ({ settings, inherited }: MergedSettings, config: unknown): Promise<readonly DataFolder[]> =>
  chooseDataFolders(settings, recordedFolders(clusterPaths(settings.name)), { config, isConfirmed: !('data' in inherited) });

/** Makes the containers, including running ones, show exactly these folders. Idempotent. */
export async function showDataFolders(cluster: LocalCluster, folders: readonly DataFolder[]): Promise<void> {
  const { name, agents, logDir } = cluster;
  const home = clusterPaths(name);
  const services = servicesFolder(cluster);
  if (folders.length === 0) {
    await removeService(services, 'data');
    return rmSync(recordFile(home), { force: true });
  }
  writeDurably(recordFile(home), JSON.stringify(folders), 0o600);
  // An upgrade leaves the service running, because a restart would invalidate open files.
  const sourceDir = cluster.isVersioned === true ? versions.link(name) : installationRoot;
  const storageDirs = agents.map(({ storageDir }) => storageDir);
  addService(services, logDir, { name: 'data', ...dataProgram(sourceDir, home, storageDirs) });
  await startService(services, 'data');
  if (!(await pollStartup(cluster, () => isSettled(home), Boolean, 20_000, 100)))
    throw new MachineError('data: the service that mounts the folders does not work', { next: `Check ${hint('logs data', name)}.` });
}

/**
 * Checks that these files are outside the data folders.
 * @throws {UsageError} if a backup's repository, or one of its secret files, is in a data folder
 */
export function refuseInDataFolders(name: string, files: Readonly<Record<string, unknown>>): void {
  for (const folder of recordedFolders(clusterPaths(name)))
    for (const [flag, path] of Object.entries(files))
      if (
        typeof path === 'string' &&
        path.startsWith('/') &&
        (isInside(folder, path) || isInside(folder, realpathSync(existingParent(path))))
      )
        throw new UsageError(`data: "${folder.given}" contains the ${flag} "${path}"`, { next: 'Keep that outside the folder.' });
}
