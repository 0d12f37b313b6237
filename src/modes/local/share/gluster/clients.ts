/** The GlusterFS clients of a local cluster: one per agent, as on servers. */
import { mountOptions, nameCachingMountOptions } from '../../../../storage/gluster.ts';
import { agentFolders } from '../../agents/agent-mounts.ts';
import { bricksOf } from './bricks.ts';
import type { LocalAgent, LocalCluster } from '../../description.ts';

interface ShareClient {
  readonly service: string;
  readonly agent: LocalAgent;
  readonly mountPoint: string;
  /** The bind mount of `mountPoint` that the agent's containers see. */
  readonly share: string;
  /** The volfile servers, in the order in which it tries them. */
  readonly servers: readonly LocalAgent[];
  readonly options: readonly string[];
}

export function shareClients(cluster: LocalCluster): readonly ShareClient[] {
  const bricks = bricksOf(cluster);
  return cluster.agents.map((agent) => ({
    service: `share-${agent.name}`,
    agent,
    mountPoint: agentFolders(cluster, agent).rawShare,
    share: agentFolders(cluster, agent).share,
    servers: [...bricks.filter((brick) => brick === agent), ...bricks.filter((brick) => brick !== agent)],
    options: cluster.hasNameCache === true ? nameCachingMountOptions : mountOptions,
  }));
}
