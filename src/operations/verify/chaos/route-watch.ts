/** Measures how long the old route stays open after etcd elects a new leader, by polling the route key. */
import { setTimeout as delay } from 'node:timers/promises';
import type { ChaosCluster } from './cluster.ts';
import type { LeadersWatch } from './leaders-watch.ts';

export interface RouteWatch {
  /**
   * Time from the election until the route closed, accurate to about two poll intervals; 0 if it closed first. `null` if either event was
   * not observed, or the route did not point to the former leader.
   */
  closedAfterElectionMs(): number | null;
  stop(): void;
}

const pollIntervalMs = 15;

/**
 * Call this before injecting the fault. Resolves once the current route has been read.
 *
 * @param former task id of the current leader
 * @param elected supplies the time of the election
 */
export async function watchRoute(
  cluster: Pick<ChaosCluster, 'readRoute'>,
  former: string,
  elected: Pick<LeadersWatch, 'leaders'>,
): Promise<RouteWatch> {
  const before = await cluster.readRoute();
  let stopped = before.container !== former;
  let closedMs: number | null = null;
  void (async () => {
    while (!stopped && closedMs === null) {
      // Epochs only increase, so a higher one means that the old route has been closed.
      const epoch = await cluster.readRoute().then(
        (route) => route.epoch,
        () => before.epoch,
      );
      if (epoch > before.epoch) closedMs = performance.now();
      else await delay(pollIntervalMs);
    }
  })();
  return {
    closedAfterElectionMs() {
      const electedMs = elected.leaders().find(({ taskId }) => taskId !== former)?.atMs;
      return electedMs === undefined || closedMs === null ? null : Math.max(0, Math.round(closedMs - electedMs));
    },
    stop() {
      stopped = true;
    },
  };
}
