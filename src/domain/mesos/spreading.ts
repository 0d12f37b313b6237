/** Rebalances containers across agents, because losing an agent loses all of its containers. */
import type { ContainerReport, ContainerReports } from '../containers/container-reports.ts';
import { quorum } from '../etcd/membership.ts';
import type { PlacementOffer } from './placement.ts';

/** The number of running or launching containers, by agent id. */
export type Load = Readonly<Record<string, number>>;

export interface Move {
  readonly container: ContainerReport;
  /** The hostname of the target agent. */
  readonly to: string;
  /** Whether the loss of the container's agent would cost the quorum, and there are enough agents to change that. */
  readonly restoresTolerance: boolean;
}

export function loadOf(reports: ContainerReports): Load {
  const load: Record<string, number> = {};
  for (const { agentId, phase } of Object.values(reports)) {
    if (agentId !== null && phase !== 'wanted' && phase !== 'lost') load[agentId] = (load[agentId] ?? 0) + 1;
  }
  return load;
}

/** Whether containers share an agent. */
export function hasSharedAgent(reports: ContainerReports): boolean {
  return Object.values(loadOf(reports)).some((count) => count > 1);
}

/** The number of members that etcd can lose. */
export const toleratedLosses = (size: number): number => size - quorum(size);

/** The containers among which `nextMove` chooses. */
export function movableContainers(reports: ContainerReports, leader: string | null): readonly ContainerReport[] {
  const load = loadOf(reports);
  return Object.values(reports).filter(({ taskId, agentId }) => taskId !== leader && (load[agentId ?? ''] ?? 0) > 1);
}

/**
 * Chooses the next container to move from the most loaded agent to the least loaded one; `null` if their loads differ by less than two.
 * Each move reduces the sum of the squared loads, so rebalancing terminates.
 *
 * @param offers offers from schedulable agents, each large enough for a container
 * @param leader task id of the etcd leader, which is never moved because that would interrupt Jupyter
 * @param costs each container's `removalCost`, by task id. The cheapest one moves; one that has not answered may have work
 */
export function nextMove(
  reports: ContainerReports,
  offers: readonly PlacementOffer[],
  leader: string | null,
  costs: Readonly<Record<string, number>> = {},
): Move | null {
  const load = loadOf(reports);
  const countOn = (agentId: string | null): number => load[agentId ?? ''] ?? 0;
  const emptiest = offers.toSorted((a, b) => countOn(a.agentId) - countOn(b.agentId))[0];
  const costOf = ({ taskId }: ContainerReport): number => costs[taskId] ?? Number.MAX_SAFE_INTEGER;
  const container = movableContainers(reports, leader).toSorted(
    (a, b) => countOn(b.agentId) - countOn(a.agentId) || costOf(a) - costOf(b),
  )[0];
  if (emptiest === undefined || container === undefined || countOn(container.agentId) - countOn(emptiest.agentId) < 2) return null;
  const size = Object.keys(reports).length;
  const agents = new Set([...Object.keys(load), ...offers.map(({ agentId }) => agentId)]).size;
  const restoresTolerance = countOn(container.agentId) > toleratedLosses(size) && agents * toleratedLosses(size) >= size;
  return { container, to: emptiest.hostname, restoresTolerance };
}
