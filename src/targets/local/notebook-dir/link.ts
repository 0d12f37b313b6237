/**
 * With `notebook-dir`, `notebooks` in the share is a link to the folder's mount. The share's own notebooks wait under another name.
 * The notebook user controls the share, so no step follows a link.
 */
import { lchownSync, lstatSync, readdirSync, readlinkSync, renameSync, rmdirSync, symlinkSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { notebookDirMountPoint } from '../../../domain/mesos/task-info.ts';
import { chownShare } from '../../../provision/owned-folder.ts';
import { agentFolders } from '../agent-mounts.ts';
import type { LocalCluster } from '../description.ts';

const asideName = 'notebooks-on-share';

const statusOf = (path: string): ReturnType<typeof lstatSync> => lstatSync(path, { throwIfNoEntry: false });
const isOwnLink = (path: string): boolean => statusOf(path)?.isSymbolicLink() === true && readlinkSync(path) === notebookDirMountPoint;

/** Every step can be interrupted and repeated. */
export function linkNotebooks(share: string): void {
  const notebooks = join(share, 'notebooks');
  if (isOwnLink(notebooks)) return;
  const found = statusOf(notebooks);
  if (found?.isDirectory() === true && readdirSync(notebooks).length === 0) rmdirSync(notebooks);
  else if (found !== undefined) renameSync(notebooks, freeAsidePath(share));
  symlinkSync(notebookDirMountPoint, notebooks);
  const { uid, gid } = lstatSync(share);
  lchownSync(notebooks, uid, gid);
}

function freeAsidePath(share: string, number = 1): string {
  const path = join(share, number === 1 ? asideName : `${asideName}-${number}`);
  return statusOf(path) === undefined ? path : freeAsidePath(share, number + 1);
}

export function unlinkNotebooks(share: string): void {
  const notebooks = join(share, 'notebooks');
  if (!isOwnLink(notebooks)) return;
  unlinkSync(notebooks);
  if (statusOf(join(share, asideName))?.isDirectory() === true) renameSync(join(share, asideName), notebooks);
  chownShare(share);
}

/** Makes /shared/notebooks follow the setting. Returns a note for each folder of notebooks that Jupyter does not show. */
export function arrangeNotebooks(cluster: LocalCluster): readonly string[] {
  const [agent] = cluster.agents;
  if (agent === undefined) return [];
  const { share } = agentFolders(cluster, agent);
  if (cluster.notebookDir === undefined) unlinkNotebooks(share);
  else linkNotebooks(share);
  return readdirSync(share)
    .filter((entry) => new RegExp(`^${asideName}(-\\d+)?$`).test(entry))
    .map((entry) => `the notebooks that were on the share are kept in /shared/${entry}; copy what you need in a terminal of Jupyter`);
}
