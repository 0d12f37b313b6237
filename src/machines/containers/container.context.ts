/** The context of a container's statechart, and its reports to the cluster. */
import type { ContainerReport } from '../../domain/containers/container-reports.ts';
import type { RemovalCause } from '../../domain/events/container.ts';
import type { Kernel } from '../../domain/jupyter/kernels.ts';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import type { PlacementOffer } from '../../domain/mesos/placement.ts';
import type { ContainerSpec } from '../../domain/containers/container-spec.ts';
import { incarnationOf, taskIdOf } from '../../domain/mesos/task-id.ts';
import type { LaunchIntent } from '../../ports/cluster-store.ts';
import { limits } from '../shared/limits.ts';
import { required } from '../shared/params.ts';

export interface ContainerInput {
  readonly clusterName: string;
  readonly slot: number;
  /** A launch found in the store. Its task is adopted instead of launched again. */
  readonly adopt: LaunchIntent | null;
  /** The daemon's generation. With the slot and the incarnation, it makes each task id unique. */
  readonly generation: string;
  /** The task id that this slot's next launch replaces. */
  readonly replaces: string | null;
  /**
   * Whether the route pointed to this container at takeover. Any other Jupyter is left over from an interrupted failover, and provisioning
   * stops it.
   */
  readonly keepsJupyter: boolean;
  readonly isOverloaded?: boolean;
}

export interface ContainerContext {
  clusterName: string;
  generation: string;
  slot: number;
  incarnation: number;
  taskId: string;
  replaces: string | null;
  keepsJupyter: boolean;
  offer: PlacementOffer | null;
  spec: ContainerSpec | undefined;
  agentId: string | null;
  hostname: string | null;
  address: string | null;
  containerId: string | null;
  hostKeyFingerprint: string | null;
  etcdStarted: boolean;
  initialCluster: string | null;
  initialClusterState: 'new' | 'existing';
  attempts: number;
  /** The `load` chart's last report. During an overload, the setup is retried until the cluster chart evicts the container. */
  isOverloaded: boolean;
  /** Consecutive incarnations that never became a member. */
  failures: number;
  why: string;
  /** Reported when the container is evicted or lost. */
  cause: RemovalCause;
  /** The milliseconds per second that its etcd waits for a CPU, or `null` unless it is starved. */
  cpuWaitMsPerS: number | null;
  /** The container's kernels, for display only. `null` while unknown, and for an image without a kernel supervisor. */
  kernels: readonly Kernel[] | null;
}

/** The initial context: that of the adopted launch if there is one, or else that of the slot's next incarnation. */
export function initialContext(input: ContainerInput): ContainerContext {
  const { adopt } = input;
  // Counting on from a predecessor that an earlier daemon launched keeps their labels, which omit the generation, apart.
  const incarnation = adopt?.incarnation ?? incarnationOf(input.replaces) + 1;
  return {
    clusterName: input.clusterName,
    generation: input.generation,
    slot: input.slot,
    incarnation,
    taskId: adopt?.taskId ?? taskIdOf(input.clusterName, input.slot, input.generation, incarnation),
    replaces: adopt?.replaces ?? input.replaces,
    keepsJupyter: input.keepsJupyter,
    offer: null,
    spec: adopt?.spec,
    agentId: adopt?.agentId ?? null,
    hostname: adopt?.hostname ?? null,
    address: adopt?.address ?? null,
    containerId: adopt?.containerId ?? null,
    hostKeyFingerprint: adopt?.hostKeyFingerprint ?? null,
    etcdStarted: adopt?.etcdStarted ?? false,
    initialCluster: adopt?.initialCluster ?? null,
    initialClusterState: 'existing',
    attempts: 0,
    isOverloaded: input.isOverloaded ?? false,
    failures: 0,
    why: '',
    cause: 'failure',
    cpuWaitMsPerS: null,
    kernels: null,
  };
}

/** Resets the context for the slot's next task, which replaces the current one. */
export function nextIncarnation(context: ContainerContext): Partial<ContainerContext> {
  return {
    incarnation: context.incarnation + 1,
    taskId: taskIdOf(context.clusterName, context.slot, context.generation, context.incarnation + 1),
    replaces: context.taskId,
    offer: null,
    spec: undefined,
    agentId: null,
    hostname: null,
    address: null,
    containerId: null,
    hostKeyFingerprint: null,
    etcdStarted: false,
    initialCluster: null,
    attempts: 0,
    failures: context.failures + 1,
    why: '',
    cause: 'failure',
  };
}

export function relaunchBackoffMs({ failures }: ContainerContext): number {
  return Math.min(limits.relaunchMaxMs, limits.relaunchMs * 2 ** (failures - 1));
}

export function nodeOf(context: ContainerContext): ReachableNode {
  return { taskId: context.taskId, address: required(context.address, 'an address') };
}

export function intentOf(context: ContainerContext): LaunchIntent {
  return {
    taskId: context.taskId,
    slot: context.slot,
    incarnation: context.incarnation,
    agentId: required(context.agentId, 'an agent'),
    hostname: required(context.hostname, 'a hostname'),
    replaces: context.replaces,
    address: context.address,
    containerId: context.containerId,
    hostKeyFingerprint: context.hostKeyFingerprint,
    etcdStarted: context.etcdStarted,
    initialCluster: context.initialCluster,
    ...(context.spec && { spec: context.spec }),
  };
}

export function reportOf(context: ContainerContext, phase: ContainerReport['phase']): ContainerReport {
  const { slot, taskId, agentId, hostname, address, containerId, replaces, etcdStarted, why, spec } = context;
  return {
    slot,
    taskId,
    phase,
    agentId,
    hostname,
    address,
    containerId,
    replaces,
    etcdStarted,
    why,
    ...(spec && { spec }),
    ...(context.cause !== 'failure' && { isEvicted: true }),
  };
}
