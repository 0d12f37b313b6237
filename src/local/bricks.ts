/** The bricks (replicas) of the shared storage: where they are and whether they are online. */
import { globSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { agentFolders } from './agent-mounts.ts';
import type { RigAgent, RigDescription } from './description.ts';

export const volume = 'share';
/** More than three replicas slow writes down for little gain in safety. */
export const maxReplica = 3;

export const bricksOf = (rig: Pick<RigDescription, 'agents'>): readonly RigAgent[] => rig.agents.slice(0, maxReplica);
export const brickOf = (rig: RigDescription, agent: RigAgent): string => join(agentFolders(rig, agent).brick, 'data');

export interface BrickState {
  /** `brick-` and the agent's name. */
  readonly role: string;
  readonly state: 'online' | 'offline';
  /** Set if the brick is online. */
  readonly pid?: number;
}

/** Probes the brick processes directly, because `gluster volume status` blocks while a peer is unreachable. */
export function brickStates(rig: RigDescription): Promise<readonly BrickState[]> {
  return Promise.all(
    bricksOf(rig).map(async (agent): Promise<BrickState> => {
      const role = `brick-${agent.name}`;
      const running = brickProcess(rig, agent);
      const isOnline = running !== undefined && (await accepts(agent.address, running.port));
      return isOnline ? { role, state: 'online', pid: running.pid } : { role, state: 'offline' };
    }),
  );
}

function brickProcess(rig: RigDescription, agent: RigAgent): { readonly pid: number; readonly port: number } | undefined {
  for (const pidFile of globSync(join(agentFolders(rig, agent).glusterRun, 'gluster/vols', volume, '*.pid'))) {
    try {
      const pid = Number(readFileSync(pidFile, 'utf8'));
      const args = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
      // The kernel still accepts connections for a stopped process.
      const isStopped = /^State:\tT/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
      if (args.includes(brickOf(rig, agent)) && !isStopped) return { pid, port: Number(args[args.indexOf('--brick-port') + 1]) };
    } catch {
      // The process has exited.
    }
  }
  return undefined;
}

/** Counts the online bricks in the output of `gluster volume status --xml`, which also lists self-heal daemons as nodes. */
export function countOnlineBricks(statusXml: string): number {
  return statusXml.split('<node>').filter((node) => node.includes('<path>/') && node.includes('<status>1</status>')).length;
}

/** Whether a program listens there. */
export function accepts(address: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port, timeout: 1_000 });
    const end = (answer: boolean) => (): void => {
      socket.destroy();
      resolve(answer);
    };
    socket.once('connect', end(true));
    // After this process was busy, timers fire before pending I/O events, so let a completed connection be reported first.
    socket.once('timeout', () => setImmediate(end(false)));
    socket.once('error', end(false));
  });
}
