import type { LoadCounters, Slowdown } from '../domain/monitoring/host-load.ts';

/** The load on the daemon's host. */
export interface HostLoad {
  readonly readLoad: () => LoadCounters;
  /** The statecharts set it, and the other ports stretch their own timeouts by it. */
  readonly slowdown: Slowdown;
}
