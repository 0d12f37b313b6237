/**
 * Kernel fencing. A container runs its kernels only while a majority of etcd keeps confirming its membership (`regent_right.py`). The
 * serving Jupyter starts a kernel again only after its container has left the roster, which happens once that lease cannot be valid.
 */
import type { ContainerReport } from '../containers/container-reports.ts';
import type { KernelPlacement } from './kernels.ts';
import type { ReachableNode } from '../mesos/observations.ts';
import { servingLeaseMs } from './serving-lease.ts';

export interface KernelHost extends ReachableNode {
  /** Whether new kernels may start here. */
  readonly accepts: boolean;
}

/** Lists every container in which a kernel may still run. */
export interface Roster {
  readonly placement: KernelPlacement;
  readonly hosts: readonly KernelHost[];
}

/** The daemon's generation, and a counter of its messages. */
export type RosterVersion = readonly [number, number];

export interface VersionedRoster extends Roster {
  readonly version: RosterVersion;
}

/**
 * Until when a container's kernels may run, by its own clock.
 *
 * @param askedMs when the linearizable read was sent, since its response may be late
 */
export function runsUntilMs(untilMs: number, askedMs: number, isConfirmed: boolean): number {
  return isConfirmed ? askedMs + servingLeaseMs : untilMs;
}

/**
 * Whether kernels may still run in the container. A container's statechart reports `lost`, or clears `etcdStarted`, only after a terminal
 * status or the fencing delay.
 */
export function mayRunKernels({ etcdStarted, phase }: Pick<ContainerReport, 'etcdStarted' | 'phase'>): boolean {
  return etcdStarted && phase !== 'lost' && phase !== 'wanted';
}

/** Whether a kernel that was started in this container may be started elsewhere. */
export function isFenced({ hosts }: Roster, taskId: string): boolean {
  return !hosts.some((host) => host.taskId === taskId);
}

export function isNewerVersion([generation, count]: RosterVersion, [otherGeneration, otherCount]: RosterVersion): boolean {
  return generation === otherGeneration ? count > otherCount : generation > otherGeneration;
}

export function isSameRoster(a: Roster, b: Roster | null): boolean {
  return (
    a.placement === b?.placement &&
    a.hosts.length === b.hosts.length &&
    a.hosts.every(({ taskId, accepts }, k) => taskId === b.hosts[k]?.taskId && accepts === b.hosts[k].accepts)
  );
}
