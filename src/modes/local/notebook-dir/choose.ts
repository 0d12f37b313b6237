/** Decides whether a folder of the host may become Jupyter's root. Changes nothing. */
import { readdirSync, statSync, type BigIntStats } from 'node:fs';
import { hint } from '../../../domain/hint.ts';
import type { Settings } from '../../../domain/settings.ts';
import { cacheDirectory } from '../../../host/image/image.ts';
import { attempt } from '../../../util/attempt.ts';
import { tryRead } from '../../../util/files.ts';
import { installationRoot } from '../../../util/installation.ts';
import { isUserMountPath, readFormerDescription, stateRoot, type NotebookDir } from '../description.ts';
import { mounts, type Mount } from '../../../storage/host-folders/mount-table.ts';
import { otherClusters } from '../settings/settings.ts';
import { readOtherGroups } from './groups.ts';
import { identityOf, isMountable, requireMountable } from './mount.ts';
import { refuseNamedFiles } from '../../../storage/host-folders/named-files.ts';
import { overlaps, placeOf, type Place } from '../../../storage/host-folders/place.ts';
import { readAccounts, refuse, refuseLocation, refuseMissingMount, useSubfolder } from '../../../storage/host-folders/refusals.ts';

/** Local file systems with owners, hard links, locks and atomic renames. */
const fileSystems = /^(ext[234]|xfs|btrfs|zfs|f2fs|bcachefs|jfs|tmpfs|overlay)$/;
/**
 * Validates `notebook-dir`, and returns the folder to mount, if any.
 * @param isNamed whether this command names the folder. A saved setting holds only for the folder that it led to before
 * @throws {UsageError} with the reason, if the folder is unsuitable
 * @throws {MachineError} if the kernel cannot mount it
 */
export async function chooseNotebookDir(settings: Settings, isNamed: boolean): Promise<NotebookDir | undefined> {
  const { name, notebookDir: given } = settings;
  if (given === undefined) return undefined;
  const recorded = readFormerDescription(name)?.notebookDir;
  const former = recorded?.given === given ? recorded : undefined;
  const place = placeOf(given);
  const { path, mount } = place;
  if (/[\p{Cc}\uFFFD]/u.test(path))
    refuse(JSON.stringify(path).slice(1, -1), 'contains a control character or invalid UTF-8', 'Rename it.');
  const status = attempt(() => statSync(path, { bigint: true }));
  // A folder that is named again, and has files, has moved to another disk.
  const hasMoved = isNamed && (attempt(() => readdirSync(path).length) ?? 0) > 0;
  refuseMissingMount(path, tryRead('/etc/fstab') ?? '', hasMoved ? undefined : former);
  if (status === null)
    refuse(
      given,
      'does not exist',
      `Check the path, create it as its user, or mount its disk. ${hint('up --unset notebook-dir', name)} does without it.`,
    );
  if (!status.isDirectory() || mount === undefined) refuse(given, 'is not a readable folder', useSubfolder);

  const uid = Number(status.uid);
  const accounts = await readAccounts(uid);
  refuseLocation(place, accounts);
  refuseOwner(path, status);
  refuseFileSystem(path, mount);
  refuseRegentsFiles(place, settings);
  if (former !== undefined && !isNamed && (former.path !== path || former.uid !== uid))
    refuse(
      given,
      former.path === path ? `now belongs to uid ${uid}, not ${former.uid}` : `now leads to "${path}", not "${former.path}"`,
      'If that is intended, pass --notebook-dir again.',
    );

  // `chown USER` leaves the group root, in whose name a notebook must not create files.
  const gid = Number(status.gid) || accounts.find((account) => account.uid === uid)?.gid || uid;
  const folder = { given, path, uid, gid, mountPoint: mount.path, identity: identityOf(status) };
  refuseClaimed(name, folder);
  const withGroups = { ...folder, groups: await readOtherGroups(uid, gid) };
  if (await isMountable(withGroups)) return withGroups;
  // Without its owner's groups, a folder of 1000:1000 needs no idmapped mount.
  await requireMountable(folder, mount.type);
  return folder;
}

/** Rejects a folder that overlaps a folder of another cluster, even a stopped one. Only a check under `machineLock` is final. */
export function refuseClaimed(name: string, { path }: NotebookDir): void {
  for (const { name: other, notebookDir, storage } of otherClusters(name)) {
    if (storage !== undefined && overlaps(placeOf(path), placeOf(`${storage.path}/share`)))
      refuse(path, `overlaps the share of the cluster ${other}`, 'Give another folder.');
    if (notebookDir !== undefined && overlaps(placeOf(path), placeOf(notebookDir.path)))
      refuse(
        path,
        `${path === notebookDir.path ? 'is' : `overlaps "${notebookDir.path}",`} the folder of the cluster ${other}`,
        `Give another folder. That cluster releases it when it starts with --unset notebook-dir, or is purged.`,
      );
  }
}

function refuseOwner(path: string, { uid, mode }: BigIntStats): void {
  if (uid === 0n) refuse(path, 'belongs to root, so notebooks would create files as root', 'Give it to an ordinary user with chown.');
  if ((mode & 0o700n) !== 0o700n) refuse(path, 'is not writable for its owner', 'Allow that with chmod u+rwx.');
}

export function refuseFileSystem(path: string, mount: Mount): void {
  if (!fileSystems.test(mount.type))
    refuse(
      path,
      `is on ${mount.type}, which may lack owners, locks or atomic saves`,
      'Use a local file system such as ext4, XFS or Btrfs.',
    );
  if (mount.isReadOnly) refuse(path, 'is mounted read-only', 'Mount it writable, or give another folder.');
}

export function refuseRegentsFiles(place: Place, settings: Settings, config?: unknown): void {
  const disks = mounts().flatMap(({ path }) => (isUserMountPath(path) ? path : []));
  const purged = [stateRoot, '/var/log/regent', ...disks].find((folder) => overlaps(place, placeOf(folder)));
  if (purged !== undefined) refuse(place.path, `overlaps ${purged}, where \`./regent down --purge\` deletes data`, 'Give another folder.');
  const code = [installationRoot, cacheDirectory()].find((folder) => overlaps(place, placeOf(folder)));
  if (code !== undefined) refuse(place.path, `overlaps "${code}", whose programs Regent runs as root`, 'Keep the two apart.');
  refuseNamedFiles(place.path, settings, config);
}
