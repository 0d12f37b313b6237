/** Before a start, moves a share from the former default to a folder. Only the storage runs meanwhile, so nothing writes to it. */
import { existsSync, mkdirSync } from 'node:fs';
import { errorMessageOf, MachineError, RegentError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { copyShare, requireSameFiles } from '../../../storage/share-copy.ts';
import { upkeepLockWaitMs, withLock } from '../../../util/lock.ts';
import { runQuietly, type Phase } from '../../../util/phase.ts';
import { readConfig } from '../access/cluster-files.ts';
import { readDescription, servicesFolder, type LocalCluster } from '../description.ts';
import { clusterPids } from '../host/cgroups.ts';
import { removeLargeFolder } from '../host/mounts.ts';
import { planCluster, type LocalSettings } from '../settings/settings.ts';
import { createOwnStorage, findShare, isFormerDefault } from '../share/choice.ts';
import { hasLostBricks, volumeSource } from '../share/gluster/export.ts';
import { incomingFolder, requireRoomToMigrate, switchToFolder } from '../share/migration.ts';
import { shareOf } from '../share/share.ts';
import { removeClusterLocked } from './down.ts';
import { createAgents } from './up.ts';

type Warn = (message: string) => void;

/**
 * If the copy does not fit or fails, warns and leaves the share on GlusterFS. An interrupted move starts again from its beginning.
 * @throws {MachineError} if the bricks are missing, or the cluster's agents cannot be set up
 */
export function moveShareIfDue(settings: LocalSettings, phase: Phase, warn: Warn): Promise<void> {
  const { name } = settings;
  return withLock(name, upkeepLockWaitMs, async () => {
    const found = findShare(name);
    if (found === null || !isFormerDefault(found) || settings.storage !== undefined) return;
    const planned = planCluster(settings);
    const incoming = incomingFolder(planned.stateDir);
    await removeLargeFolder(incoming);
    if (settings.isReplicated === true || mayHaveContainers(name)) return;
    if (hasLostBricks(planned))
      throw new MachineError(`the bricks in "${planned.stateDir}/agents" held the files of the cluster ${name}, but are missing`, {
        next: `Mount their disk, or put them back. If the files are lost, run ${hint('down --purge', name)} and restore a backup.`,
      });
    const stay = async (error: unknown): Promise<null> => {
      await removeLargeFolder(incoming);
      const cure = (error instanceof RegentError && error.next) || 'Fix that cause.';
      warn(
        `warning: ${errorMessageOf(error)}. The share stays on GlusterFS. ${cure} Then run ${hint('down', name)} and ${hint('up', name)}.`,
      );
      return null;
    };
    if ((await requireRoomToMigrate(planned).catch(stay)) === null) return;
    const stop = (): Promise<unknown> => removeClusterLocked(name, { purge: false, phase: runQuietly });
    if (existsSync(planned.runDir)) await stop();
    const cluster = await phase('agents for the move of the share', () => createAgents({ settings, nothingRan: true, warn }));
    const copied = await copyVolume(cluster, incoming, phase).catch(stay);
    // No agent may keep a mount of GlusterFS once the description names the folder.
    await stop();
    if (copied !== null) switchToFolder(cluster);
  });
}

/** An `up` that was interrupted before it configured a daemon leaves processes, but no container. The user's own Mesos may run some. */
function mayHaveContainers(name: string): boolean {
  return clusterPids(name).length > 0 && (readConfig(name) !== null || readDescription(name)?.mesos === 'external');
}

async function copyVolume(cluster: LocalCluster, incoming: string, phase: Phase): Promise<void> {
  await phase('GlusterFS', () => shareOf(cluster).start(servicesFolder(cluster)));
  try {
    createOwnStorage(cluster.stateDir);
    mkdirSync(incoming);
    const source = volumeSource(cluster);
    await phase('copy the share to a folder', () => copyShare(source, incoming));
    await phase('compare the copy', () => requireSameFiles(source, incoming));
  } catch (cause) {
    throw new MachineError(`cannot move the share to a folder: ${errorMessageOf(cause)}`, { cause });
  }
}
