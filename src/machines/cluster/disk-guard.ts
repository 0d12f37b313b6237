/** Applies the disk guard's decisions to the cluster's statechart, for the daemon and the simulator. */
import {
  decideOnDisks,
  decideOnLeader,
  evictionReason,
  isNews,
  type DiskDecision,
  type DiskUsage,
  type Leadership,
  type Management,
} from '../../domain/containers/disk-guard.ts';
import type { RegentEvent } from '../../domain/events/catalog.ts';
import type { ClusterTag } from '../../domain/monitoring/tags.ts';
import type { ClusterContext, ClusterEvent } from './context.ts';
import { canSpareMember } from './maintenance.actions.ts';
import { switchoverObstacle } from './switchover.ts';

export const diskCheckEveryMs = 10_000;

interface ClusterSnapshot {
  readonly context: ClusterContext;
  hasTag(tag: ClusterTag): boolean;
  can(event: ClusterEvent): boolean;
}

interface Cluster {
  getSnapshot(): ClusterSnapshot;
  send(event: ClusterEvent): void;
}

export function managementOf(snapshot: ClusterSnapshot): Management {
  if (snapshot.hasTag('paused')) return 'paused';
  if (!snapshot.hasTag('managing')) return 'unmanaged';
  return canSpareMember(snapshot.context) ? 'redundant' : 'degraded';
}

const urgentMove = (taskId: string | null, why: string): ClusterEvent => ({ type: 'leader.switchover', taskId, why, isUrgent: true });

function obstacleToMove(snapshot: ClusterSnapshot): string | null {
  if (snapshot.hasTag('paused')) return 'the cluster is paused';
  const isAccepted = snapshot.can(urgentMove(null, ''));
  return switchoverObstacle(snapshot.context, null) ?? (isAccepted ? null : 'a planned change is in progress');
}

/** Returns the leader and its possible successors; `null` while the leadership is changing anyway. */
function leadershipOf(snapshot: ClusterSnapshot): Leadership | null {
  const { context } = snapshot;
  if (context.leader === null || snapshot.hasTag('transferringLeadership')) return null;
  const candidates = context.healthy.filter((taskId) => switchoverObstacle(context, taskId) === null);
  return { leader: context.leader.taskId, candidates, obstacle: obstacleToMove(snapshot) };
}

/** Returns a function to call with each measurement, whose ids are task ids. */
export function createDiskGuard(
  cluster: Cluster,
  minFreeBytes: number,
  report: (event: RegentEvent) => void,
): (usages: readonly DiskUsage[]) => void {
  const none: DiskDecision = { kind: 'none' };
  let previous: { readonly eviction: DiskDecision; readonly move: DiskDecision } = { eviction: none, move: none };
  return (measured) => {
    const snapshot = cluster.getSnapshot();
    const { size, reports } = snapshot.context;
    const management = managementOf(snapshot);
    // Only an active daemon can evict.
    if (management === 'unmanaged') return;
    // A container may have been replaced during the measurement.
    const usages = measured.filter(({ id }) => Object.values(reports).some(({ taskId }) => taskId === id));
    const eviction = decideOnDisks(usages, minFreeBytes, { management, size });
    const leadership = leadershipOf(snapshot);
    const move = eviction.kind === 'evict' || leadership === null ? none : decideOnLeader(usages, minFreeBytes, leadership);
    if (isNews(eviction, previous.eviction)) report(eviction.event);
    if (isNews(move, previous.move)) report(move.event);
    if (eviction.kind === 'evict') cluster.send({ type: 'member.replace', taskId: eviction.id, why: evictionReason });
    if (move.kind === 'moveLeader') cluster.send(urgentMove(move.to, move.reason));
    previous = { eviction, move };
  };
}
