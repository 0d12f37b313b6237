/** The bricks (replicas) of the shared storage: where they are and whether they are online. */
import { join } from 'node:path';
import { brickProcess } from '../../../../storage/bricks.ts';
import { accepts } from '../../../../util/accepts.ts';
import { agentFolders } from '../../agents/agent-mounts.ts';
import type { LocalAgent, LocalCluster } from '../../description.ts';
import type { PartState } from '../../../../domain/monitoring/part-state.ts';

/** More than three replicas slow writes down for little gain in safety. */
export const maxReplica = 3;

export const bricksOf = (cluster: Pick<LocalCluster, 'agents'>): readonly LocalAgent[] => cluster.agents.slice(0, maxReplica);
export const brickOf = (cluster: LocalCluster, agent: LocalAgent): string => join(agentFolders(cluster, agent).brick, 'data');

export function brickStates(cluster: LocalCluster): Promise<readonly PartState[]> {
  return Promise.all(
    bricksOf(cluster).map(async (agent): Promise<PartState> => {
      const role = `brick-${agent.name}`;
      const running = brickProcess(agentFolders(cluster, agent).glusterRun, brickOf(cluster, agent));
      const isOnline = running !== undefined && (await accepts(agent.address, running.port));
      return isOnline ? { role, state: 'online', pid: running.pid } : { role, state: 'offline' };
    }),
  );
}
