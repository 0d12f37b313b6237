/**
 * The disk guard's decision, for every mode and the simulator. Container engines cannot enforce a quota on every file system. Each
 * container's kernel supervisor therefore stops a program that fills the disk. As the last resort, this guard evicts the container. If it
 * cannot, it moves Jupyter off that disk.
 *
 * The containers' caches are emptied first. During a pause, and while an etcd voter is missing, the guard only warns.
 */
import { createEvent, type RegentEvent } from '../events/catalog.ts';
import { quorum } from '../etcd/membership.ts';

const mib = 1024 ** 2;

/** image/python/src/regent_jupyter/packages/disk.py has the same default. */
export const defaultMinFreeMib = 1024;
export const evictionReason = "it filled its agent's disk";
/** A container that wrote less than this is not considered the cause of a full disk. */
const minWrittenBytes = 256 * mib;
/** Without a daemon, the host matters more than etcd's quorum below this much free space. */
const criticalFreeBytes = 256 * mib;
/** Containers on one disk are measured at different moments. Without this margin, Jupyter could move between them. */
const minGainBytes = 256 * mib;

export interface DiskUsage {
  readonly id: string;
  /** Free space on the disk that holds the container. */
  readonly freeBytes: number;
  /** What the container has written outside the share, apart from the user's packages; 0 while its supervisor guards the disk. */
  readonly writtenBytes: number;
}

/** `redundant`: every container is a healthy voter. `degraded`: one is not. `unmanaged`: no daemon is active. */
export const managementStates = ['redundant', 'degraded', 'paused', 'unmanaged'] as const;
export type Management = (typeof managementStates)[number];

export interface GuardedCluster {
  readonly management: Management;
  readonly size: number;
}

export interface Leadership {
  readonly leader: string;
  readonly candidates: readonly string[];
  /** Why the leadership cannot move now; `null` if it can. */
  readonly obstacle: string | null;
}

export type DiskDecision =
  | { readonly kind: 'none' }
  | { readonly kind: 'evict'; readonly id: string; readonly event: RegentEvent }
  | { readonly kind: 'moveLeader'; readonly to: string; readonly reason: string }
  /** `reason` stays the same while the obstacle does, so that it is reported once. */
  | { readonly kind: 'defer'; readonly reason: string; readonly event: RegentEvent };

/** The container that wrote most to a disk that is nearly full; `null` if there is none. */
export function largestWriter(usages: readonly DiskUsage[], minFreeBytes: number): DiskUsage | null {
  const candidates = usages.filter(({ freeBytes, writtenBytes }) => freeBytes < minFreeBytes && writtenBytes >= minWrittenBytes);
  return candidates.toSorted((a, b) => b.writtenBytes - a.writtenBytes)[0] ?? null;
}

/** The containers that must not receive Jupyter. There are none if every disk is full, because no place is better then. */
export function unfitForJupyter(usages: readonly DiskUsage[], minFreeBytes: number): readonly string[] {
  const hasSpace = usages.some(({ freeBytes }) => freeBytes >= minFreeBytes);
  return usages.filter(({ freeBytes }) => hasSpace && freeBytes < minFreeBytes).map(({ id }) => id);
}

/** Whether to move Jupyter, if no container is evicted. */
export function decideOnLeader(usages: readonly DiskUsage[], minFreeBytes: number, leadership: Leadership): DiskDecision {
  const leader = usages.find(({ id, freeBytes }) => id === leadership.leader && freeBytes < minFreeBytes);
  if (leader === undefined) return { kind: 'none' };
  const neededBytes = Math.max(minFreeBytes, leader.freeBytes + minGainBytes);
  const [best] = usages
    .filter(({ id, freeBytes }) => leadership.candidates.includes(id) && freeBytes >= neededBytes)
    .toSorted((a, b) => b.freeBytes - a.freeBytes);
  const freeMib = Math.floor(leader.freeBytes / mib);
  if (best !== undefined && leadership.obstacle === null)
    return { kind: 'moveLeader', to: best.id, reason: `only ${freeMib} MiB are free on its disk` };
  const reason = leadership.obstacle ?? 'no follower has enough space';
  return { kind: 'defer', reason, event: createEvent('disk.move_deferred', { containerId: leader.id, freeMib, reason }) };
}

/** Whether to evict a container. @param usages one for each running container that could be measured */
export function decideOnDisks(usages: readonly DiskUsage[], minFreeBytes: number, cluster: GuardedCluster): DiskDecision {
  const writer = largestWriter(usages, minFreeBytes);
  if (writer === null) return { kind: 'none' };
  const { id, freeBytes, writtenBytes } = writer;
  const fields = { containerId: id, writtenMib: Math.floor(writtenBytes / mib), freeMib: Math.floor(freeBytes / mib) };
  const reason = obstacleTo(writer, usages.length, cluster);
  return reason === null
    ? { kind: 'evict', id, event: createEvent('disk.container_killed', fields) }
    : { kind: 'defer', reason, event: createEvent('disk.eviction_deferred', { ...fields, reason }) };
}

function obstacleTo({ freeBytes }: DiskUsage, running: number, { management, size }: GuardedCluster): string | null {
  if (management === 'paused') return 'the cluster is paused';
  if (management === 'degraded') return 'an etcd voter is missing';
  // A full disk may be why the daemon is down, so the guard must not wait for it. Nothing replaces the container meanwhile.
  const costsQuorum = management === 'unmanaged' && running - 1 < quorum(size);
  return costsQuorum && freeBytes >= criticalFreeBytes ? 'no daemon is active, and etcd would lose its quorum' : null;
}

/** Whether the decision's event is worth reporting. The statechart reports a move. */
export function isNews(decision: DiskDecision, previous: DiskDecision): decision is Extract<DiskDecision, { event: RegentEvent }> {
  if (decision.kind === 'defer' && previous.kind === 'defer') return decision.reason !== previous.reason;
  return 'event' in decision;
}
