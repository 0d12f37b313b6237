/**
 * Restores the notebooks of an archive into an empty folder of a user. Every step can be interrupted and repeated.
 *
 * The owner can replace any path in the folder meanwhile. So files are written and removed with the owner's rights. Only the final renames
 * need root's, and they go through a mount of the folder, which a rename cannot leave.
 */
import { execFile, spawn } from 'node:child_process';
import { existsSync, lstatSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RegentError } from '../../domain/errors.ts';
import { exitOf } from '../../util/process.ts';
import { extract, moveEntries, notebooksMember } from './restore-share.ts';

export interface UserFolder {
  readonly path: string;
  readonly uid: number;
  readonly gid: number;
}

const verifiedName = (backupId: string): string => `.regent-restore-${backupId}`;
const incomingName = (backupId: string): string => `${verifiedName(backupId)}.incoming`;

/**
 * @param resumedId the backup of a restore that continues. What an abandoned one has left may be incomplete, and counts as files
 * @throws {RegentError} `REGENT_CLUSTER_EXISTS` if the folder has files
 */
export function requireEmptyFolder(path: string, resumedId?: string): void {
  const entries = readdirSync(path);
  if (resumedId !== undefined && entries.includes(verifiedName(resumedId))) return;
  const found = entries.find((entry) => entry !== 'lost+found' && (resumedId === undefined || entry !== incomingName(resumedId)));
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

/** An archive of the notebooks in a share. Unlike a backup's, it has no hard link to a file elsewhere. */
export async function* archiveNotebooks(share: string): AsyncGenerator<Buffer> {
  const tar = spawn('tar', ['--create', '--file=-', '--format=posix', '--record-size=1M', notebooksMember], { cwd: share });
  const exit = exitOf(tar);
  yield* tar.stdout as AsyncIterable<Buffer>;
  const { exitCode, stderr } = await exit;
  if (exitCode !== 0) throw new RegentError('REGENT_RESTORE_FAILED', `cannot read the restored notebooks: ${stderr.trim().slice(-300)}`);
}

export const finishFolderRestore = (folder: UserFolder, backupId: string): Promise<void> => removeAsOwner(folder, verifiedName(backupId));

const removeAsOwner = (folder: UserFolder, name: string): Promise<void> =>
  runAsOwner(folder, '[ -L "$0" ] || [ ! -d "$0" ] || chmod -R u+rwx -- "$0"; rm -rf --one-file-system -- "$0"', name);

async function runAsOwner({ path, uid, gid }: UserFolder, script: string, argument: string): Promise<void> {
  await promisify(execFile)('sh', ['-c', script, argument], { cwd: path, uid, gid, env: { PATH: '/usr/bin:/bin' } });
}
