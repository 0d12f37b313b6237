import { closeSync, constants, fchmodSync, fchownSync, fstatSync, mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';

/** uid of `regent` in the node image. */
export const regentUid = 1000;

/** Gives the share and its notebook folder to the containers' user. */
export function chownShare(share: string): void {
  createOwnedFolder(share, regentUid);
  createOwnedFolder(join(share, 'notebooks'), regentUid);
}

/**
 * Creates a folder if necessary, and makes a user its owner. That user controls the parent folder, so symbolic links are not followed: root
 * would otherwise give away the link's target. Anything but a folder is left unchanged.
 *
 * @param uid used as both uid and gid
 *
 * @throws if the location is not writable
 */
export function createOwnedFolder(path: string, uid: number): void {
  let folder: number;
  try {
    mkdirSync(path);
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error;
  }
  try {
    folder = openSync(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  } catch (error) {
    if (['ELOOP', 'ENOTDIR'].includes(codeOf(error) ?? '')) return;
    throw error;
  }
  try {
    const { uid: owner, mode } = fstatSync(folder);
    if (owner !== uid) fchownSync(folder, uid, uid);
    if ((mode & 0o755) !== 0o755) fchmodSync(folder, (mode & 0o7777) | 0o755);
  } finally {
    closeSync(folder);
  }
}

const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code;
