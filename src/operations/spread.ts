/** Asks the daemon to rebalance containers that share an agent, and waits until it has finished. */
import type { ApiClient } from '../api/client.ts';
import { isOperational, type ClusterStatus } from '../domain/monitoring/status.ts';
import { describeKernelWait, type KernelWaitRequest, type Until } from './kernel-wait.ts';

/** Name of each container's agent, by task id. */
type Places = ReadonlyMap<string, string>;

/**
 * Resolves once the cluster is healthy and no agent with capacity has two containers fewer than another, or a round moves nothing.
 *
 * @param report receives a message for each container that was moved
 */
export async function spread(
  api: ApiClient,
  report: (sentence: string) => void,
  until: Until = untilReportingWaits(api, report),
  wait: KernelWaitRequest = {},
): Promise<Places> {
  const isMoving = ({ kernelWait }: ClusterStatus): boolean => kernelWait?.cause === 'rebalance';
  let places = placesOf(await until((status) => isStable(status) || isMoving(status)));
  for (;;) {
    const status = await api.status();
    if (!isMoving(status) && !status.tags.includes('unbalanced')) return places;
    // A timeout also applies to an automatic move that is already waiting.
    if (!isMoving(status) || wait.kernelWaitMs !== undefined) await api.order({ type: 'containers.spread', ...wait });
    const now = placesOf(await until(isStable));
    const moved = [...now].filter(([taskId]) => !places.has(taskId));
    for (const [taskId, agent] of moved) report(`${taskId} is on ${agent} now`);
    places = now;
    if (moved.length === 0) return places;
  }
}

function untilReportingWaits(api: ApiClient, report: (sentence: string) => void): Until {
  const shown = new Set<string>();
  return (isDone) =>
    api.until((status) => {
      const waiting = describeKernelWait(status);
      if (waiting !== null && !shown.has(waiting)) report(waiting);
      shown.add(waiting ?? '');
      return isDone(status);
    });
}

/** Whether the cluster is healthy and no container is about to move. */
const isStable = (status: ClusterStatus): boolean => isOperational(status) && !status.tags.includes('movingContainer');

const placesOf = ({ containers }: ClusterStatus): Places => new Map(containers.map(({ taskId, agent }) => [taskId, agent ?? 'no agent']));
