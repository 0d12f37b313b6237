/**
 * Restores an archive into an empty share. Every step can be interrupted and repeated.
 *
 * GNU tar never writes through a link that it extracts, but follows one that already exists. So it always starts in a new folder that
 * only root can reach, and the entries are moved into place once the archive is verified.
 */
import { execFile } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, readdirSync, renameSync, rmdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { extract, pack } from './tar.ts';

const run = promisify(execFile);
const ownFolder = '.regent';
export const notebooksMember = './notebooks';
/** Starts the name of the share test's folder, which a host's crash can leave behind. backup/archive.py skips it. */
export const shareTestPrefix = '.regent-probe-';
/** The staging folder of a restore. backup/archive.py refuses to back up the share while it exists. */
const stagingOf = (share: string): string => join(share, ownFolder, 'restore');

/** @throws {RegentError} `REGENT_CLUSTER_EXISTS` if the share has data, other than from an unfinished restore of that backup */
export function requireEmptyShare(share: string, backupId: string): void {
  if (statSync(share, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new UsageError(`the share ${share} is not a folder`, { next: 'Mount the shared file system there.' });
  const own = lstatSync(join(share, ownFolder), { throwIfNoEntry: false });
  if (own !== undefined && !(own.isDirectory() && own.uid === process.getuid?.())) throw occupied(join(share, ownFolder));
  if (existsSync(join(stagingOf(share), backupId))) return;
  const entries = entriesOf(share).filter((name) => !name.toString().startsWith(shareTestPrefix));
  for (const name of [...entries, Buffer.from(`${ownFolder}/snapshots`)]) requireVacant(inside(share, name));
}

export interface ShareOptions {
  /** False if they are restored elsewhere. */
  readonly hasNotebooks?: boolean;
  /** Changes the extracted files, once, while only root can reach them. */
  readonly adapt?: ((folder: string) => Promise<void>) | undefined;
}

/** Resolves to warnings. Call `finishShareRestore` once the rest of the cluster is restored too. */
export async function restoreShare(
  share: string,
  backupId: string,
  archive: () => AsyncIterable<Buffer>,
  { hasNotebooks = true, adapt }: ShareOptions = {},
): Promise<readonly string[]> {
  let warnings: readonly string[] = [];
  requireEmptyShare(share, backupId);
  const verified = join(stagingOf(share), backupId);
  if (!existsSync(verified)) {
    const incoming = join(stagingOf(share), 'incoming');
    await remove(incoming);
    mkdirSync(incoming, { recursive: true, mode: 0o700 });
    ({ warnings } = await extract(archive(), incoming, hasNotebooks ? [] : ['--anchored', `--exclude=${notebooksMember}`]));
    await adapt?.(incoming);
    await run('sync', ['--file-system', incoming]);
    renameSync(incoming, verified);
  }
  if (!lstatSync(join(verified, ownFolder)).isDirectory())
    throw new RegentError('REGENT_BACKUP_DAMAGED', 'the archive has no etcd snapshot');
  moveEntries(verified, share);
  moveEntries(join(verified, ownFolder), join(share, ownFolder));
  // This copies the owner, mode and attributes of the top folder.
  await extract(pack(verified, ['--no-recursion', '.']), share, []);
  await run('sync', ['--file-system', share]);
  return warnings;
}

export const finishShareRestore = (share: string): Promise<void> => remove(stagingOf(share));

export function moveEntries(from: string, to: string, except = ownFolder): void {
  for (const name of entriesOf(from, except)) {
    const target = inside(to, name);
    requireVacant(target);
    if (existsSync(target)) rmdirSync(target);
    renameSync(inside(from, name), target);
  }
}

/** Returns buffers, because file names need not be UTF-8. */
const entriesOf = (folder: string, except = ownFolder): readonly Buffer[] =>
  readdirSync(folder, 'buffer').filter((name) => name.toString() !== except);
const inside = (folder: string, name: Buffer): Buffer => Buffer.concat([Buffer.from(`${folder}/`), name]);

function requireVacant(path: Buffer): void {
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found !== undefined && !(found.isDirectory() && readdirSync(path).length === 0)) throw occupied(path.toString());
}

function occupied(path: string): RegentError {
  return new RegentError('REGENT_CLUSTER_EXISTS', `the share already has data: "${path}"`, {
    next: 'A restore overwrites nothing. Move the data away, or use an empty share.',
  });
}

/** Uses `rm`, because Node's `fs.rm` fails on paths longer than the system's limit. */
async function remove(folder: string): Promise<void> {
  await run('rm', ['-rf', '--one-file-system', '--', folder]);
}
