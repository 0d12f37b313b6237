/** The context of the cluster statechart, and values derived from it. */
import { initialRoute } from '../../domain/jupyter/jupyter-route.ts';
import { type Addresses } from '../../domain/containers/addresses.ts';
import {
  possibleMembers,
  presentContainers,
  presentNodes,
  reportOfTask,
  type ContainerReports,
} from '../../domain/containers/container-reports.ts';
import { renderHostsTable } from '../../domain/containers/hosts-table.ts';
import type { FolderVerdicts } from '../../domain/containers/share-marker.ts';
import type { Roster } from '../../domain/jupyter/kernel-lease.ts';
import type { KernelPlacement, PlannedCause } from '../../domain/jupyter/kernels.ts';
import type { LaunchFailuresByAgent } from '../../domain/mesos/launch-failures.ts';
import type { Leader } from '../../domain/etcd/leadership.ts';
import { initialMembersAfterLoss, membersOf, type ListedMember } from '../../domain/etcd/membership.ts';
import { emptyNames, holderOf, nextNames, resizeNames, type NameTable } from '../../domain/containers/naming.ts';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import { defaultCommands, sizes, type OperatorCommand, type StoredCommands } from '../../domain/changes/operator-commands.ts';
import type { InverseOffer, Need, PlacementOffer } from '../../domain/mesos/placement.ts';
import { generationOf } from '../../domain/mesos/task-id.ts';
import type { OnQuorumLoss } from '../../domain/etcd/quorum-recovery.ts';
import type { RecoverySurvey, Situation } from '../../domain/etcd/recovery-survey.ts';
import type { ContainerSpec } from '../../domain/containers/container-spec.ts';
import { launchSpec, type Rollout, type RolloutView } from '../../domain/changes/rollout.ts';
import type { Snapshot } from '../../domain/etcd/snapshots.ts';
import type { LeaseTerms } from '../../domain/daemon-lease.ts';
import type { StoredCluster } from '../../ports/cluster-store.ts';
import type { ContainerInput } from '../containers/container.context.ts';
import type {
  ContainerToCluster,
  EvacuationToCluster,
  FailoverToCluster,
  LeaseToCluster,
  LoadChanged,
  MarkerToCluster,
  MembershipToCluster,
  RolloutCommand,
  RolloutToCluster,
  SessionToCluster,
  SnapshotsToCluster,
  StorageToCluster,
  WatchToCluster,
} from '../shared/events.ts';
import { required, type EventOf } from '../shared/params.ts';

export interface ClusterInput {
  readonly name: string;
  readonly size: number;
  readonly need: Need;
  readonly image: string;
  readonly onQuorumLoss: OnQuorumLoss;
  /** Default: `leader`. */
  readonly placement?: KernelPlacement;
  /** The hostname of the only agent that can run on the daemon's host. By default, any agent may run there. */
  readonly ownAgent?: string | undefined;
  readonly leaseTerms: LeaseTerms;
}

/** The planned removal of a container. */
export interface Removal {
  readonly taskId: string;
  readonly cause: PlannedCause;
  readonly why: string;
  /** Set for a rebalancing move without which the loss of one agent would cost the quorum. */
  readonly restoresTolerance?: true;
}

