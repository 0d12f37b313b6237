/** Decides whether a folder of the host may hold the share. Changes nothing. */
import { existsSync, lstatSync, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { requireEmptyShare } from '../../../adapters/backup/restore-share.ts';
import type { Options } from '../../../config/options.ts';
import { RegentError, UsageError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import type { Settings } from '../../../domain/settings.ts';
import { replicated } from '../../../domain/settings/topics/infrastructure.ts';
import { regentUid } from '../../../host/owned-folder.ts';
import { attempt } from '../../../util/attempt.ts';
import { tryRead } from '../../../util/files.ts';
import { shellQuote } from '../../../util/shell.ts';
import { requireRoomFor } from '../../../storage/ceph/needs.ts';
import { isMountPoint } from '../../../storage/host-folders/mount-table.ts';
import { refuseNamedFiles, withAncestors } from '../../../storage/host-folders/named-files.ts';
import { overlaps, placeOf } from '../../../storage/host-folders/place.ts';
import { readAccounts, refuseLocation, refuseMissingMount, useSubfolder } from '../../../storage/host-folders/refusals.ts';
import { clusterPids } from '../host/cgroups.ts';
import { readDescription, readFormerDescription, type LocalCluster, type StorageFolder } from '../description.ts';
import { refuseFileSystem, refuseRegentsFiles } from '../notebook-dir/choose.ts';
import { readRestoreRecord } from '../restore/record.ts';
import { otherClusters } from '../settings/settings.ts';
import { planCeph } from './ceph/record.ts';
import { sharePath } from './choice.ts';

const ifMoved = 'If the files have moved for good, pass --storage again.';
const giveAnother = 'Give a folder of its own, such as /srv/regent.';

function refuse(path: string, problem: string, next = giveAnother): never {
  throw new UsageError(`storage: "${path}" ${problem}`, { next });
}

/** Runs checks that are shared with `notebook-dir`, and makes their refusal name this setting. */
export function checkAsStorage(check: () => void, next?: string): void {
  try {
    check();
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const advice = next ?? error.next?.replace(useSubfolder, giveAnother) ?? giveAnother;
    throw new UsageError(error.message.replace(/^notebook-dir:/, 'storage:'), { next: advice });
  }
}

/** Rejects new settings of a running cluster that name a file in its share. */
export function refuseFilesInShare({ storage }: Pick<LocalCluster, 'storage'>, settings: Settings, options: Options): void {
  if (storage !== undefined) checkAsStorage(() => refuseNamedFiles(sharePath(storage), settings, options['config']));
}

/** Like `chooseStorage`, except that a running cluster keeps the folder that it has mounted. */
export async function storageToStart(settings: Settings, options: Options): Promise<StorageFolder | undefined> {
  const running = clusterPids(settings.name).length === 0 ? null : readDescription(settings.name);
  if (running === null) return chooseStorage(settings, options);
  refuseFilesInShare(running, settings, options);
  return running.storage;
}

/** Like `chooseStorage`, for a restore. Its share must be empty, and the setting may come from the backup. */
export async function storageToRestore(
  settings: Settings,
  options: Options,
  backup: { readonly id: string; readonly bytes: number },
): Promise<StorageFolder | undefined> {
  // With `notebook-dir`, an unknown part of the backup goes to that folder.
  if (settings.storage === replicated && settings.notebookDir === undefined)
    requireRoomFor(backup.bytes / 1_024 ** 2, settings.storageSize ?? planCeph(settings).storeMib);
  if (readFormerDescription(settings.name) !== null) return chooseStorage(settings, options);
  try {
    const storage = await chooseStorage(settings, options);
    if (storage !== undefined && existsSync(sharePath(storage))) requireEmptyShare(sharePath(storage), backup.id);
    return storage;
  } catch (error) {
    if (error instanceof RegentError && options['storage'] === undefined)
      Object.assign(error, {
        next: `--storage PATH restores to another folder, and --unset storage to the state directory. ${error.next ?? ''}`,
      });
    throw error;
  }
}

/**
 * Validates `storage`, and returns the user's folder, if it names one.
 * @param options the command's options. With --storage, an existing cluster accepts that its files are on another disk now
 * @throws {UsageError} with the reason, if the folder is unsuitable, or lacks the files of an existing cluster
 */
export async function chooseStorage(settings: Settings, options: Options = {}): Promise<StorageFolder | undefined> {
  const { name, storage: given, notebookDir } = settings;
  if (given === replicated) planCeph(settings);
  if (given === undefined || given === replicated) return undefined;
  const place = placeOf(given);
  const { path } = place;
  const former = readFormerDescription(name)?.storage;
  if (former !== undefined) {
    const isConfirmed = options['storage'] !== undefined;
    requireFiles(name, isConfirmed ? { given, path, mountPoint: '/' } : former);
    if (!isConfirmed && former.path !== path) refuse(given, `no longer leads to "${former.path}"`, `Restore the link. ${ifMoved}`);
  }
  const share = { path: sharePath(place), mount: placeOf(sharePath(place)).mount ?? place.mount };
  checkAsStorage(() => refuseMissingMount(share.path, tryRead('/etc/fstab') ?? ''), 'Mount it, or correct /etc/fstab.');
  const accounts = await readAccounts(0);
  checkAsStorage(() => refuseLocation(place, accounts));
  const { mount } = share;
  if (attempt(() => statSync(path)) === null)
    refuse(given, 'does not exist', `Mount its disk, or create it: install -d -m 700 ${shellQuote(given)}`);
  if (mount === undefined) refuse(given, 'is not a folder');
  if (['overlay', 'tmpfs'].includes(mount.type))
    refuse(path, `is on ${mount.type}, which does not outlast a reboot or its container`, 'Mount a disk or a volume there.');
  checkAsStorage(() => {
    refuseFileSystem(path, mount);
    refuseRegentsFiles(share, settings, options['config']);
  });
  if (notebookDir !== undefined && overlaps(share, placeOf(notebookDir)))
    refuse(share.path, 'overlaps notebook-dir', 'Keep the two apart.');
  const storage = { given, path, mountPoint: mount.path };
  refuseClaimedStorage(name, storage);
  refuseAccess(path);
  if (former === undefined) refuseForeignShare(name, share.path);
  return storage;
}

/** Checks that the folder of an existing cluster is there, so that an empty one never takes its place. */
export function requireFiles(name: string, storage: StorageFolder): void {
  const share = sharePath(storage);
  const ifLost = `If the files are lost, run ${hint('down --purge', name)} and restore a backup.`;
  if (storage.mountPoint !== '/' && !isMountPoint(storage.mountPoint))
    refuse(share, `is on the disk at "${storage.mountPoint}", which is not mounted`, `Mount it. ${ifMoved} ${ifLost}`);
  const entries = attempt(() => (lstatSync(share).isDirectory() ? readdirSync(share) : null));
  if (entries?.some((entry) => entry !== 'lost+found') !== true)
    refuse(
      share,
      `held the files of the cluster ${name}, but is ${entries ? 'empty' : 'missing'}`,
      `Mount its disk, or put it back. ${ifLost}`,
    );
}

/** Rejects a share that overlaps a folder of another cluster, even a stopped one. Only a check under `machineLock` is final. */
export function refuseClaimedStorage(name: string, wanted: StorageFolder): void {
  for (const { name: other, storage, notebookDir } of otherClusters(name))
    for (const taken of [storage && sharePath(storage), notebookDir?.path])
      if (taken !== undefined && overlaps(placeOf(sharePath(wanted)), placeOf(taken)))
        refuse(wanted.path, `overlaps "${taken}", a folder of the cluster ${other}`, 'Give another folder.');
}

/** Whether only root can enter a folder. With an ACL, the group's bits are its mask, so they cover its entries too. */
export function isPrivate(path: string): boolean {
  const { uid, mode } = statSync(path);
  return uid === 0 && (mode & 0o011) === 0;
}

/** The files belong to uid 1000, which on the host is another account. Only the folder above them keeps that account out. */
function refuseAccess(path: string): void {
  for (const parent of withAncestors(dirname(path))) {
    const { uid, mode } = statSync(parent);
    const isSticky = (mode & 0o1000) !== 0;
    if (uid !== 0 || ((mode & 0o022) !== 0 && !isSticky)) refuse(path, `is below "${parent}", where another account could replace it`);
  }
  if (!isPrivate(path))
    refuse(
      path,
      `is open to other accounts, and this host's uid ${regentUid} would own the notebooks`,
      `If nothing else uses the folder, run: install -d -o root -m 700 ${shellQuote(path)}`,
    );
}

/** A new cluster takes over an existing share only if it is complete, and needs no other owner or mode. */
function refuseForeignShare(name: string, share: string): void {
  if (lstatSync(share, { throwIfNoEntry: false })?.isDirectory() === false) refuse(share, 'is a file or a link', 'Move it away.');
  if (existsSync(join(share, 'lost+found')))
    refuse(share, 'has the folder lost+found, which a backup cannot read', `Mount the disk at "${dirname(share)}" instead.`);
  if (existsSync(join(share, '.regent/restore')) && readRestoreRecord(name) === null)
    refuse(share, 'holds an unfinished restore', 'Move it away, and restore the backup again.');
  for (const folder of [share, join(share, 'notebooks')]) {
    const status = lstatSync(folder, { throwIfNoEntry: false });
    if (status?.isDirectory() === true && (status.uid !== regentUid || (status.mode & 0o755) !== 0o755))
      refuse(
        folder,
        `must belong to uid ${regentUid}, with mode 755`,
        `Move it away, or give it to the notebooks' user: install -d -o ${regentUid} -g ${regentUid} -m 755 ${shellQuote(folder)}`,
      );
  }
}
