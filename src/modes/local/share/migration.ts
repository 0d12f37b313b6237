/**
 * The stored steps by which a share moves from GlusterFS, the default up to release 0.8.0, to a folder. The bricks are the share until the
 * description names the folder, and that happens only after the copy is durable and compared. No step deletes a brick.
 */
import { existsSync, globSync, readdirSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../../domain/errors.ts';
import { diskMib } from '../../../host/needs/cluster-host.ts';
import { brickMib } from '../../../storage/glusterfs.ts';
import { existingParent, freeMibAt, syncFolder } from '../../../util/files.ts';
import { writeDescription, type LocalCluster } from '../description.ts';
import { findVolume } from './bricks.ts';
import { ownStorage, sharePath, volumeMarker } from './choice.ts';

const incomingName = 'share.incoming';

/** Where the copy is made. No container ever sees this folder, so it can be deleted until the switch. */
export const incomingFolder = (stateDir: string): string => join(ownStorage(stateDir).path, incomingName);

/** Changes nothing. @throws {MachineError} if bricks are missing, the copy would not fit, or its place is taken */
export async function requireRoomToMigrate(cluster: LocalCluster): Promise<void> {
  const storage = ownStorage(cluster.stateDir);
  // `down --purge` deletes all of this folder.
  const other = (existsSync(storage.path) ? readdirSync(storage.path) : []).find((name) => name !== 'lost+found' && name !== incomingName);
  if (other !== undefined)
    throw new MachineError(`cannot move the share to "${storage.path}", because that folder contains "${other}"`, {
      next: 'Move its content away, or mount an empty disk there.',
    });
  const disk = existingParent(storage.path);
  // The cluster must still be able to start afterwards.
  const spareMib = statSync(disk).dev === statSync(cluster.stateDir).dev ? diskMib : 0;
  const { intact } = findVolume(cluster);
  const filesMib = Math.max(0, ...(await Promise.all(intact.map(({ brick }) => brickMib(brick)))));
  const missingMib = filesMib + spareMib - freeMibAt(disk);
  if (missingMib <= 0) return;
  throw new MachineError(
    `cannot move the share to a folder: its ${filesMib} MiB of files need ${missingMib} MiB more free space on the disk of "${disk}"`,
    { next: `Free that space, or mount an empty disk at "${storage.path}".` },
  );
}

/** Makes the finished copy the share. The cluster must be down. */
export function switchToFolder(cluster: LocalCluster): void {
  writeDescription({ ...cluster, ownShare: 'folder' }, [cluster.stateDir]);
  finishSwitch(cluster.stateDir);
}

/** Call it only if the description names the folder. Idempotent. */
export function finishSwitch(stateDir: string): void {
  const storage = ownStorage(stateDir);
  if (existsSync(sharePath(storage)) || !existsSync(incomingFolder(stateDir))) return;
  renameSync(incomingFolder(stateDir), sharePath(storage));
  syncFolder(storage.path);
}

/** Says how to remove what GlusterFS has left after the move; `null` if there is nothing. */
export function describeLeftBricks({ ownShare, stateDir }: LocalCluster): string | null {
  const bricks = join(stateDir, 'agents/*/brick');
  if (ownShare !== 'folder' || globSync(bricks).length === 0) return null;
  return (
    `the share has moved to "${sharePath(ownStorage(stateDir))}". Its GlusterFS bricks are kept, but no longer used. ` +
    `Once you have checked your files, remove them with: rm -rf ${bricks} ${join(stateDir, 'agents/*/glusterd')} ${volumeMarker(stateDir)}`
  );
}
