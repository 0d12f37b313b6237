/** Rebalances containers across agents, because losing an agent loses all of its containers. */
import type { ContainerReport, ContainerReports } from '../containers/container-reports.ts';
import type { PlacementOffer } from './placement.ts';

/** The number of running or launching containers, by agent id. */
export type Load = Readonly<Record<string, number>>;

export interface Move {
  readonly container: ContainerReport;
  /** The hostname of the target agent. */
  readonly to: string;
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

/**
 * Chooses the next container to move from the most loaded agent to the least loaded one; `null` if their loads differ by less than two.
 * Each move reduces the sum of the squared loads, so rebalancing terminates.
 *
 * @param offers offers from schedulable agents, each large enough for a container
 * @param leader task id of the etcd leader, which is never moved because that would interrupt Jupyter
 */
export function nextMove(reports: ContainerReports, offers: readonly PlacementOffer[], leader: string | null): Move | null {
  const load = loadOf(reports);
  const countOn = (agentId: string | null): number => load[agentId ?? ''] ?? 0;
  const emptiest = offers.toSorted((a, b) => countOn(a.agentId) - countOn(b.agentId))[0];
  const container = Object.values(reports)
    .filter(({ taskId }) => taskId !== leader)
    .toSorted((a, b) => countOn(b.agentId) - countOn(a.agentId))[0];
  if (emptiest === undefined || container === undefined) return null;
  return countOn(container.agentId) - countOn(emptiest.agentId) >= 2 ? { container, to: emptiest.hostname } : null;
}
