/** The folders of a host that containers must not see, whether as `notebook-dir` or as a data folder. */
import { dirname, resolve } from 'node:path';
import { UsageError } from '../../domain/errors.ts';
import { tryRead } from '../../util/files.ts';
import { tryCommand } from '../../util/process.ts';
import { isMountPoint, unescapeField } from './mount-table.ts';
import { contains, isAtOrBelow, placeOf, type Place } from './place.ts';

/** Removable disks are mounted in /run/media. */
export const systemFolder =
  /^\/(bin|boot|dev|etc|lib(32|64|x32)?|proc|run(?!\/media\/)|sbin|sys|usr|var\/(backups|cache|lib|log|mail|spool))(\/|$)/;

export const useSubfolder = 'Give a folder that holds only your work, such as ~/notebooks.';

interface Account {
  readonly uid: number;
  readonly gid: number;
  readonly home: string;
}

export function refuse(path: string, problem: string, next: string): never {
  throw new UsageError(`notebook-dir: "${path}" ${problem}`, { next });
}

/**
 * Rejects a folder whose disk is not mounted. Without its disk, a mount point is an ordinary folder, and what is saved there is hidden once
 * the disk returns.
 */
export function refuseMissingMount(path: string, fstab: string, former?: { readonly mountPoint: string }): void {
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

/** Reads the host's accounts. A directory service may list no accounts, so the owner is also looked up by id. */
export async function readAccounts(owner: number): Promise<readonly Account[]> {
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

/** Containers have these folders themselves, but a link may be created inside them. */
const containerFolder = /^\/(home(\/(regent|user))?|media|mnt|opt|root|scratch|srv|tmp|var(\/(local|opt|tmp))?)$/;
/** Regent manages everything in these. */
const managedFolder = /^\/(shared|mnt\/regent|opt\/(build|jupyter|packages|uv|widgets))(\/|$)/;

/** Whether containers use this path themselves. */
export const collides = (path: string): boolean => (containerFolder.test(path) || managedFolder.test(path)) && path !== '/shared/notebooks';
