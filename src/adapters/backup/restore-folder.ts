/**
 * Restores the notebooks of an archive into an empty folder of a user. Every step can be interrupted and repeated.
 *
 * The owner can replace any path in the folder meanwhile. So files are written and removed with the owner's rights. Only the final renames
 * need root's, and they go through a mount of the folder, which a rename cannot leave.
 */
import { execFile } from 'node:child_process';
import { existsSync, lstatSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RegentError } from '../../domain/errors.ts';
import { extract, moveEntries, notebooksMember } from './restore-share.ts';

export interface UserFolder {
  readonly path: string;
  readonly uid: number;
  readonly gid: number;
}

const verifiedName = (backupId: string): string => `.regent-restore-${backupId}`;
const incomingName = (backupId: string): string => `${verifiedName(backupId)}.incoming`;

/** @throws {RegentError} `REGENT_CLUSTER_EXISTS` if the folder has files, other than from an unfinished restore of that backup */
export function requireEmptyFolder(path: string, backupId: string): void {
  const entries = readdirSync(path);
  if (entries.includes(verifiedName(backupId))) return;
  const found = entries.find((entry) => entry !== 'lost+found' && entry !== incomingName(backupId));
  if (found !== undefined)
    throw new RegentError('REGENT_CLUSTER_EXISTS', `notebook-dir: "${path}" is not empty: it has ${JSON.stringify(found)}`, {
      next: 'A restore overwrites nothing. Give an empty folder.',
    });
}

/**
 * Call `finishFolderRestore` once the rest of the cluster is restored too.
 *
 * @param mount a mount of the folder
 */
export async function restoreFolder(
  folder: UserFolder,
  mount: string,
  backupId: string,
  archive: () => AsyncIterable<Buffer>,
): Promise<void> {
  requireEmptyFolder(folder.path, backupId);
  const [incoming, verified] = [incomingName(backupId), verifiedName(backupId)];
  if (!existsSync(join(mount, verified))) {
    await removeAsOwner(folder, incoming);
    await runAsOwner(folder, 'mkdir -m 700 -- "$0"', incoming);
    await extract(archive(), join(folder.path, incoming), {
      members: [notebooksMember],
      owner: folder,
      destination: `"${folder.path}"`,
    });
    await runAsOwner(folder, 'sync --file-system -- "$0"', incoming);
    renameSync(join(mount, incoming), join(mount, verified));
  }
  const notebooks = join(mount, verified, notebooksMember);
  if (!lstatSync(notebooks).isDirectory())
    throw new RegentError('REGENT_RESTORE_FAILED', 'the backup has no folder /shared/notebooks', {
      next: 'Purge the cluster, and restore without --notebook-dir.',
    });
  // A backup of a whole disk has that disk's lost+found.
  moveEntries(notebooks, mount, existsSync(join(mount, 'lost+found')) ? 'lost+found' : '');
  await runAsOwner(folder, 'sync --file-system -- "$0"', '.');
}

export const finishFolderRestore = (folder: UserFolder, backupId: string): Promise<void> => removeAsOwner(folder, verifiedName(backupId));

const removeAsOwner = (folder: UserFolder, name: string): Promise<void> =>
  runAsOwner(folder, '[ -L "$0" ] || [ ! -d "$0" ] || chmod -R u+rwx -- "$0"; rm -rf --one-file-system -- "$0"', name);

async function runAsOwner({ path, uid, gid }: UserFolder, script: string, argument: string): Promise<void> {
  await promisify(execFile)('sh', ['-c', script, argument], { cwd: path, uid, gid, env: { PATH: '/usr/bin:/bin' } });
}
