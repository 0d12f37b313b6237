/**
 * Agents on which launches fail. Such an agent has the fewest containers, so placement alone would choose it again and again,
 * whatever is broken there: its network, its runtime, its disk.
 */
import type { ContainerReport } from './container-reports.ts';
import { createEvent, type RegentEvent } from './events/catalog.ts';

export interface LaunchTrouble {
  readonly hostname: string;
  /** Launches in a row whose containers never became members of etcd. */
  readonly failures: number;
  /** The same, weighed; from `distrustedFrom` on the agent is passed over. */
  readonly weight: number;
  /** Why the last one failed; may be empty. */
  readonly why: string;
}

/** By agent id. */
export type LaunchTroubles = Readonly<Record<string, LaunchTrouble>>;

/** A single lost container may have been killed by an operator, so it takes two; one that was condemned had all the time it needs. */
const weights = { lost: 1, condemned: 2 } as const;
const distrustedFrom = 2;

/** What a container's next report says about its agent. */
export function noteOutcome(troubles: LaunchTroubles, before: ContainerReport | undefined, now: ContainerReport): LaunchTroubles {
  const { agentId } = now;
  if (agentId === null || before?.taskId !== now.taskId || !isYoung(before)) return troubles;
  if (now.phase === 'member') return without(troubles, agentId);
  if (now.phase !== 'lost' && now.phase !== 'condemned') return troubles;
  // Mesos had taken the offer back before the launch came: that says nothing about the agent.
  if (now.why.includes('REASON_INVALID_OFFERS')) return troubles;
  const { failures = 0, weight = 0 } = troubles[agentId] ?? {};
  const trouble = { hostname: now.hostname ?? agentId, failures: failures + 1, weight: weight + weights[now.phase], why: now.why };
  return { ...troubles, [agentId]: trouble };
}

/** How much the agent is distrusted: 0 where nothing failed lately. */
export function distrustOf(troubles: LaunchTroubles, agentId: string): number {
  const weight = troubles[agentId]?.weight ?? 0;
  return weight < distrustedFrom ? 0 : weight;
}

/** Agents that are passed over while there are others. */
export function distrustedAgents(troubles: LaunchTroubles): readonly string[] {
  return Object.keys(troubles).filter((agentId) => distrustOf(troubles, agentId) > 0);
}

/** Reports which agent is avoided, and why. */
export function troubleEvent({ hostname, failures, why }: LaunchTrouble): RegentEvent {
  return createEvent('agent.avoided', { agent: hostname, failures, reason: why });
}

/** Whether the container was never a member of etcd. */
function isYoung({ phase, etcdStarted }: ContainerReport): boolean {
  return phase === 'joining' || (!etcdStarted && (phase === 'launching' || phase === 'provisioning'));
}

function without(troubles: LaunchTroubles, agentId: string): LaunchTroubles {
  if (troubles[agentId] === undefined) return troubles;
  return Object.fromEntries(Object.entries(troubles).filter(([id]) => id !== agentId));
}
