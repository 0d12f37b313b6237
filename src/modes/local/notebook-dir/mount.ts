/**
 * Mounts the user's folder beside each agent's share, inside the folder that containers already bind. Below the share, the kernel would
 * detach it whenever a lookup there fails, and every access would wait for the share.
 */
import { chmodSync, mkdirSync, rmSync, statSync, writeFileSync, type BigIntStats } from 'node:fs';
import { join } from 'node:path';
import { containerGroups, idMaps } from '../../../domain/containers/id-map.ts';
import { MachineError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { minFreeMib } from '../../../domain/monitoring/host-health.ts';
import { notebookDirName } from '../../../domain/mesos/task-info.ts';
import { attempt } from '../../../util/attempt.ts';
import { freeMibAt } from '../../../util/files.ts';
import { tryCommand, type CommandResult } from '../../../util/process.ts';
import type { LocalAgent, LocalCluster, NotebookDir } from '../description.ts';
import { isMountPoint, mounts } from '../host/mounts.ts';
import { collidingPaths, linkedPaths } from './host-paths.ts';

export const identityOf = ({ dev, ino }: BigIntStats): string => `${dev}:${ino}`;

export const notebookMountOf = ({ storageDir }: LocalAgent): string => join(storageDir, notebookDirName);
const descriptionOf = (agent: LocalAgent): string => `${notebookMountOf(agent)}.json`;

/**
 * Creates the mount point, and beside it the description that each container reads when it starts (regent_jupyter/notebook_dir/setup.py).
 * This must precede the mount of the agent's storage folder, which is read-only.
 */
export function createNotebookMountPoint({ notebookDir }: LocalCluster, agent: LocalAgent): void {
  if (isMountPoint(agent.storageDir)) return;
  const description = descriptionOf(agent);
  rmSync(description, { force: true });
  if (notebookDir === undefined) return;
  // Without permissions, the mount point never passes for an empty folder.
  mkdirSync(notebookMountOf(agent), { recursive: true, mode: 0 });
  writeFileSync(description, JSON.stringify({ paths: linkedPaths(notebookDir), groups: containerGroups(notebookDir) }));
  chmodSync(description, 0o644);
}

function runHelper(folder: NotebookDir, targets: readonly string[]): Promise<CommandResult> {
  const helper = join(import.meta.dirname, 'mount_folder.py');
  return tryCommand('python3', ['-IBS', helper, folder.path, folder.identity, `${folder.uid}`, ...idMaps(folder), ...targets]);
}

export const isMountable = async (folder: NotebookDir): Promise<boolean> => (await runHelper(folder, [])).exitCode === 0;

/**
 * Checks that the notebook folder can be mounted.
 * @throws {MachineError} unless the kernel can mount the folder for its owner
 */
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
 * Mounts the notebook folder on each agent that lacks it. The journal's entry for the storage folder covers these mounts.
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

/** Returns the warnings about the notebook folder for `up`, `status` and `verify`. */
export function notebookDirWarnings(cluster: LocalCluster): readonly string[] {
  const { name, notebookDir } = cluster;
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

/** Describes what will work on the host but not in the containers. For a folder that has just been chosen. */
export function limitationsOf(folder: NotebookDir): readonly string[] {
  return [
    ...collidingPaths(folder).map(
      (path) => `notebook-dir: containers use "${path}" themselves, so links and git worktrees that name this path do not work there`,
    ),
    ...(folder.groups === undefined
      ? [`notebook-dir: the owner's other groups do not apply, because "${folder.path}" cannot have an idmapped mount`]
      : []),
  ];
}

export function nestedMountWarnings(folder: string, flag = 'notebook-dir'): readonly string[] {
  const nested = new Set(mounts().flatMap(({ path }) => (path.startsWith(`${folder}/`) ? path : [])));
  return [...nested].map((path) => `${flag}: what is mounted at "${path}" is not visible in the containers, and is not backed up`);
}
