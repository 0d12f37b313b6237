/** Before a start, moves a share from GlusterFS to a folder. No part of the cluster runs meanwhile, so nothing writes to it. */
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { errorMessageOf, MachineError } from '../../../domain/errors.ts';
import { chownShare } from '../../../host/owned-folder.ts';
import { launcherOf } from '../../../host/versions/contents.ts';
import { serveBrick, volumeSource } from '../../../storage/glusterfs.ts';
import { copyShare, requireSameFiles } from '../../../storage/share-copy.ts';
import { syncFolder } from '../../../util/files.ts';
import { upkeepLockWaitMs, withLock } from '../../../util/lock.ts';
import { runQuietly, type Phase } from '../../../util/phase.ts';
import { readConfig } from '../access/cluster-files.ts';
import { clusterPaths, readDescription, readFormerDescription, type LocalCluster } from '../description.ts';
import { clusterPids } from '../host/cgroups.ts';
import { removeLargeFolder } from '../host/mounts.ts';
import { planCluster, type ClusterLayout } from '../settings/settings.ts';
import { findVolume } from '../share/bricks.ts';
import { createOwnStorage, findShare, usesGluster } from '../share/choice.ts';
import { incomingFolder, requireRoomToMigrate, switchToFolder } from '../share/migration.ts';
import { versions } from '../versions/store.ts';
import { removeClusterLocked } from './down.ts';
import { checkKernel } from './host-checks.ts';

/**
 * An interrupted move starts again from its beginning.
 * @throws {MachineError} if the bricks are missing, or the copy does not fit or fails. The bricks are then still the share
 */
export function moveShareIfDue(settings: ClusterLayout, phase: Phase): Promise<void> {
  const { name } = settings;
  return withLock(name, upkeepLockWaitMs, async () => {
    const found = findShare(name);
    if (found === null || !usesGluster(found) || mayHaveContainers(name)) return;
    const cluster = readFormerDescription(name) ?? planCluster(settings);
    await removeLargeFolder(incomingFolder(cluster.stateDir));
    await requireRoomToMigrate(cluster);
    await checkKernel();
    if (existsSync(clusterPaths(name).run) || clusterPids(name).length > 0)
      await removeClusterLocked(name, { purge: false, phase: runQuietly });
    try {
      await copyVolume(cluster, phase);
    } catch (cause) {
      await removeLargeFolder(incomingFolder(cluster.stateDir));
      throw new MachineError(`cannot move the share to a folder: ${errorMessageOf(cause)}`, {
        cause,
        next:
          'The GlusterFS bricks still have your files. Fix that cause, and repeat the command. If a file cannot be read, start the ' +
          `cluster with its earlier release, which heals the bricks: ${launcherOf(versions.link(name))} up --name ${name}`,
      });
    }
    switchToFolder(cluster);
  });
}

/** An `up` that was interrupted before it configured a daemon leaves processes, but no container. The user's own Mesos may run some. */
function mayHaveContainers(name: string): boolean {
  return clusterPids(name).length > 0 && (readConfig(name) !== null || readDescription(name)?.mesos === 'external');
}

async function copyVolume(cluster: LocalCluster, phase: Phase): Promise<void> {
  const { replicas, intact } = findVolume(cluster);
  const incoming = incomingFolder(cluster.stateDir);
  createOwnStorage(cluster.stateDir);
  mkdirSync(incoming);
  if (intact.length === 0) {
    chownShare(incoming);
    return syncFolder(incoming);
  }
  // A purge deletes what an interrupted move has left here.
  const scratch = join(cluster.stateDir, 'move');
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(scratch, { recursive: true, force: true }));
  for (const brick of intact) stack.use(await serveBrick({ ...brick, scratch }));
  const source = volumeSource(intact, scratch, replicas);
  await phase('copy the share to a folder', () => copyShare(source, incoming));
  await phase('compare the copy', () => requireSameFiles(source, incoming));
}
