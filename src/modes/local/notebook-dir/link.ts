/**
 * With `notebook-dir`, `notebooks` in the share is a link to the folder's mount. The share's own notebooks wait under another name.
 * The notebook user controls the share, so no step follows a link.
 */
import { lchownSync, lstatSync, readdirSync, readlinkSync, renameSync, rmdirSync, symlinkSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { notebookDirMountPoint } from '../../../domain/mesos/task-info.ts';
import { chownShare } from '../../../host/owned-folder.ts';
import { agentFolders } from '../agents/agent-mounts.ts';
import type { LocalCluster } from '../description.ts';

const asideName = 'notebooks-on-share';

const statusOf = (path: string): ReturnType<typeof lstatSync> => lstatSync(path, { throwIfNoEntry: false });
const isOwnLink = (path: string): boolean => statusOf(path)?.isSymbolicLink() === true && readlinkSync(path) === notebookDirMountPoint;
const isFolder = (path: string): boolean => statusOf(path)?.isDirectory() === true;
const isEmptyFolder = (path: string): boolean => isFolder(path) && readdirSync(path).length === 0;

/** Sets the share's notebooks aside, and creates the link. Every step can be interrupted and repeated. */
export function linkNotebooks(share: string): void {
  const notebooks = join(share, 'notebooks');
  if (isOwnLink(notebooks)) return;
  if (isEmptyFolder(notebooks)) rmdirSync(notebooks);
  else if (statusOf(notebooks) !== undefined) renameSync(notebooks, freeAsidePath(share));
  symlinkSync(notebookDirMountPoint, notebooks);
  const { uid, gid } = lstatSync(share);
  lchownSync(notebooks, uid, gid);
}

function freeAsidePath(share: string, number = 1): string {
  const path = join(share, number === 1 ? asideName : `${asideName}-${number}`);
  return statusOf(path) === undefined ? path : freeAsidePath(share, number + 1);
}

/** Removes the link, and moves the share's notebooks back. Every step can be interrupted and repeated. */
export function unlinkNotebooks(share: string): void {
  const notebooks = join(share, 'notebooks');
  const aside = join(share, asideName);
  const wasLinked = isOwnLink(notebooks);
  if (wasLinked) unlinkSync(notebooks);
  // After a crash here or in `linkNotebooks`, the link is missing, and the next start creates an empty folder in its place.
  if (isFolder(aside)) {
    if (isEmptyFolder(notebooks)) rmdirSync(notebooks);
    if (statusOf(notebooks) === undefined) renameSync(aside, notebooks);
  }
  if (wasLinked) chownShare(share);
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
