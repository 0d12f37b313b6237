/**
 * Mounts the user's folder beside each agent's share, inside the folder that containers already bind. Below the share, the kernel would
 * detach it whenever a lookup there fails, and every access would wait for GlusterFS.
 */
import { mkdirSync, statSync, type BigIntStats } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { minFreeMib } from '../../../domain/monitoring/host-health.ts';
import { notebookDirName } from '../../../domain/mesos/task-info.ts';
import { attempt } from '../../../util/attempt.ts';
import { freeMibAt } from '../../../util/files.ts';
import { tryCommand, type CommandResult } from '../../../util/process.ts';
import type { LocalAgent, LocalCluster, NotebookDir } from '../description.ts';
import { isMountPoint, mounts } from '../mounts.ts';

export const identityOf = ({ dev, ino }: BigIntStats): string => `${dev}:${ino}`;

export const notebookMountOf = ({ storageDir }: LocalAgent): string => join(storageDir, notebookDirName);

/** Must precede the mount of the agent's storage folder, which is read-only. Without permissions, it never passes for an empty folder. */
export function createNotebookMountPoint({ notebookDir }: LocalCluster, agent: LocalAgent): void {
  if (notebookDir !== undefined && !isMountPoint(agent.storageDir)) mkdirSync(notebookMountOf(agent), { recursive: true, mode: 0 });
}

function runHelper({ path, identity, uid, gid }: NotebookDir, targets: readonly string[]): Promise<CommandResult> {
  return tryCommand('python3', ['-IBS', join(import.meta.dirname, 'mount_folder.py'), path, identity, `${uid}`, `${gid}`, ...targets]);
}

/** @throws {MachineError} unless the kernel can mount the folder for its owner */
export async function requireMountable(folder: NotebookDir, fileSystem: string): Promise<void> {
  const { exitCode, stderr } = await runHelper(folder, []);
  if (exitCode !== 0)
    throw new MachineError(
      `notebook-dir: cannot mount "${folder.path}" (${fileSystem}) for its owner, uid ${folder.uid}: ${stderr.trim()}`,
      {
        next: 'This needs Linux 5.12. Unless the folder belongs to 1000:1000, it also needs idmapped mounts, as ext4, XFS and Btrfs have.',
      },
    );
}

/**
 * Idempotent. The journal's entry for the storage folder covers these mounts.
 *
 * @returns the mounts that were missing
 * @throws {MachineError} if the path no longer leads to the folder that was checked
 */
export async function mountNotebookDir({ name, notebookDir, agents }: LocalCluster): Promise<readonly string[]> {
  if (notebookDir === undefined) return [];
  const missing = agents.map(notebookMountOf).filter((path) => !isMountPoint(path));
  if (missing.length === 0) return [];
  const { exitCode, stderr } = await runHelper(notebookDir, missing);
  if (exitCode === 0) return missing;
  throw new MachineError(`notebook-dir: cannot mount "${notebookDir.path}": ${stderr.trim()}`, { next: `${restartAdvice(name)}.` });
}

const restartAdvice = (name: string): string => `Run ${hint('down', name)}, then ${hint('up', name)}`;

/** For `up`, `status` and `verify`. */
export function notebookDirWarnings({ name, notebookDir }: LocalCluster): readonly string[] {
  if (notebookDir === undefined) return [];
  const { path, identity, uid } = notebookDir;
  const status = attempt(() => statSync(path, { bigint: true }));
  if (status === null || identityOf(status) !== identity)
    return [
      `notebook-dir: "${path}" was moved, replaced or unmounted, and the containers still use the old folder. ${restartAdvice(name)}`,
    ];
  const freeMib = freeMibAt(path);
  return [
    ...(Number(status.uid) === uid ? [] : [`notebook-dir: "${path}" has another owner now. ${restartAdvice(name)} with --notebook-dir`]),
    ...nestedMountWarnings(path),
    ...(freeMib < minFreeMib ? [`notebook-dir: only ${freeMib} MiB are free on the disk of "${path}"`] : []),
  ];
}

export function nestedMountWarnings(folder: string): readonly string[] {
  const nested = new Set(mounts().flatMap(({ path }) => (path.startsWith(`${folder}/`) ? path : [])));
  return [...nested].map((path) => `notebook-dir: what is mounted at "${path}" is not visible in the containers, and is not backed up`);
}
