/** Applies the disk guard's decisions to the cluster's statechart, for the daemon and the simulator. */
import { decideOnDisks, isNews, type DiskDecision, type DiskUsage, type GuardedCluster, type Management } from '../../domain/disk-guard.ts';
import type { RegentEvent } from '../../domain/events/catalog.ts';
import type { ClusterContext, ClusterEvent, ClusterTag } from './context.ts';
import { canSpareMember } from './maintenance.actions.ts';
import { switchoverObstacle } from './switchover.ts';

export const diskCheckEveryMs = 10_000;

interface ClusterSnapshot {
  readonly context: ClusterContext;
  hasTag(tag: ClusterTag): boolean;
}

interface Cluster {
  getSnapshot(): ClusterSnapshot;
  send(event: ClusterEvent): void;
}

export function managementOf(snapshot: ClusterSnapshot): Management {
  if (snapshot.hasTag('paused')) return 'paused';
  if (!snapshot.hasTag('serving')) return 'unmanaged';
  return canSpareMember(snapshot.context) ? 'redundant' : 'degraded';
}

function leadershipOf(context: ClusterContext): GuardedCluster['leadership'] {
  const candidates = context.healthy.filter((taskId) => switchoverObstacle(context, taskId) === null);
  return context.leader === null ? undefined : { leader: context.leader.taskId, candidates };
}

/** Returns a function to call with each measurement, whose ids are task ids. */
export function createDiskGuard(
  cluster: Cluster,
  minFreeBytes: number,
  report: (event: RegentEvent) => void,
): (usages: readonly DiskUsage[]) => void {
  let previous: DiskDecision = { kind: 'none' };
  return (measured) => {
    const snapshot = cluster.getSnapshot();
    const { size, reports } = snapshot.context;
    const management = managementOf(snapshot);
    // Only an active daemon can evict.
    if (management === 'unmanaged') return;
    // A container may have been replaced during the measurement.
    const usages = measured.filter(({ id }) => Object.values(reports).some(({ taskId }) => taskId === id));
    const decision = decideOnDisks(usages, minFreeBytes, { management, size, leadership: leadershipOf(snapshot.context) });
    if (isNews(decision, previous)) report(decision.event);
    if (decision.kind === 'evict') cluster.send({ type: 'service.condemn', taskId: decision.id, why: "it filled its agent's disk" });
    if (decision.kind === 'moveLeader') cluster.send({ type: 'leader.switchover', taskId: decision.to, why: decision.reason });
    previous = decision;
  };
}
