/**
 * What the reports of all containers say together: which containers are there, which ones should be members of etcd, and whose etcd may
 * be asked. etcd says which members are healthy; reports say what Mesos and the container's own statechart know. Neither is enough alone.
 */
import type { SparedMember, WantedMember } from './membership.ts';
import type { ReachableNode } from './observations.ts';
import type { ContainerSpec } from './container-spec.ts';

/** A container as its statechart reports it to the cluster's. */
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
  /** Absent before the launch, and if an earlier release launched the container. */
  readonly spec?: ContainerSpec;
  /** Set if it is stopped for a planned change, not for a failure. */
  readonly isEvicted?: true;
  /** The latest news of the container, such as why it ended; may be empty. */
  readonly why: string;
}

/** The last report of each container, by slot. */
export type ContainerReports = Readonly<Record<number, ContainerReport>>;

/** A container whose address is known. */
export type PresentContainer = ContainerReport & { readonly address: string };

/**
 * Containers that are provisioned and there. One that Mesos cannot reach counts as long as its etcd answers.
 *
 * @param healthy task ids of containers whose etcd answers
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
 * Containers that should be members of etcd.
 *
 * @param isFormed until the first election is known of, a founder that Mesos cannot reach counts whether or not its etcd answers: the
 *   founders may have elected, and other programs written, while this daemon was cut off
 */
export function wantedMembers(reports: ContainerReports, healthy: readonly string[], isFormed: boolean): readonly WantedMember[] {
  const founders = isFormed ? [] : Object.values(reports).flatMap(({ taskId, etcdStarted }) => (etcdStarted ? taskId : []));
  return presentContainers(reports, [...healthy, ...founders]).map(({ taskId, address, etcdStarted }) => ({
    taskId,
    address,
    started: etcdStarted,
    healthy: healthy.includes(taskId),
  }));
}

/**
 * Containers whose etcd members stay for now: an earlier daemon's that this one has not heard of yet, and those to be ended that still
 * live.
 */
export function sparedMembers(reports: ContainerReports, healthy: readonly string[]): readonly SparedMember[] {
  return Object.values(reports)
    .filter(hasAddress)
    .filter(({ etcdStarted, phase }) => etcdStarted && (phase === 'launching' || phase === 'provisioning' || phase === 'condemned'))
    .map(({ taskId, address }) => ({ taskId, address, healthy: healthy.includes(taskId) }));
}

/** Healthy containers that are not known to have died since their etcd answered. */
export function stillHealthy(reports: ContainerReports, healthy: readonly string[]): readonly string[] {
  return healthy.filter((taskId) => {
    const phase = reportOfTask(reports, taskId)?.phase;
    return phase !== undefined && phase !== 'lost' && phase !== 'wanted' && phase !== 'abandoned';
  });
}

/**
 * Containers whose etcd was started and of whose end Mesos has not told: as long as there is one, a member of the etcd cluster may
 * live. A container is `lost` only by Mesos' own word, or once etcd lists its member no more.
 */
export function possibleMembers(reports: ContainerReports): readonly ContainerReport[] {
  return Object.values(reports).filter(({ etcdStarted, phase }) => etcdStarted && phase !== 'lost' && phase !== 'wanted');
}

/** Whether no member of the etcd cluster lives, by Mesos' own word about every container; one not heard of yet may live. */
export function isEveryMemberDead(reports: ContainerReports, size: number): boolean {
  return Object.keys(reports).length === size && possibleMembers(reports).length === 0;
}

/**
 * Containers whose etcd may answer, whatever else is known of them.
 *
 * @param leader task id of the etcd leader's container, which comes first: it takes a change itself, others have to pass it on
 */
export function etcdEndpoints(reports: ContainerReports, leader?: string): readonly ReachableNode[] {
  return Object.values(reports)
    .filter(hasAddress)
    .filter(({ etcdStarted, phase }) => etcdStarted && phase !== 'lost' && phase !== 'wanted' && phase !== 'abandoned')
    .map(({ taskId, address }) => ({ taskId, address }))
    .toSorted((a, b) => Number(b.taskId === leader) - Number(a.taskId === leader));
}

/** Whether the container has its logins and certificates, and lives as far as it is known. */
export function isProvisioned({ phase }: ContainerReport): boolean {
  return phase === 'joining' || phase === 'member' || phase === 'outOfReach' || phase === 'condemned';
}

/** What was reported of a task; `undefined` where no container has it now. */
export function reportOfTask(reports: ContainerReports, taskId: string): ContainerReport | undefined {
  return Object.values(reports).find((report) => report.taskId === taskId);
}

function hasAddress(report: ContainerReport): report is PresentContainer {
  return report.address !== null;
}
