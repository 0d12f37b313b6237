/**
 * Keeps a daemon's calls in the order in which it made them. Leaving a state does not cancel a call in flight, so the deletion of a
 * container's record could otherwise overtake its write and leave a stale record.
 */
import { Queues } from '../domain/queues.ts';
import type { ClusterStore } from '../ports/cluster-store.ts';
import type { EtcdCluster } from '../ports/etcd-cluster.ts';

/** Wraps the store so that each write waits until the previous write to the same record has succeeded or failed. */
export function withOrderedWrites(store: ClusterStore): ClusterStore {
  const queues = new Queues();
  let routeWrites = 0;
  return {
    ...store,
    saveFrameworkId: (frameworkId) => queues.add('framework id', () => store.saveFrameworkId(frameworkId)),
    saveIntent: (intent) => queues.add(`intent ${intent.taskId}`, () => store.saveIntent(intent)),
    deleteIntent: (taskId) => queues.add(`intent ${taskId}`, () => store.deleteIntent(taskId)),
    saveNames: (names) => queues.add('names', () => store.saveNames(names)),
    saveCommands: (commands) => queues.add('commands', () => store.saveCommands(commands)),
    saveRollout: (rollout) => queues.add('rollout', () => store.saveRollout(rollout)),
    saveMarker: (marker) => queues.add('marker', () => store.saveMarker(marker)),
    saveSurvivor: (survivor) => queues.add('survivor', () => store.saveSurvivor(survivor)),
    readSurvivor: () => queues.add('survivor', () => store.readSurvivor()),
    // The store compares the route before it writes, so these need no order. They are queued for `load`.
    replaceRoute: (expected, next) => queues.add(`route ${++routeWrites}`, () => store.replaceRoute(expected, next)),
    // A pause or a resize stops the actors, and their successors must see their last writes.
    load: () => queues.ended().then(() => store.load()),
    // Wait for the writes in flight, which would otherwise recreate their records after the erase.
    erase: async () => {
      await queues.ended();
      await store.erase();
    },
  };
}

/**
 * Wraps etcd so that listing the members waits for all membership changes in flight. Each change is decided from such a list, so it takes
 * the previous change into account, even if an earlier membership actor requested that one.
 */
export function listedAfterChanges(etcd: EtcdCluster): EtcdCluster {
  const underWay = new Set<Promise<void>>();
  const change =
    <A extends readonly unknown[]>(act: (...args: A) => Promise<void>) =>
    async (...args: A): Promise<void> => {
      const changed = act(...args);
      underWay.add(changed);
      try {
        await changed;
      } finally {
        underWay.delete(changed);
      }
    };
  return {
    ...etcd,
    members: async (endpoints) => {
      await Promise.allSettled(underWay);
      return etcd.members(endpoints);
    },
    addLearner: change((endpoints, peerUrl) => etcd.addLearner(endpoints, peerUrl)),
    promote: change((endpoints, memberId) => etcd.promote(endpoints, memberId)),
    remove: change((endpoints, memberId) => etcd.remove(endpoints, memberId)),
  };
}