export interface ClusterContext {
  name: string;
  size: number;
  /** The resources of one container. Like `image`, it comes from the daemon's settings, and a rollout overrides it. */
  need: Need;
  image: string;
  onQuorumLoss: OnQuorumLoss;
  placement: KernelPlacement;
  frameworkId: string | null;
  stored: StoredCluster;
  /** What each container last reported, by slot. */
  reports: ContainerReports;
  names: NameTable;
  /** The last known address of each container that has a hostname. A dead container's entry stays until another takes its hostname. */
  addresses: Addresses;
  leader: Leader | null;
  healthy: readonly string[];
  /** The most recent etcd member list. */
  listed: readonly ListedMember[];
  /** The latest survey of the members while the quorum is lost. */
  survey: RecoverySurvey | null;
  /** The hosts table that each container is known to have, by task id. */
  published: Readonly<Record<string, string>>;
  /** The errors of the containers that failed to write the last published hosts table. */
  publishErrors: readonly string[];
  /** Tasks whose agents an operator has marked gone. A new daemon learns them by reconciliation. */
  markedGone: readonly string[];
  /** Task ids of the containers that are evicted unless their etcd responds in time. */
  suspects: readonly string[];
  ownAgent: ClusterInput['ownAgent'];
  leaseTerms: LeaseTerms;
  /** The `load` chart's last report. */
  isOverloaded: boolean;
  /** Task ids of the containers whose etcd was severely starved of CPU at its last health check. */
  slow: readonly string[];
  /** Unreachable or abandoned tasks without a terminal status. */
  unconfirmed: readonly { readonly taskId: string; readonly agentId: string }[];
  route: { readonly epoch: number; readonly container: string | null };
  /** Offers that arrived before the framework id was stored. Nothing may be launched until it is. */
  heldOffers: readonly PlacementOffer[];
  /** Inverse offers for the agents that Mesos wants back for maintenance. Each is kept until its agent is empty. */
  leaving: readonly InverseOffer[];
  /** Why the missing containers cannot be placed, with resource figures or the offers' obstacles. Empty if there is no shortage. */
  shortage: string;
  /** Recent launch failures, by agent id. */
  launchFailures: LaunchFailuresByAgent;
  /** Whether each container's folder is the share. */
  folders: FolderVerdicts;
  commands: StoredCommands;
  /** The rollout as it was last stored. */
  rollout: Rollout | undefined;
  /** The container that the rollout wants replaced. */
  retiring: string | null;
  /** The planned removal in progress. `busyKernels` holds the labels of the work that it waits for. */
  removal: Removal | null;
  busyKernels: readonly string[];
  /** How long the next rebalancing move waits for work, if an operator has set a limit. */
  rebalanceWaitMs: number | null;
  /** The `removalCost` of the containers that rebalancing may move, by task id. */
  removalCosts: Readonly<Record<string, number>>;
  /** The roster that was last sent to the child actors. */
  roster: Roster | null;
  /** The snapshots of the cluster etcd, newest first. */
  snapshots: readonly Snapshot[];
}

export type ClusterEvent =
  | ContainerToCluster
  | SessionToCluster
  | WatchToCluster
  | MembershipToCluster
  | FailoverToCluster
  | StorageToCluster
  | MarkerToCluster
  | SnapshotsToCluster
  | LeaseToCluster
  | { type: 'cluster.tearDown' }
  | RolloutToCluster
  | RolloutCommand
  | { type: 'daemon.logLevel'; level: string }
  | { type: 'kernels.place'; placement: KernelPlacement }
  | { type: 'rollout.wait'; kernelWaitMs?: number | undefined }
  | EvacuationToCluster
  | { type: 'daemon.egress'; egress: string }
  | OperatorCommand
  /** Transfers the leadership to this task or, with `null`, to any healthy follower. An urgent one interrupts a wait for kernels. */
  | { type: 'leader.switchover'; taskId: string | null; why: string; isUrgent?: true }
  /** `forMs` is how long it has been a suspect. Default: `unresponsiveMs`. */
  | { type: 'member.unresponsive'; taskId: string; forMs?: number }
  | LoadChanged
  | { type: 'tasks.unconfirmed' }
  | { type: 'quorum.lost' };

export type On<Type extends ClusterEvent['type']> = EventOf<ClusterEvent, Type>;

/** The initial context, before the daemon has acquired its lease. */
export function initialContext(input: ClusterInput): ClusterContext {
  const { name, size, need, image, onQuorumLoss, placement = 'leader', ownAgent, leaseTerms } = input;
  return {
    name,
    size,
    need,
    image,
    onQuorumLoss,
    placement,
    frameworkId: null,
    stored: { generation: '0', frameworkId: null, intents: [], names: emptyNames(size), route: initialRoute, commands: defaultCommands },
    reports: {},
    names: emptyNames(size),
    addresses: {},
    leader: null,
    healthy: [],
    listed: [],
    survey: null,
    published: {},
    publishErrors: [],
    markedGone: [],
    suspects: [],
    ownAgent,
    leaseTerms,
    isOverloaded: false,
    slow: [],
    unconfirmed: [],
    route: { epoch: 0, container: null },
    heldOffers: [],
    leaving: [],
    shortage: '',
    launchFailures: {},
    folders: {},
    commands: defaultCommands,
    rollout: undefined,
    retiring: null,
    removal: null,
    busyKernels: [],
    rebalanceWaitMs: null,
    removalCosts: {},
    roster: null,
    snapshots: [],
  };
}

