/** Where a folder is, whichever links and bind mounts lead to it. */
import { closeSync, constants, openSync, readFileSync, realpathSync } from 'node:fs';
import { join, relative } from 'node:path';
import { attempt } from '../../util/attempt.ts';
import { mounts, type Mount } from './mount-table.ts';

export interface Place {
  /** Without symbolic links. */
  readonly path: string;
  /** Absent if the path does not exist, or cannot be read. */
  readonly mount?: Mount | undefined;
}

export function placeOf(path: string): Place {
  const real = attempt(() => realpathSync.native(path)) ?? path;
  return { path: real, mount: attempt(() => mountOf(real)) ?? undefined };
}

/** Returns the mount that holds a folder. Opening the folder also triggers an automount. */
function mountOf(path: string): Mount | undefined {
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_DIRECTORY);
  try {
    const id = /^mnt_id:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8'))?.[1];
    return mounts().find((mount) => mount.id === id);
  } finally {
    closeSync(descriptor);
  }
}

export const isAtOrBelow = (path: string, folder: string): boolean => `${path}/`.startsWith(join(folder, '/'));

const pathOnDisk = (path: string, mount: Mount): string => join(mount.root, relative(mount.path, path));

/** Whether `inner` is at or below `outer`, by its path or by its location on the disk. */
export function contains(outer: Place, inner: Place): boolean {
  if (isAtOrBelow(inner.path, outer.path)) return true;
  if (outer.mount === undefined || inner.mount?.device !== outer.mount.device) return false;
  return isAtOrBelow(pathOnDisk(inner.path, inner.mount), pathOnDisk(outer.path, outer.mount));
}

export const overlaps = (one: Place, other: Place): boolean => contains(one, other) || contains(other, one);
