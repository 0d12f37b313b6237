/** Checks one data folder, and changes nothing. It runs in a process of its own, because any access to the folder can hang. */
import { accessSync, constants, opendirSync, readFileSync, readlinkSync, statSync, type Stats } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { UsageError, errorMessageOf } from '../../domain/errors.ts';
import { dataPathOf, isWritableEntry } from '../../domain/settings/data-entries.ts';
import type { DataFolder } from './folder.ts';
import { cacheDirectory } from '../../host/image/image.ts';
import { attempt } from '../../util/attempt.ts';
import { tryRead } from '../../util/files.ts';
import { installationRoot } from '../../util/installation.ts';
import { tryCommand } from '../../util/process.ts';
import { mounts, type Mount } from '../host-folders/mount-table.ts';
import { collides, readAccounts, refuseLocation, refuseMissingMount } from '../host-folders/refusals.ts';
import { refuseNamedFiles } from '../host-folders/named-files.ts';
import { isAtOrBelow, overlaps, placeOf, type Place } from '../host-folders/place.ts';
import { adviceForAccount, adviceForRoot } from './advice.ts';
import type { CheckRequest, CheckResult } from './choose.ts';

const anonymousId = 65_534;
const kernelTypes = /^(proc|sysfs|devtmpfs|devpts|cgroup2?|debugfs|tracefs|securityfs|bpf|mqueue|nsfs)$/;
const giveAnother = 'Give a folder that holds only data, such as /srv/datasets.';

const { entry, settings, config } = JSON.parse(readFileSync(0, 'utf8')) as CheckRequest;
const given = dataPathOf(entry);
const isWritable = isWritableEntry(entry);

function refuse(path: string, problem: string, next = giveAnother): never {
  throw new UsageError(`data: "${path}" ${problem}`, { next });
}

/** Returns the mount that holds a folder, even if root may not open that folder. */
const mountAt = ({ path, mount }: Place): Mount | undefined =>
  mount ?? mounts().findLast((each) => each.type !== 'autofs' && each.path !== '/' && isAtOrBelow(path, each.path));

/** Returns the folder at which the lookup of a path is denied. */
function closedParent(path: string): Place {
  const parent = placeOf(dirname(path));
  const target = attempt(() => readlinkSync(path));
  if (target !== null) return closedParent(resolve(parent.path, target));
  if (attempt(() => statSync(parent.path)) === null) return closedParent(parent.path);
  // FUSE denies even the status of its mount point.
  return attempt(() => statSync(`${parent.path}/.`)) === null ? parent : { path: resolve(parent.path, basename(path)) };
}

