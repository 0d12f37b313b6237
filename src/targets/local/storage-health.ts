/** Warnings about the shared storage, for `up`, `status` and `verify`. */
import { hint } from '../../domain/hint.ts';
import { tryRead } from '../../util/files.ts';
import { brickStates, maxReplica } from './share/gluster/bricks.ts';
import { clusterPaths, servicesFolder, type LocalCluster } from './description.ts';
import { notebookDirWarnings } from './notebook-dir/mount.ts';
import { servicePid } from './services.ts';
import { shareClients } from './share/gluster/clients.ts';
import { describeOffline } from '../../domain/monitoring/part-state.ts';
import { dataProblems } from '../../provision/data-folders/folder.ts';

/** Offline bricks and configuration warnings. Takes at most a second and changes nothing. */
export async function storageProblems(cluster: LocalCluster): Promise<readonly string[]> {
  const bricks = await brickStates(cluster);
  const offline = bricks.filter(({ state }) => state === 'offline').map((brick) => describeOffline(brick, bricks));
  return [...offline, ...storageWarnings(cluster)];
}

/** Risks that come from the configuration and remain while every brick is online. */
export function storageWarnings(cluster: LocalCluster): readonly string[] {
  const outdated =
    'shared storage: mounted by an earlier release, so reads can be stale. ' +
    `Run ${hint('down', cluster.name)}, then ${hint('up', cluster.name)}`;
  return [
    ...redundancyWarnings(cluster.agents.length),
    ...(hasOutdatedMount(cluster) ? [outdated] : []),
    ...notebookDirWarnings(cluster),
    ...dataProblems(clusterPaths(cluster.name)),
  ];
}

export function redundancyWarnings(agents: number): readonly string[] {
  if (agents >= maxReplica) return [];
  const risk =
    agents === 1
      ? '1 replica has no redundancy, so the files are lost with their agent'
      : '2 replicas have no quorum, so a network partition can cause stale reads and conflicting copies (split brain)';
  return [`shared storage: ${risk}. Use a cluster with --agents ${maxReplica} or more for important files`];
}

/**
 * Whether a share client lacks a current mount option. `up` does not restart a running client, because that invalidates every open file.
 */
function hasOutdatedMount(cluster: LocalCluster): boolean {
  return shareClients(cluster).some(({ service, options }) => {
    const args = argumentsOf(servicePid(servicesFolder(cluster), service));
    return args[0] === 'glusterfs' && !options.every((option) => args.includes(option));
  });
}

function argumentsOf(pid: number | null): readonly string[] {
  return pid === null ? [] : (tryRead(`/proc/${pid}/cmdline`)?.split('\0') ?? []);
}
