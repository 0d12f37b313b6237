/**
 * Makes the file writes of the users' programs fail, while they can still read and delete. It lowers their soft limit on a file's size to
 * 0, which needs no support from the file system and costs nothing while it is off.
 *
 * The limit applies to every disk, and a program that overwrites a file on a disk with room would leave that file empty. So if users can
 * write to such a disk, a program has the limit only while it fills the share.
 *
 * Two flags in /mnt/regent cover the rest: with `disk-full` Jupyter refuses saves and uploads, and with `writes-blocked` the image's
 * `expendable` applies the limit to new programs.
 */
import { existsSync, lstatSync, readdirSync, readlinkSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { regentUid } from '../../../host/owned-folder.ts';
import { attempt } from '../../../util/attempt.ts';
import { tryRead } from '../../../util/files.ts';
import { command, tryCommand } from '../../../util/process.ts';
import type { LocalCluster } from '../description.ts';
import { clusterPids } from '../host/cgroups.ts';
import { mounts } from '../host/mounts.ts';

/** A process that forks during one pass may leave a child for the next. */
const maxPasses = 10;

/** A file that has changed this recently is being written. */
const writingMs = 1_000;

const flagsOf = ({ agents }: LocalCluster, name: 'disk-full' | 'writes-blocked'): readonly string[] =>
  agents.map(({ storageDir }) => join(storageDir, name));

export const areWritesBlocked = (cluster: LocalCluster): boolean => flagsOf(cluster, 'disk-full').some((flag) => existsSync(flag));

/** Whether the containers have a writable folder of the host that is not on this device. */
export const hasOtherDisk = ({ agents }: LocalCluster, device: string | undefined): boolean =>
  mounts().some(
    (mount) => !mount.isReadOnly && mount.device !== device && agents.some(({ storageDir }) => mount.path.startsWith(`${storageDir}/`)),
  );

export interface WriteBlock {
  /** How much of the disk's free space the users cannot have. */
  readonly reservedBytes: number;
  /** Whether all of the users' programs are blocked. If not, call `blockWriters` repeatedly. */
  readonly isTotal: boolean;
}

/** Idempotent. `null` allows the users' writes again. */
export async function setWriteBlock(cluster: LocalCluster, block: WriteBlock | null): Promise<void> {
  const isTotal = block?.isTotal === true;
  if (block !== null || areWritesBlocked(cluster)) {
    // `disk-full` is set first and removed last, so that an interrupted change is repeated.
    if (block !== null) await setFlags(cluster, 'disk-full', block.reservedBytes);
    await setFlags(cluster, 'writes-blocked', isTotal ? 1 : null);
    if (block === null) await setFlags(cluster, 'disk-full', null);
  }
  // The next `blockWriters` lifts the limits of a total block that has become a partial one.
  if (block === null || isTotal) await setLimits(cluster, () => isTotal);
}

/** Blocks the programs that are writing to the share's disk, and no others. @param isFilling whether that disk is still losing space */
export async function blockWriters(cluster: LocalCluster, share: string, isFilling: boolean): Promise<void> {
  const { dev } = statSync(share);
  await setLimits(cluster, (pid, isBlocked) => (isFilling || isBlocked) && isWritingTo(pid, dev));
}

function isWritingTo(pid: number, device: number): boolean {
  return (attempt(() => readdirSync(`/proc/${pid}/fd`)) ?? []).some((fd) => {
    const link = `/proc/${pid}/fd/${fd}`;
    // A link has the owner's write permission if its file is open for writing. Other folders may hang, so their files get no `stat`.
    if (((attempt(() => lstatSync(link).mode) ?? 0) & 0o200) === 0) return false;
    if (!/^\/mnt\/regent\/(share|notebook-dir)\//.test(attempt(() => readlinkSync(link)) ?? '')) return false;
    const file = attempt(() => statSync(link));
    return file?.dev === device && Date.now() - file.mtimeMs < writingMs;
  });
}

async function setFlags(cluster: LocalCluster, name: Parameters<typeof flagsOf>[1], content: number | null): Promise<void> {
  const change = content === null ? 'rm -f "$@"' : `umask 022; for flag; do echo ${content} >"$flag"; done`;
  // The flags' folders are read-only mounts. A bind mount of their parent, in a private namespace, reaches beneath those.
  const script = `mount --no-mtab --bind "$0" "$0"; ${change}`;
  await command('unshare', ['--mount', 'sh', '-ec', script, cluster.runDir, ...flagsOf(cluster, name)]);
}

type ShouldBlock = (pid: number, isBlocked: boolean) => boolean;

async function setLimits(cluster: LocalCluster, shouldBlock: ShouldBlock): Promise<void> {
  for (let pass = 0; pass < maxPasses; pass += 1) {
    const changes = clusterPids(cluster.name).flatMap((pid) => changeOf(pid, shouldBlock));
    if (changes.length === 0) return;
    // Without CAP_SYS_RESOURCE, only a process's own account may change its limits. A process that has exited causes an error.
    const account = [`--reuid=${regentUid}`, `--regid=${regentUid}`, '--clear-groups'];
    await tryCommand('setpriv', [
      ...account,
      'sh',
      '-c',
      'while [ $# != 0 ]; do prlimit --pid "$1" --fsize="$2:"; shift 2; done',
      'sh',
      ...changes,
    ]);
  }
}

/** Returns the id and the new limit of a user's process that needs one. The image's `expendable` marks those by their OOM score. */
function changeOf(pid: number, shouldBlock: ShouldBlock): readonly string[] {
  if (tryRead(`/proc/${pid}/oom_score_adj`)?.trim() !== '1000') return [];
  if (/^Uid:\s+(\d+)/m.exec(tryRead(`/proc/${pid}/status`) ?? '')?.[1] !== String(regentUid)) return [];
  const [, soft, hard = '0'] = /^Max file size +(\S+) +(\S+)/m.exec(tryRead(`/proc/${pid}/limits`) ?? '') ?? [];
  const isBlocked = shouldBlock(pid, soft === '0');
  return hard === '0' || (soft === '0') === isBlocked ? [] : [String(pid), isBlocked ? '0' : hard];
}