/** Rebuilds the context from the stored state, at startup and after a pause or a resize. Everything observed so far is discarded. */
export function contextFromStore(before: ClusterContext, stored: StoredCluster): ClusterContext {
  const size = slotCount(before.size, stored);
  return {
    ...initialContext({ ...before, size }),
    isOverloaded: before.isOverloaded,
    stored,
    commands: stored.commands,
    rollout: stored.rollout,
    frameworkId: stored.frameworkId,
    names: resizeNames(stored.names, size),
    route: { epoch: stored.route.epoch, container: stored.route.container },
  };
}

/**
 * The number of slots to manage. During a scale-down, it includes the surplus slots whose containers are still stored. A bootstrap that has
 * begun keeps its size, because more slots would be bootstrapped as a second cluster.
 */
function slotCount(before: number, { commands, intents, names }: StoredCluster): number {
  if (commands.size === null) return before;
  const begun = names.some((holder) => holder !== null) ? [] : intents.flatMap(({ initialCluster }) => initialCluster ?? []);
  const limit = begun.length === 0 ? commands.size : Math.max(sizes.least, ...begun.map((initial) => membersOf(initial).length));
  return Math.max(Math.min(commands.size, limit), ...intents.map(({ slot }) => slot + 1));
}

/** The target number of containers. It differs from `size` while the cluster is being scaled. */
export function wantedSize({ commands, size }: ClusterContext): number {
  return commands.size ?? size;
}

export function rolloutView({ size, reports, leader, route, shortage, busyKernels }: ClusterContext): RolloutView {
  const isServing = leader !== null && route.container === leader.taskId;
  return {
    size,
    containers: Object.values(reports),
    leader: leader?.taskId ?? null,
    isServing,
    shortage,
    ...(busyKernels.length > 0 && { isAwaitingKernels: true }),
  };
}

export function specToLaunch(context: ClusterContext): ContainerSpec {
  return launchSpec({ ...context.need, image: context.image }, context.rollout, rolloutView(context));
}

/** Whether the offer's agent has an unconfirmed task and so may be dead. Mesos offers a dead agent until it declares it unreachable. */
export function isAgentUnconfirmed({ unconfirmed }: ClusterContext, { agentId }: PlacementOffer): boolean {
  return unconfirmed.some((task) => task.agentId === agentId);
}

export function containerId(slot: number): `container-${number}` {
  return `container-${slot}`;
}

/** The id of the container actor that currently owns this task. */
export function containerOf(context: ClusterContext, taskId: string): string | undefined {
  const report = reportOfTask(context.reports, taskId);
  return report === undefined ? undefined : containerId(report.slot);
}

/** The task id and address of a container that is an etcd member. */
export function memberNode({ reports }: ClusterContext, taskId: string): ReachableNode {
  return { taskId, address: required(reportOfTask(reports, taskId)?.address, `the address of ${taskId}`) };
}

/** The input of each slot's actor. A slot with a hostname but no intent lost its container, so its next launch is a replacement. */
export function containerInputs(context: ClusterContext): readonly ContainerInput[] {
  const { intents } = context.stored;
  // A write that timed out may leave a second intent in a slot. An empty slot starts its incarnations again in the next generation.
  const newest = (slot: number): StoredCluster['intents'][number] | undefined =>
    intents
      .filter((intent) => intent.slot === slot)
      .sort((a, b) => generationOf(b.taskId) - generationOf(a.taskId) || b.incarnation - a.incarnation)[0];
  return Array.from({ length: context.size }, (_, slot) => {
    const adopt = newest(slot) ?? null;
    const replaces = adopt === null ? holderOf(context.names, slot) : adopt.replaces;
    const keepsJupyter = adopt !== null && adopt.taskId === context.stored.route.container;
    return {
      clusterName: context.name,
      generation: context.stored.generation,
      slot,
      adopt,
      replaces,
      keepsJupyter,
      isOverloaded: context.isOverloaded,
    };
  });
}