function statusOf(path: string): Stats {
  try {
    return statSync(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') refuse(given, 'does not exist', 'Check the path, or mount it.');
    if (code !== 'EACCES') refuse(given, `is not accessible: ${errorMessageOf(error)}`, 'Check its mount and its file server.');
    const parent = closedParent(path);
    return refuse(given, `is not accessible, because root may not enter "${parent.path}"`, adviceForRoot(mountAt(parent)));
  }
}

async function lookUp(database: 'passwd' | 'group', id: number): Promise<readonly string[]> {
  const { stdout } = await tryCommand('getent', [database, String(id)], { timeoutMs: 3_000 });
  return stdout === '' ? [] : stdout.split(':');
}

/** Returns the folder's owner and group, with `nobody` in place of root. To read a team's folder, its group is enough. */
async function accountOf(status: Stats): Promise<Pick<DataFolder, 'uid' | 'gid' | 'account'>> {
  const [user = status.uid, , , ownGid = status.uid] = await lookUp('passwd', status.uid);
  const gid = status.gid || Number(ownGid) || anonymousId;
  const [group = gid] = await lookUp('group', gid);
  const isTeams = gid !== Number(ownGid) && gid !== anonymousId && (status.mode & 0o050) === 0o050;
  if (status.uid === 0 || (isTeams && !isWritable))
    return { uid: anonymousId, gid, account: gid === anonymousId ? 'an anonymous user' : `the group ${group}` };
  return { uid: status.uid, gid, account: `the user ${user}${isWritable ? ` and the group ${group}` : ''}` };
}

async function refusePlace(place: Place, owner: number): Promise<void> {
  const { path, mount } = place;
  refuseLocation(place, await readAccounts(owner));
  // A bind mount can show a system folder at any path.
  if (kernelTypes.test(mount?.type ?? '') || ['/etc', '/usr', '/boot'].some((folder) => overlaps(place, placeOf(folder))))
    refuse(path, 'is a system folder');
  const own = ['/var/lib/regent', '/var/log/regent', `/var/lib/regent-${settings.name}`, `/opt/regent-${settings.name}`];
  // A disk that is mounted for Regent's state may also be mounted elsewhere. The views of data folders are below `mounts`.
  const disks = mounts().flatMap((each) =>
    /^\/var\/(lib|log)\/regent/.test(each.path) && !/\/mounts\/|\/(docker|mesos)[^/]*\//.test(each.path) ? each.path : [],
  );
  const overlapped = [...own, ...disks, installationRoot, cacheDirectory()].find((folder) => overlaps(place, placeOf(folder)));
  if (overlapped !== undefined) refuse(path, `overlaps Regent's own files in "${overlapped}"`);
  if (settings.notebookDir !== undefined && overlaps(place, placeOf(settings.notebookDir))) refuse(path, 'overlaps notebook-dir');
  if (settings.storage?.startsWith('/') === true && overlaps(place, placeOf(`${settings.storage}/share`)))
    refuse(path, 'overlaps the share');
  refuseNamedFiles(path, settings, config);
}

/** Switches to the folder's account, and checks that it has access. This process cannot become root again. */
function requireAccess({ path, uid, gid, account }: DataFolder, status: Stats, next: string): void {
  // The account need not reach the folder through its parents, and on NFS it may enter where root cannot.
  const folder = attempt(() => process.chdir(path)) === null ? path : '.';
  process.setgroups?.([]);
  process.setgid?.(gid);
  process.setuid?.(uid);
  if (attempt(() => opendirSync(folder).closeSync()) === null) refuse(given, `is not readable for ${account}`, next);
  // A writable view also checks the mode, so an ACL alone is not enough.
  const writeBit = uid === status.uid ? 0o200 : gid === status.gid ? 0o020 : 0o002;
  if (isWritable && ((status.mode & writeBit) === 0 || attempt(() => accessSync(folder, constants.W_OK)) === null))
    refuse(given, `is not writable for ${account}`, next);
}

async function check(): Promise<CheckResult> {
  let isUnsuitable = false;
  try {
    const place = placeOf(given);
    const { path } = place;
    refuseMissingMount(path, tryRead('/etc/fstab') ?? '');
    const status = statusOf(path);
    if (!status.isDirectory()) refuse(given, 'is not a folder');
    const points = [...new Set(mounts().flatMap((mount) => (mount.type === 'autofs' ? [] : mount.path)))].toSorted();
    const submounts = points.filter((point) => point.startsWith(`${path}/`));
    const mountPoint = place.mount?.path ?? points.findLast((point) => isAtOrBelow(path, point)) ?? '/';

    isUnsuitable = true;
    if (place.mount?.type === 'autofs') refuse(given, 'is a map of the automounter', 'Name the folders inside it.');
    if (/[\p{Cc}\uFFFD]/u.test(path)) refuse(given, 'leads to a path with a control character or invalid UTF-8');
    await refusePlace(place, status.uid);
    for (const submount of submounts) await refusePlace(placeOf(submount), status.uid);
    if (collides(given) || isAtOrBelow(given, '/shared')) refuse(given, 'is a path that containers use themselves');
    isUnsuitable = false;

    const folder = { given, path, isWritable, owner: status.uid, mountPoint, submounts, ...(await accountOf(status)) };
    if (isWritable && mountAt(place)?.isReadOnly === true) refuse(given, 'is mounted read-only', 'Mount it writable, or omit :rw.');
    requireAccess(folder, status, adviceForAccount(mountAt(place)));
    return { folder };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    // The checks that are shared with notebook-dir name that setting.
    const next = (error.next ?? giveAnother).replace('--notebook-dir', '--data').replace(/.*~\/notebooks\.$/, giveAnother);
    return { message: error.message.replace(/^notebook-dir:/, 'data:'), next, isUnsuitable };
  }
}

process.stdout.write(JSON.stringify(await check()));
