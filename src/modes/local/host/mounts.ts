/** Lists and removes mounts in this process's mount namespace. */
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { MachineError } from '../../../domain/errors.ts';
import { command, tryCommand } from '../../../util/process.ts';
import { mounts, type Mount } from '../../../storage/host-folders/mount-table.ts';
import { isUserMountPath } from '../description.ts';

export { isMountPoint, mounts } from '../../../storage/host-folders/mount-table.ts';

/**
 * Creates a folder of /run with a tmpfs of its own. /run itself is unsuitable: Debian and Ubuntu mount it `noexec`, and on some machines
 * it is on a disk, where other writers can stall Docker for seconds. An existing folder is in use, and stays as it is.
 */
export async function createTmpfsFolder(folder: string): Promise<void> {
  if (existsSync(folder)) return;
  mkdirSync(folder, { recursive: true });
  await command('mount', ['-t', 'tmpfs', '-o', 'mode=700,size=256m', 'regent', folder]);
}

/** The mount points at and below a folder, newest first, excluding disks that the user mounted. */
export function mountPointsUnder(folder: string): readonly string[] {
  return mountsUnder(folder)
    .filter((mount) => !isUserDisk(mount))
    .map(({ path }) => path);
}

/** Whether the folder contains nothing but empty disks that the user mounted at or below it. */
export function isOnlyUsersMount(folder: string): boolean {
  const mounted = usersMountsUnder(folder);
  const isOnly = (path: string): boolean =>
    mounted.includes(path)
      ? readdirSync(path).length === 0
      : mounted.some((point) => point.startsWith(`${path}/`)) && readdirSync(path).every((entry) => isOnly(join(path, entry)));
  return mounted.length > 0 && isOnly(folder);
}

const isUserDisk = ({ path, isOfItself }: Mount): boolean => isUserMountPath(path) && !isOfItself;

const usersMountsUnder = (folder: string): readonly string[] =>
  mountsUnder(folder)
    .filter(isUserDisk)
    .map(({ path }) => path);

const mountsUnder = (folder: string): readonly Mount[] =>
  mounts()
    .filter(({ path }) => path === folder || path.startsWith(`${folder}/`))
    .reverse();

/** Lazily unmounts everything at and below a folder, except the user's disks. Open files stay usable until they are closed. */
export async function unmountUnder(folder: string): Promise<void> {
  // Mounts may be stacked, and each pass removes one layer.
  for (let layer = 0; layer < 8; layer += 1) {
    const found = [...new Set(mountPointsUnder(folder))];
    if (found.length === 0) return;
    await tryCommand('umount', ['-l', ...found], { timeoutMs: 10_000 });
  }
}

/**
 * Deletes a folder recursively, after unmounting what is mounted in it. A disk that the user mounted is emptied and stays mounted.
 *
 * @throws {MachineError} if a mount below the folder cannot be removed
 */
export const removeFolder = (path: string): Promise<void> => removeWith(deleteTree, path);

/** Like `removeFolder`, for tens of thousands of files. A disk that discards freed blocks makes each deletion wait, so many run at once. */
export const removeLargeFolder = (path: string): Promise<void> => removeWith(deleteInParallel, path);

const deleteTree = (path: string): Promise<void> => rm(path, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });

async function deleteInParallel(path: string): Promise<void> {
  await tryCommand('sh', ['-c', 'find "$0" -xdev -type f -print0 | xargs -0 -P 48 -n 200 rm -f --', path], { timeoutMs: 300_000 });
  await deleteTree(path);
}

async function removeWith(remove: (path: string) => Promise<void>, path: string): Promise<void> {
  if (!existsSync(path)) return;
  await unmountUnder(path);
  const [held] = mountPointsUnder(path);
  if (held !== undefined)
    throw new MachineError(`${held} cannot be unmounted, so ${path} stays`, {
      next: `Run: umount -l ${held}, then the same command again.`,
    });
  const kept = usersMountsUnder(path);
  if (kept.length === 0) return remove(path);
  for (const entry of await readdir(path)) await removeWith(remove, join(path, entry));
}