/** The size of the stored cluster, or 0 if none is stored. */
export function sizeOf({ names }: StoredCluster): number {
  return names.length;
}

/** Whether the etcd cluster has been bootstrapped. Either a member list or a hostname proves it: hostnames need an elected leader. */
export function isFormed({ names, listed }: ClusterContext): boolean {
  return listed.length > 0 || names.some((holder) => holder !== null);
}

/** Whether no container is known to have a hosts table yet, so that a bootstrap may be in progress. */
export function isForming({ published }: ClusterContext): boolean {
  return Object.keys(published).length === 0;
}

/** What a recovery plan needs besides a survey. No policy applies until etcd has formed and every slot has reported. */
export function situationOf(context: ClusterContext): Situation {
  const { reports, markedGone, listed, size, onQuorumLoss, folders } = context;
  return {
    members: possibleMembers(reports).map(({ taskId, hostname, phase }) => ({
      taskId,
      hostname,
      isMarkedGone: markedGone.includes(taskId),
      ...(phase === 'condemned' && { isEvicting: true as const }),
      ...(folders[taskId] === 'foreign' && { lacksShare: true as const }),
    })),
    listed,
    policy: isFormed(context) && Object.keys(reports).length === size ? onQuorumLoss : 'ask',
  };
}

/**
 * The initial members of a bootstrap that an earlier daemon began, including the dead ones, if some have died and some may still run. Empty
 * otherwise, and until every slot has reported. An eviction counts as a death, because the container may hold the last copy of the data.
 */
export function interruptedBootstrapMembers({ reports, size, stored }: ClusterContext): readonly ListedMember[] {
  if (Object.keys(reports).length < size) return [];
  const living = possibleMembers(reports).map(({ taskId }) => taskId);
  const initialClusters = stored.intents.flatMap(({ taskId, initialCluster }) =>
    initialCluster !== null && living.includes(taskId) ? [initialCluster] : [],
  );
  const deadPhases = ['condemned', 'lost', 'wanted', undefined];
  return initialMembersAfterLoss(initialClusters, (taskId) => !deadPhases.includes(reportOfTask(reports, taskId)?.phase));
}

/** The number of voters, including unresponsive ones. It falls back to the cluster size until the members have been listed. */
export function votersOf({ listed, size }: ClusterContext): number {
  return listed.filter(({ isLearner }) => !isLearner).length || size;
}

/** The hostnames for the current leader and containers. Returns the same object if nothing changes, so callers compare by identity. */
export function desiredNames({ names, reports, healthy, leader }: ClusterContext): NameTable {
  return nextNames(names, presentContainers(reports, healthy), leader?.taskId ?? null);
}

/**
 * Whether a cluster that has already served is failing over: etcd has no leader, the route does not point to the leader, or the routed
 * container is lost.
 */
export function isFailingOver({ leader, route, published, reports }: ClusterContext): boolean {
  const hasServed = Object.keys(published).length > 0;
  if (leader === null || route.container !== leader.taskId) return hasServed;
  return hasServed && (reportOfTask(reports, leader.taskId)?.phase ?? 'lost') === 'lost';
}

export function tableOf(context: ClusterContext): string {
  return renderHostsTable(context.name, context.names, context.addresses);
}

/** The containers that should have the current hosts table. Empty until the first hostname is assigned. */
export function nodesToAudit(context: ClusterContext): readonly ReachableNode[] {
  return context.names.every((holder) => holder === null) ? [] : presentNodes(context.reports, context.healthy);
}

/** The containers that are not known to have the current hosts table. Empty before the first leader is elected. */
export function nodesToPublish(context: ClusterContext): readonly ReachableNode[] {
  const table = tableOf(context);
  return nodesToAudit(context).filter(({ taskId }) => context.published[taskId] !== table);
}
