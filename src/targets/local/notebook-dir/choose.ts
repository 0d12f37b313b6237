/** Decides whether a folder of the host may become Jupyter's root. Changes nothing. */
import { readdirSync, statSync, type BigIntStats } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { UsageError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import type { Settings } from '../../../domain/settings.ts';
import { cacheDirectory } from '../../../provision/image/image.ts';
import { attempt } from '../../../util/attempt.ts';
import { tryRead } from '../../../util/files.ts';
import { installationRoot } from '../../../util/installation.ts';
import { tryCommand } from '../../../util/process.ts';
import { isUserMountPath, readFormerDescription, stateRoot, type NotebookDir } from '../description.ts';
import { isMountPoint, mounts, unescapeField } from '../mounts.ts';
import { otherClusters } from '../settings.ts';
import { readOtherGroups } from './groups.ts';
import { identityOf, isMountable, requireMountable } from './mount.ts';
import { refuseNamedFiles } from './named-files.ts';
import { contains, isAtOrBelow, overlaps, placeOf, type Place } from './place.ts';

/** Local file systems with owners, hard links, locks and atomic renames. */
const fileSystems = /^(ext[234]|xfs|btrfs|zfs|f2fs|bcachefs|jfs|tmpfs|overlay)$/;
/** Removable disks are mounted in /run/media. */
const systemFolder =
  /^\/(bin|boot|dev|etc|lib(32|64|x32)?|proc|run(?!\/media\/)|sbin|sys|usr|var\/(backups|cache|lib|log|mail|spool))(\/|$)/;

const useSubfolder = 'Give a folder that holds only your work, such as ~/notebooks.';

interface Account {
  readonly uid: number;
  readonly gid: number;
  readonly home: string;
}

function refuse(path: string, problem: string, next: string): never {
  throw new UsageError(`notebook-dir: "${path}" ${problem}`, { next });
}

/**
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
  if (!fileSystems.test(mount.type))
    refuse(
      path,
      `is on ${mount.type}, which may lack owners, locks or atomic saves`,
      'Use a local file system such as ext4, XFS or Btrfs.',
    );
  if (mount.isReadOnly) refuse(path, 'is mounted read-only', 'Mount it writable, or give another folder.');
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

/** A stopped cluster keeps its folder. Only a check under `machineLock` is final. */
export function refuseClaimed(name: string, { path }: NotebookDir): void {
  for (const { name: other, notebookDir } of otherClusters(name))
    if (notebookDir !== undefined && overlaps(placeOf(path), placeOf(notebookDir.path)))
      refuse(
        path,
        `${path === notebookDir.path ? 'is' : `overlaps "${notebookDir.path}",`} the folder of the cluster ${other}`,
        `Give another folder. That cluster releases it when it starts with --unset notebook-dir, or is purged.`,
      );
}

/** Without its disk, a mount point is an ordinary folder, and what is saved there is hidden once the disk returns. */
export function refuseMissingMount(path: string, fstab: string, former?: NotebookDir): void {
  const configured = fstab.split('\n').flatMap((line) => /^\s*[^#\s]\S*\s+(\/\S+)/.exec(line)?.[1] ?? []);
  // Only the text is compared, because access to an unrelated network mount could hang.
  const above = configured.map((field) => resolve(unescapeField(field))).filter((point) => isAtOrBelow(path, point));
  const missing = [...above, ...(former === undefined ? [] : [former.mountPoint])].find((point) => point !== '/' && !isMountPoint(point));
  if (missing !== undefined)
    refuse(
      path,
      `is on the disk at "${missing}", which is not mounted`,
      'Mount it. If the files have moved for good, pass --notebook-dir again, and correct /etc/fstab.',
    );
}

/** A directory service may list no accounts, so the owner is also looked up by id. */
async function readAccounts(owner: number): Promise<readonly Account[]> {
  const { stdout } = await tryCommand('getent', ['passwd', String(owner)], { timeoutMs: 5_000 });
  return `${stdout}\n${tryRead('/etc/passwd') ?? ''}`
    .split('\n')
    .map((line) => line.split(':'))
    .flatMap(([, , uid, gid, , home]) => (home?.startsWith('/') === true ? [{ uid: Number(uid), gid: Number(gid), home }] : []));
}

export function refuseLocation(place: Place, accounts: readonly Account[]): void {
  const { path } = place;
  if (path === '/' || systemFolder.test(path)) refuse(path, 'is a system folder', useSubfolder);
  const homes = [...new Set(accounts.map(({ home }) => home))].map(placeOf);
  const home = dirname(path) === '/home' ? place : homes.find((each) => contains(place, each));
  if (home !== undefined)
    refuse(
      path,
      `${contains(home, place) ? 'is a whole home directory' : `contains the home directory "${home.path}"`}, with its keys`,
      useSubfolder,
    );
  if (homes.some((each) => each.path !== '/' && path.startsWith(`${each.path}/.`)))
    refuse(path, 'holds the settings or keys of an account', useSubfolder);
}

function refuseOwner(path: string, { uid, mode }: BigIntStats): void {
  if (uid === 0n) refuse(path, 'belongs to root, so notebooks would create files as root', 'Give it to an ordinary user with chown.');
  if ((mode & 0o700n) !== 0o700n) refuse(path, 'is not writable for its owner', 'Allow that with chmod u+rwx.');
}

function refuseRegentsFiles(place: Place, settings: Settings): void {
  const disks = mounts().flatMap(({ path }) => (isUserMountPath(path) ? path : []));
  const purged = [stateRoot, '/var/log/regent', ...disks].find((folder) => overlaps(place, placeOf(folder)));
  if (purged !== undefined) refuse(place.path, `overlaps ${purged}, where \`./regent down --purge\` deletes data`, 'Give another folder.');
  const code = [installationRoot, cacheDirectory()].find((folder) => overlaps(place, placeOf(folder)));
  if (code !== undefined) refuse(place.path, `overlaps "${code}", whose programs Regent runs as root`, 'Keep the two apart.');
  refuseNamedFiles(place.path, settings);
}
