/** The facts of a cluster that has several daemons, of which one is active. */
import type { ClusterTag } from '../domain/monitoring/tags.ts';
import { createClusterFacts, stateOf, type ClusterFactsOptions, type ClusterSnapshot } from './cluster-facts.ts';
import type { ClusterFacts } from './facts.ts';

/** A daemon's cluster statechart. */
export interface WatchedDaemon {
  getSnapshot(): ClusterSnapshot;
}

export interface DaemonsFacts {
  /** Call this in the order in which the daemons start. A daemon is dropped once its actor stops. */
  add(id: string, daemon: () => WatchedDaemon): void;
  /** Returns the facts of the active daemon, or the last known facts if no daemon is active. */
  now(events: readonly unknown[]): ClusterFacts | null;
}

export function createDaemonsFacts(options: Omit<ClusterFactsOptions, 'daemon'>): DaemonsFacts {
  const daemons = new Map<string, () => WatchedDaemon>();
  const factsOf = createClusterFacts({ ...options, daemon: { id: '', pid: null } });
  let last: ClusterFacts | null = null;
  return {
    add: (id, daemon) => void daemons.set(id, daemon),
    now(events) {
      for (const [id, daemon] of daemons) if (daemon().getSnapshot().status !== 'active') daemons.delete(id);
      const running = [...daemons];
      // The newest one wins, because a daemon that was frozen may not know yet that it was replaced.
      const leading = running.findLast(([, daemon]) => typeof daemon().getSnapshot().value === 'object');
      const [, source] = leading ?? (last === null ? running[0] : undefined) ?? [];
      const facts = source === undefined ? last : factsOf(source().getSnapshot(), events);
      last =
        facts === null
          ? null
          : {
              ...facts,
              // Gateway probes stay current even while no daemon is active.
              ...(options.gateways !== undefined && { gateways: options.gateways() }),
              ...(leading === undefined && stateOf<ClusterTag>(running.at(-1)?.[1]().getSnapshot())),
              whole: facts.whole && leading !== undefined,
              daemons: running.map(([id]) => ({ id, pid: null, leads: id === leading?.[0] })),
            };
      return last;
    },
  };
}
