import type { ClusterActor } from '../cluster-logic.ts';
import type { IncidentRecorder } from './recorder.ts';

/**
 * Reads which containers the previous daemon called NAME-0, as soon as this one holds the lease. The stored table of hostnames does not
 * show that after a swap. The statechart does not wait for the result.
 */
export function recallLeaders(actor: ClusterActor, recorder: IncidentRecorder, onRecalled: (taskIds: readonly string[]) => void): void {
  const subscription = actor.subscribe({
    next: (snapshot) => {
      if (!snapshot.hasTag('loading')) return;
      subscription.unsubscribe();
      // Without the index, the table's hostnames are used. The recorder reports an unusable store when it writes.
      void recorder.read((archive) => archive.shownAsLeader()).then(onRecalled, () => undefined);
    },
    error: () => undefined,
  });
}
