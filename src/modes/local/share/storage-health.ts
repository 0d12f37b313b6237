/** Warnings about the shared storage, for `up`, `status` and `verify`. */
import { clusterPaths, type LocalCluster } from '../description.ts';
import { notebookDirWarnings } from '../notebook-dir/mount.ts';
import { shareOf } from './share.ts';
import { describeOffline, type PartState } from '../../../domain/monitoring/part-state.ts';
import { dataProblems } from '../../../storage/data-folders/folder.ts';

/** Offline replicas and configuration warnings. Changes nothing. */
export async function storageProblems(cluster: LocalCluster, known?: readonly PartState[]): Promise<readonly string[]> {
  const replicas = known ?? (await shareOf(cluster).replicaStates());
  const offline = replicas.filter(({ state }) => state === 'offline').map((replica) => describeOffline(replica, replicas));
  return [...offline, ...storageWarnings(cluster)];
}

/** Risks that come from the configuration and remain while every replica is online. */
export function storageWarnings(cluster: LocalCluster): readonly string[] {
  return [...shareOf(cluster).warnings(), ...notebookDirWarnings(cluster), ...dataProblems(clusterPaths(cluster.name))];
}
