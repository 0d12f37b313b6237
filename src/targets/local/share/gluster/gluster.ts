/** A GlusterFS volume as the share. */
import { hint } from '../../../../domain/hint.ts';
import { tryRead } from '../../../../util/files.ts';
import { servicesFolder, type LocalCluster } from '../../description.ts';
import { servicePid } from '../../host/services.ts';
import type { Share } from '../share.ts';
import { brickOf, bricksOf, brickStates, maxReplica } from './bricks.ts';
import { shareClients } from './clients.ts';
import { createGlusterFolders } from './folders.ts';
import { addStorageServices, createStorage, refuseOtherBricks, restartUnmountedClients } from './volume.ts';

export function glusterShare(cluster: LocalCluster): Share {
  const bricks = bricksOf(cluster).map((agent) => brickOf(cluster, agent));
  const outdated =
    'shared storage: mounted by an earlier release, so reads can be stale. ' +
    `Run ${hint('down', cluster.name)}, then ${hint('up', cluster.name)}`;
  return {
    title: 'GlusterFS',
    copies: bricks.length,
    folder: null,
    bricks,
    upgradeAdvice: shareCacheAdvice(cluster),
    check: () => refuseOtherBricks(cluster),
    claim: () => undefined,
    addServices(services) {
      createGlusterFolders(cluster);
      addStorageServices(cluster, services);
    },
    start: (services) => createStorage(cluster, services),
    remount: (services, suspects) => restartUnmountedClients(cluster, services, suspects),
    brickStates: () => brickStates(cluster),
    warnings: () => [...redundancyWarnings(cluster.agents.length), ...(hasOutdatedMount(cluster) ? [outdated] : [])],
  };
}

function shareCacheAdvice({ name, shareCache }: LocalCluster): readonly string[] {
  if (shareCache === true) return [];
  return [
    `share-cache stays off. For faster git and Jupyter, run ${hint('down', name)} and ${hint('up --share-cache buffered', name)} later.`,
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
