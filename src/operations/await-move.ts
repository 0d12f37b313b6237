import type { ApiClient } from '../api/client.ts';
import { getHistory } from '../api/routes/failovers.ts';
import type { Failover } from '../domain/monitoring/failovers.ts';
import type { ClusterStatus } from '../domain/monitoring/status.ts';
import type { Countdown } from './deadline.ts';

export interface Moved {
  readonly status: ClusterStatus;
  /** `null` if a daemon died before it had stored the entry. */
  readonly failover: Failover | null;
}

/** Waits until the route of `epoch` has been replaced, Jupyter serves on the leader, and `isDone` accepts the status. */
export async function awaitMove(
  api: ApiClient,
  epoch: number,
  isDone: (status: ClusterStatus) => boolean,
  countdown: Countdown,
): Promise<Moved> {
  const hasMoved = ({ exposure, leader }: ClusterStatus): boolean =>
    exposure.epoch > epoch && leader !== null && exposure.container === leader;
  const status = await api.until((each) => hasMoved(each) && isDone(each), countdown);
  const { failovers } = await api.call(getHistory, undefined);
  // Epochs restart if the route's key is lost, so older entries may have higher ones.
  const since = failovers.slice(failovers.findLastIndex((entry) => entry.epoch <= epoch || entry.epoch > status.exposure.epoch) + 1);
  return { status, failover: since[0] ?? null };
}
