/** The GlusterFS clients of a local cluster: one per agent, or with `share-cache` one on the host for all agents. */
import { bufferOptions, cachedMountOptions, cacheSeconds, mountOptions, staleLimitMs } from '../../../../provision/storage.ts';
import { agentFolders } from '../../agents/agent-mounts.ts';
import { bricksOf } from './bricks.ts';
import type { LocalAgent, LocalCluster } from '../../description.ts';

/** Leaves a tenth of the limit for the time that an answer takes to reach the cache. */
const briefCacheSeconds = (0.9 * staleLimitMs) / 1_000;

export interface ShareClient {
  readonly service: string;
  /** The agent in whose network namespace it runs; `null` for the host's. */
  readonly home: LocalAgent | null;
  /** The agents whose `share` is a bind mount of `mountPoint`. */
  readonly agents: readonly LocalAgent[];
  readonly mountPoint: string;
  /** The volfile servers, in the order in which it tries them. */
  readonly servers: readonly LocalAgent[];
  readonly options: readonly string[];
}

export function shareClients(cluster: LocalCluster): readonly ShareClient[] {
  const { agents } = cluster;
  const bricks = bricksOf(cluster);
  const clients = agents.map((agent): ShareClient => ({
    service: `share-${agent.name}`,
    home: agent,
    agents: [agent],
    mountPoint: agentFolders(cluster, agent).rawShare,
    servers: [...bricks.filter((brick) => brick === agent), ...bricks.filter((brick) => brick !== agent)],
    options: mountOptions,
  }));
  if (cluster.shareCache !== true) return clients;
  const options = [
    ...cachedMountOptions(bricks.length, cluster.hasWriteBehind === true ? briefCacheSeconds : cacheSeconds),
    ...(cluster.isBuffered === true ? bufferOptions : []),
  ];
  // It runs on the host, so that the loss of no agent takes the share from the others.
  return clients.slice(0, 1).map((first) => ({ ...first, service: 'share-host', home: null, agents, options }));
}

/**
 * Resolves a service name. With the cache, `share-AGENT` stands for the client that serves that agent. Any other name stands for itself.
 */
export const resolveShareService = (cluster: LocalCluster, name: string): string =>
  shareClients(cluster).find(({ agents }) => agents.some((agent) => name === `share-${agent.name}`))?.service ?? name;

/** The addresses from which the clients connect. Any other client would change files behind a cache. */
export const clientAddresses = (cluster: LocalCluster): readonly string[] =>
  shareClients(cluster).map(({ home }) => home?.address ?? cluster.hostAddress);
