/** Warnings about the shared storage, for `up`, `status` and `verify`. */
import { clusterPaths, type LocalCluster } from '../description.ts';
import { notebookDirWarnings } from '../notebook-dir/mount.ts';
import { shareOf } from './share.ts';
import { describeOffline } from '../../../domain/monitoring/part-state.ts';
import { dataProblems } from '../../../storage/data-folders/folder.ts';

/** Offline bricks and configuration warnings. Takes at most a second and changes nothing. */
export async function storageProblems(cluster: LocalCluster): Promise<readonly string[]> {
  const bricks = await shareOf(cluster).brickStates();
  const offline = bricks.filter(({ state }) => state === 'offline').map((brick) => describeOffline(brick, bricks));
  return [...offline, ...storageWarnings(cluster)];
}

/** Risks that come from the configuration and remain while every brick is online. */
export function storageWarnings(cluster: LocalCluster): readonly string[] {
  return [...shareOf(cluster).warnings(), ...notebookDirWarnings(cluster), ...dataProblems(clusterPaths(cluster.name))];
}
