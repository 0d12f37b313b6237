/**
 * Restores the notebooks of an archive into an empty folder of a user. Every step can be interrupted and repeated.
 *
 * The owner can replace any path in the folder meanwhile. So root writes and deletes only inside a staging folder that no one else can
 * enter, and reaches it through a descriptor. The final renames go through a mount of the folder, which a rename cannot leave.
 */
import { execFile } from 'node:child_process';
import { closeSync, constants, existsSync, fstatSync, lstatSync, mkdirSync, openSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RegentError } from '../../domain/errors.ts';
import { attempt, succeeds } from '../../util/attempt.ts';
import { fileAccess, type IdTranslation } from './file-access.ts';
import { moveEntries, notebooksMember } from './restore-share.ts';
import { extract, pack } from './tar.ts';

const run = promisify(execFile);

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
 * Resolves to warnings. Call `finishFolderRestore` once the rest of the cluster is restored too.
 *
 * @param mount the containers' mount of the folder
 */
export async function restoreFolder(
  folder: UserFolder,
  mount: string,
  backupId: string,
  archive: () => AsyncIterable<Buffer>,
  ids: IdTranslation,
): Promise<readonly string[]> {
  requireEmptyFolder(folder.path, backupId);
  const [incoming, verified] = [join(mount, incomingName(backupId)), join(mount, verifiedName(backupId))];
  let warnings: readonly string[] = [];
  if (!existsSync(verified)) {
    await removeStaging(folder, incomingName(backupId));
    mkdirSync(incoming, 0o700);
    using staging = openStaging(incoming);
    if (staging === null || readdirSync(staging.path).length > 0)
      throw new RegentError('REGENT_RESTORE_FAILED', `another program changes "${folder.path}"`, {
        next: 'Stop it, and repeat the command.',
      });
    warnings = await stage(archive(), staging.path, { path: folder.path, mount }, ids).catch(async (error: unknown) => {
      // The folder's owner could not delete it.
      await succeeds(removeStaging(folder, incomingName(backupId)));
      throw error;
    });
    await run('sync', ['--file-system', mount]);
    renameSync(incoming, verified);
  }
  // A backup of a whole disk has that disk's lost+found.
  moveEntries(notebooksIn(verified), mount, existsSync(join(mount, 'lost+found')) ? 'lost+found' : '');
  await run('sync', ['--file-system', mount]);
  return warnings;
}

/** Extracts the notebooks, and gives them to this host's accounts. Resolves to warnings. */
async function stage(
  archive: AsyncIterable<Buffer>,
  staging: string,
  folder: { readonly path: string; readonly mount: string },
  ids: IdTranslation,
): Promise<readonly string[]> {
  await fileAccess(['isolate', staging]);
  // An archive can change the mode of the folder in which it is extracted.
  const inner = join(staging, 'archive');
  mkdirSync(inner);
  const { warnings, hasLostAcls } = await extract(archive, inner, [notebooksMember], `"${folder.path}"`);
  // Without its ACL, a file's group would get the permissions of the mask.
  if (hasLostAcls)
    throw new RegentError('REGENT_RESTORE_FAILED', warnings.join('; '), {
      next: 'Enable ACLs there, and repeat the command. Or purge the cluster, and restore into another folder or without --notebook-dir.',
    });
  const unknown = Number(await fileAccess(['translate', notebooksIn(inner), folder.mount], ids));
  renameSync(notebooksIn(inner), join(staging, notebooksMember));
  if (unknown === 0) return warnings;
  const names = ids.missing.length === 0 ? '' : ` This host lacks ${ids.missing.slice(0, 20).join(', ')}.`;
  return [...warnings, `notebook-dir: unknown accounts have lost their access to ${unknown} of the files.${names}`];
}

function notebooksIn(staging: string): string {
  const notebooks = join(staging, notebooksMember);
  if (lstatSync(notebooks).isDirectory()) return notebooks;
  throw new RegentError('REGENT_RESTORE_FAILED', 'the backup has no folder /shared/notebooks', {
    next: 'Purge the cluster, and restore without --notebook-dir.',
  });
}

/** Returns a path that leads to this folder even after a rename; `null` unless it is a folder that only root can enter. */
function openStaging(path: string): (Disposable & { readonly path: string }) | null {
  const descriptor = attempt(() => openSync(path, constants.O_DIRECTORY | constants.O_NOFOLLOW));
  if (descriptor === null) return null;
  const { uid, mode } = fstatSync(descriptor);
  if (uid === 0 && (mode & 0o077) === 0)
    return { path: `/proc/${process.pid}/fd/${descriptor}`, [Symbol.dispose]: () => closeSync(descriptor) };
  closeSync(descriptor);
  return null;
}

/** Root deletes only what `stage` creates. The rest is removed with the owner's rights, such as a staging folder that the user owns. */
async function removeStaging({ path, uid, gid }: UserFolder, name: string): Promise<void> {
  using staging = openStaging(join(path, name));
  if (staging !== null) await run('rm', ['-rf', '--one-file-system', 'archive', notebooksMember], { cwd: staging.path });
  const script = '[ -L "$0" ] || [ ! -d "$0" ] || chmod -R u+rwx -- "$0"; rm -rf --one-file-system -- "$0"';
  await run('sh', ['-c', script, name], { cwd: path, uid, gid, env: { PATH: '/usr/bin:/bin' } });
}

/** An archive of the notebooks in a share. Unlike a backup's, it has no hard link to a file elsewhere. */
export const archiveNotebooks = (share: string): AsyncIterable<Buffer> => pack(share, [notebooksMember]);

export const finishFolderRestore = (folder: UserFolder, backupId: string): Promise<void> => removeStaging(folder, verifiedName(backupId));
