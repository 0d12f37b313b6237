/**
 * What one daemon asks for one after the other also happens one after the other. A state that is left does not take its call back: the
 * record of a container under way and its deletion, asked for a moment later, could otherwise pass each other, and the record would stay.
 */
import { Queues } from '../domain/queues.ts';
import type { ClusterStore } from '../ports/cluster-store.ts';
import type { EtcdCluster } from '../ports/etcd-cluster.ts';

/** The same store; a write waits until the one before it under the same name has ended, whatever came of that. */
export function inTurn(store: ClusterStore): ClusterStore {
  const queues = new Queues();
  return {
    ...store,
    saveFrameworkId: (frameworkId) => queues.add('framework id', () => store.saveFrameworkId(frameworkId)),
    saveIntent: (intent) => queues.add(`intent ${intent.taskId}`, () => store.saveIntent(intent)),
    deleteIntent: (taskId) => queues.add(`intent ${taskId}`, () => store.deleteIntent(taskId)),
    saveNames: (names) => queues.add('names', () => store.saveNames(names)),
    saveRollout: (rollout) => queues.add('rollout', () => store.saveRollout(rollout)),
    // A pause or a resize stops the rollout's actor, and its successor must see the last write.
    load: () => queues.add('rollout', () => Promise.resolve()).then(() => store.load()),
    // What was still under way would otherwise stand there again afterwards.
    erase: async () => {
      await queues.ended();
      await store.erase();
    },
  };
}

/**
 * The same cluster for the daemon's one membership actor; its member list waits until no change of the members is under way. Each change is
 * decided from such a list, so the next change is decided from what the last one did, also where a new actor has replaced the one that
 * asked for it.
 */
export function listedAfterChanges(etcd: EtcdCluster): EtcdCluster {
  const underWay = new Set<Promise<void>>();
  const change =
    <A extends readonly unknown[]>(act: (...asked: A) => Promise<void>) =>
    async (...asked: A): Promise<void> => {
      const changed = act(...asked);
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
