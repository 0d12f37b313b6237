/**
 * Makes the file writes of the users' programs fail, while they can still read and delete. It lowers their soft limit on a file's size to
 * 0, which needs no support from the file system and costs nothing while it is off.
 *
 * A flag that every container sees as /mnt/regent/disk-full covers the rest: `expendable` applies the limit to new programs, and Jupyter
 * refuses saves and uploads.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { regentUid } from '../../../provision/owned-folder.ts';
import { tryRead } from '../../../util/files.ts';
import { command, tryCommand } from '../../../util/process.ts';
import type { LocalCluster } from '../description.ts';
import { clusterPids } from '../host/cgroups.ts';

/** A process that forks during one pass may leave a child for the next. */
const maxPasses = 10;

const flagsOf = ({ agents }: LocalCluster): readonly string[] => agents.map(({ storageDir }) => join(storageDir, 'disk-full'));

export const areWritesBlocked = (cluster: LocalCluster): boolean => flagsOf(cluster).some((flag) => existsSync(flag));

/** Idempotent. @param reservedBytes how much of the disk's free space the users cannot have; `null` allows their writes again */
export async function setWriteBlock(cluster: LocalCluster, reservedBytes: number | null): Promise<void> {
  if (reservedBytes !== null || areWritesBlocked(cluster)) {
    const change = reservedBytes === null ? 'rm -f "$@"' : `umask 022; for flag; do echo ${reservedBytes} >"$flag"; done`;
    // The flags' folders are read-only mounts. A bind mount of their parent, in a private namespace, reaches beneath those.
    await command('unshare', ['--mount', 'sh', '-ec', `mount --no-mtab --bind "$0" "$0"; ${change}`, cluster.runDir, ...flagsOf(cluster)]);
  }
  for (let pass = 0; pass < maxPasses; pass += 1) {
    const changes = clusterPids(cluster.name).flatMap((pid) => changeOf(pid, reservedBytes !== null));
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
function changeOf(pid: number, isBlocked: boolean): readonly string[] {
  if (tryRead(`/proc/${pid}/oom_score_adj`)?.trim() !== '1000') return [];
  if (/^Uid:\s+(\d+)/m.exec(tryRead(`/proc/${pid}/status`) ?? '')?.[1] !== String(regentUid)) return [];
  const [, soft, hard = '0'] = /^Max file size +(\S+) +(\S+)/m.exec(tryRead(`/proc/${pid}/limits`) ?? '') ?? [];
  return hard === '0' || (soft === '0') === isBlocked ? [] : [String(pid), isBlocked ? '0' : hard];
}
