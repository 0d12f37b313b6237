/** A GlusterFS volume as the share. */
import { glusterPrograms, requirePrograms } from '../../../../host/needs/cluster-host.ts';
import type { LocalCluster } from '../../description.ts';
import type { Share } from '../share.ts';
import { brickOf, bricksOf, brickStates, maxReplica } from './bricks.ts';
import { createGlusterFolders } from './folders.ts';
import { addStorageServices, createStorage, refuseOtherBricks, restartUnmountedClients } from './volume.ts';

export function glusterShare(cluster: LocalCluster): Share {
  const bricks = bricksOf(cluster).map((agent) => brickOf(cluster, agent));
  return {
    title: 'GlusterFS',
    copies: bricks.length,
    folder: null,
    bricks,
    check() {
      requirePrograms(glusterPrograms);
      refuseOtherBricks(cluster);
    },
    claim: () => undefined,
    addServices(services) {
      createGlusterFolders(cluster);
      addStorageServices(cluster, services);
    },
    start: (services) => createStorage(cluster, services),
    remount: (services, suspects) => restartUnmountedClients(cluster, services, suspects),
    brickStates: () => brickStates(cluster),
    warnings: () => redundancyWarnings(cluster.agents.length),
  };
}

export function redundancyWarnings(agents: number): readonly string[] {
  if (agents >= maxReplica) return [];
  const risk =
    agents === 1
      ? '1 replica has no redundancy, so the files are lost with their agent'
      : '2 replicas have no quorum, so a network partition can cause stale reads and conflicting copies (split brain)';
  return [`shared storage: ${risk}. Use a cluster with --agents ${maxReplica} or more for important files`];
}
