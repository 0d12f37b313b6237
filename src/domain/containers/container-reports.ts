/**
 * Queries over the reports of all containers: which are present, which should be etcd members, and whose etcd may be queried. etcd knows
 * which members are healthy, while the reports hold the view of Mesos and of each container's statechart. Decisions need both.
 */
import type { ListedMember, SparedMember, WantedMember } from '../etcd/membership.ts';
import type { ReachableNode } from '../mesos/observations.ts';
import type { ContainerSpec } from './container-spec.ts';

/** The state that a container's statechart reports to the cluster statechart. */
export interface ContainerReport {
  readonly slot: number;
  readonly taskId: string;
  readonly phase:
    | 'wanted'
    | 'launching'
    | 'provisioning'
    | 'joining'
    | 'member'
    | 'ending'
    | 'outOfReach'
    | 'condemned'
    | 'abandoned'
    | 'lost';
  readonly agentId: string | null;
  readonly hostname: string | null;
  readonly address: string | null;
  readonly containerId: string | null;
  readonly replaces: string | null;
  readonly etcdStarted: boolean;
  /** Absent before the launch, after the loss of a container that may never have been launched, and if its intent has none. */
  readonly spec?: ContainerSpec;
  /** Set if it is stopped for a planned change, not for a failure. */
  readonly isEvicted?: true;
  /** The reason for the latest status, such as why the container exited; may be empty. */
  readonly why: string;
}

/** The last report of each container, by slot. */
export type ContainerReports = Readonly<Record<number, ContainerReport>>;

/** A container whose address is known. */
export type PresentContainer = ContainerReport & { readonly address: string };

/**
 * Returns the provisioned, running containers. One that Mesos cannot reach is included as long as its etcd responds.
 *
 * @param healthy task ids of the containers whose etcd responds
 */
export function presentContainers(reports: ContainerReports, healthy: readonly string[]): readonly PresentContainer[] {
  return Object.values(reports)
    .filter(hasAddress)
    .filter(({ taskId, phase }) => phase === 'joining' || phase === 'member' || (phase === 'outOfReach' && healthy.includes(taskId)));
}

export function presentNodes(reports: ContainerReports, healthy: readonly string[]): readonly ReachableNode[] {
  return presentContainers(reports, healthy).map(({ taskId, address }) => ({ taskId, address }));
}

/**
 * Whether an initial member may still have to choose the snapshot that it starts from. Only an initial member is a voter before its etcd
 * has responded. Until the members have been listed, any starting container may be one.
 */
export function isSeeding(reports: ContainerReports, healthy: readonly string[], listed: readonly ListedMember[]): boolean {
  return Object.values(reports)
    .filter(({ taskId, phase }) => ['launching', 'provisioning', 'joining'].includes(phase) && !healthy.includes(taskId))
    .some(({ taskId }) => listed.length === 0 || listed.some(({ name, isLearner }) => name === taskId && !isLearner));
}

/**
 * Returns the containers that should be etcd members.
 *
 * @param isFormed whether the first election has been observed. Until then, an unreachable initial member is included even if its etcd does
 *   not respond: the initial members may have elected a leader and accepted writes while this daemon was partitioned from them.
 */
export function wantedMembers(reports: ContainerReports, healthy: readonly string[], isFormed: boolean): readonly WantedMember[] {
  const initialMembers = isFormed ? [] : Object.values(reports).flatMap(({ taskId, etcdStarted }) => (etcdStarted ? taskId : []));
  return presentContainers(reports, [...healthy, ...initialMembers]).map(({ taskId, address, etcdStarted, phase }) => ({
    taskId,
    address,
    started: etcdStarted,
    healthy: healthy.includes(taskId),
    ...(phase === 'outOfReach' && !healthy.includes(taskId) && { isSilent: true }),
  }));
}

/**
 * Returns the containers whose etcd members must not be removed yet: those that this daemon is still adopting from its predecessor, and
 * those that are marked for eviction but still running.
 *
 * @param isOverloaded also spares unreachable containers, because Mesos too decides that by a timeout
 */
export function sparedMembers(reports: ContainerReports, healthy: readonly string[], isOverloaded = false): readonly SparedMember[] {
  return Object.values(reports)
    .filter(hasAddress)
    .filter(
      ({ etcdStarted, phase }) =>
        etcdStarted &&
        (phase === 'launching' || phase === 'provisioning' || phase === 'condemned' || (isOverloaded && phase === 'outOfReach')),
    )
    .map(({ taskId, address }) => ({ taskId, address, healthy: healthy.includes(taskId) }));
}

/** Drops from `healthy` the containers that were lost, abandoned or replaced after their etcd responded. */
export function stillHealthy(reports: ContainerReports, healthy: readonly string[]): readonly string[] {
  return healthy.filter((taskId) => {
    const phase = reportOfTask(reports, taskId)?.phase;
    return phase !== undefined && phase !== 'lost' && phase !== 'wanted' && phase !== 'abandoned';
  });
}

/**
 * Returns the containers whose etcd was started and may still be running. A container becomes `lost` only when Mesos reports a terminal
 * status or etcd no longer lists its member.
 */
export function possibleMembers(reports: ContainerReports): readonly ContainerReport[] {
  return Object.values(reports).filter(({ etcdStarted, phase }) => etcdStarted && phase !== 'lost' && phase !== 'wanted');
}

/** Whether every etcd member is known to be dead. A slot that has not reported yet may still hold a live member. */
export function isEveryMemberDead(reports: ContainerReports, size: number): boolean {
  return Object.keys(reports).length === size && possibleMembers(reports).length === 0;
}

/** Whether some members may still run, and Mesos can neither confirm that nor kill any of them. One in `launching` awaits its adoption. */
export function hasOnlyUnreachableMembers(reports: ContainerReports): boolean {
  const members = possibleMembers(reports);
  return members.length > 0 && members.every(({ phase }) => phase === 'outOfReach' || phase === 'abandoned' || phase === 'launching');
}

/**
 * Returns the containers whose etcd may respond, healthy or not.
 *
 * @param leader task id of the etcd leader, which is listed first because followers would have to forward a change to it
 */
export function etcdEndpoints(reports: ContainerReports, leader?: string): readonly ReachableNode[] {
  return Object.values(reports)
    .filter(hasAddress)
    .filter(({ etcdStarted, phase }) => etcdStarted && phase !== 'lost' && phase !== 'wanted' && phase !== 'abandoned')
    .map(({ taskId, address }) => ({ taskId, address }))
    .toSorted((a, b) => Number(b.taskId === leader) - Number(a.taskId === leader));
}

/** Whether the container has its SSH access and certificates, and is not known to be dead. */
export function isProvisioned({ phase }: ContainerReport): boolean {
  return phase === 'joining' || phase === 'member' || phase === 'outOfReach' || phase === 'condemned';
}

/** Returns a task's report, or `undefined` if it is not the current task of any slot. */
export function reportOfTask(reports: ContainerReports, taskId: string): ContainerReport | undefined {
  return Object.values(reports).find((report) => report.taskId === taskId);
}

function hasAddress(report: ContainerReport): report is PresentContainer {
  return report.address !== null;
}
