/** The bricks (replicas) of the shared storage: where they are and whether they are online. */
import { join } from 'node:path';
import { accepts, brickProcess } from '../../provision/bricks.ts';
import { agentFolders } from './agent-mounts.ts';
import type { RigAgent, RigDescription } from './description.ts';
import type { PartState } from '../../domain/part-state.ts';

/** More than three replicas slow writes down for little gain in safety. */
export const maxReplica = 3;

export const bricksOf = (rig: Pick<RigDescription, 'agents'>): readonly RigAgent[] => rig.agents.slice(0, maxReplica);
export const brickOf = (rig: RigDescription, agent: RigAgent): string => join(agentFolders(rig, agent).brick, 'data');

export function brickStates(rig: RigDescription): Promise<readonly PartState[]> {
  return Promise.all(
    bricksOf(rig).map(async (agent): Promise<PartState> => {
      const role = `brick-${agent.name}`;
      const running = brickProcess(agentFolders(rig, agent).glusterRun, brickOf(rig, agent));
      const isOnline = running !== undefined && (await accepts(agent.address, running.port));
      return isOnline ? { role, state: 'online', pid: running.pid } : { role, state: 'offline' };
    }),
  );
}
