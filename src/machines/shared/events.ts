import type { Confirmation } from '../../domain/etcd/recovery-plan.ts';
import type { ContainerReport } from '../../domain/containers/container-reports.ts';
import type { FolderVerdicts, ShareClient } from '../../domain/containers/share-marker.ts';
import type { RemovalCause } from '../../domain/events/container.ts';
import type { Roster } from '../../domain/jupyter/kernel-lease.ts';
import type { Kernel } from '../../domain/jupyter/kernels.ts';
import type { ReachableNode, TaskStatusUpdate } from '../../domain/mesos/observations.ts';
import type { InverseOffer, PlacementOffer } from '../../domain/mesos/placement.ts';
import type { Leader } from '../../domain/etcd/leadership.ts';
import type { ListedMember, SparedMember, WantedMember } from '../../domain/etcd/membership.ts';
import type { SnapshotCommand } from '../../domain/changes/operator-commands.ts';
import type { ContainerSpec } from '../../domain/containers/container-spec.ts';
import type { Rollout, RolloutView } from '../../domain/changes/rollout.ts';
import type { Snapshot } from '../../domain/etcd/snapshots.ts';
import type { Pressure } from '../../domain/monitoring/host-load.ts';

/** An entry for the event log, which the root emits. Statecharts send a full `Reported`; the inspector's control may send only text. */
type Decided = { type: 'decision'; sentence: string };

export type PressureMeasured = { type: 'pressure.measured' } & Pressure;
export type PressureFailed = { type: 'pressure.failed'; error: string };
/** Load → cluster → container. */
export type LoadChanged = { type: 'load.changed'; isOverloaded: boolean };

export type LeaseToCluster = { type: 'lease.acquired' } | { type: 'lease.failed'; why: string } | { type: 'daemon.deposed'; why: string };

/** Container → cluster. */
export type ContainerToCluster =
  | { type: 'container.changed'; report: ContainerReport }
  | { type: 'container.died'; taskId: string; service: string }
  /** The task runs, but its health checks keep failing. They are overdue after `slowHealthCheckFailures` failures. */
  | { type: 'container.silent'; taskId: string; why: string; isOverdue?: true }
  /** Whether its etcd waits so long for a CPU that this explains a timeout. */
  | { type: 'container.slow'; taskId: string; isSlow: boolean }
  /** An assigned offer will not be used, and must be declined. */
  | { type: 'offer.unused'; offerId: string }
  /** Requests a reconciliation of the task. Its offer is declined, in case the launch did not consume it. */
  | { type: 'container.doubtful'; taskId: string; agentId: string; offerId: string | null }
  | Decided;

/** Cluster → container. */
export type ClusterToContainer =
  | { type: 'offer.assigned'; offer: PlacementOffer; spec?: ContainerSpec }
  /** One offer was rescinded, or all offers became invalid because the subscription closed. */
  | { type: 'offer.void'; which: { offerId: string } | 'all' }
  /** Mesos has removed the framework, and is killing all of its tasks. */
  | { type: 'framework.removed'; why: string }
  | { type: 'task.changed'; news: TaskStatusUpdate }
  | { type: 'etcd.start'; initialCluster: string; initialClusterState: 'new' | 'existing' }
  | { type: 'member.joined' }
  | { type: 'member.responding' }
  | { type: 'member.removed' }
  /** Its etcd is unresponsive, the others form a quorum, and Mesos has not confirmed the kill. */
  | { type: 'kill.unconfirmed' }
  | { type: 'leader.gained' }
  | { type: 'leader.lost' }
  | { type: 'jupyter.exposed' }
  | { type: 'jupyter.withdrawn' }
  /** `isRefused` blames the agent, so that a rollout does not blame the container's spec. */
  | { type: 'condemn'; why: string; cause?: RemovalCause; isRefused?: true }
  | { type: 'kill.granted' }
  | LoadChanged;

/** Container → node watch. */
export type ContainerToNodeWatch = { type: 'jupyter.allowed' } | { type: 'jupyter.forbidden' };

/** Node watch → container. */
export type NodeWatchToContainer =
  | { type: 'service.died'; service: string; wanted: boolean }
  | { type: 'kernel.ended'; notebook: string; outOfMemory: boolean | null }
  | { type: 'kernels.listed'; kernels: readonly Kernel[] }
  /** Its etcd is starved of CPU. `waitMsPerS` is `null` once it has recovered. */
  | { type: 'cpu.short'; waitMsPerS: number | null }
  | { type: 'node.silent'; why: string; isOverdue?: true };

/** Mesos session → cluster. */
export type SessionToCluster =
  | { type: 'session.subscribed'; frameworkId: string }
  | { type: 'session.lost'; why: string; isRefused?: boolean }
  | { type: 'session.removed'; why: string }
  | { type: 'session.failedOver'; why: string }
  | { type: 'offers.received'; offers: readonly PlacementOffer[] }
  | { type: 'offer.rescinded'; offerId: string }
  | { type: 'agents.leaving'; offers: readonly InverseOffer[] }
  /** An inverse offer was rescinded, because the agent's maintenance was cancelled. */
  | { type: 'agent.staying'; offerId: string }
  | { type: 'task.changed'; news: TaskStatusUpdate }
  | { type: 'agent.failed'; agentId: string }
  | Decided;

/** Leader watch → cluster. */
export type WatchToCluster =
  | { type: 'leader.settled'; leader: Leader }
  | { type: 'leader.vanished'; why: string }
  /** A majority follows this leader, but it does not respond to the daemon. */
  | { type: 'leader.silent'; memberId: string }
  | { type: 'members.healthy'; taskIds: readonly string[] };

/** Cluster → leader watch. */
export type ClusterToWatch = { type: 'members.changed'; endpoints: readonly ReachableNode[]; voters: number };

/** Membership → cluster. */
export type MembershipToCluster =
  | { type: 'membership.whole'; voters: number }
  | { type: 'membership.changing' }
  | { type: 'members.listed'; listed: readonly ListedMember[] }
  | { type: 'membership.bootstrap'; taskIds: readonly string[]; initialCluster: string }
  | { type: 'membership.formationFailed'; taskIds: readonly string[] }
  | { type: 'member.replace'; taskId: string; why: string }
  | { type: 'member.start'; taskId: string; initialCluster: string }
  | Decided;

/** Cluster → membership. `formed` means that the etcd cluster has had a leader at some time, even if it has none now. */
export type ClusterToMembership =
  | {
      type: 'members.wanted';
      wanted: readonly WantedMember[];
      spared: readonly SparedMember[];
      endpoints: readonly ReachableNode[];
      formed: boolean;
    }
  | ({ type: 'etcd.recover' } & Confirmation)
  /** All members are dead, so a new etcd cluster must be bootstrapped. */
  | { type: 'members.dead' };

/** Failover → cluster. */
export type FailoverToCluster =
  | { type: 'service.exposed'; taskId: string; epoch: number }
  | { type: 'service.withdrawn'; epoch: number }
  /** The routed Jupyter has missed several consecutive probes. */
  | { type: 'service.silent'; taskId: string }
  | { type: 'service.condemn'; taskId: string; why: string }
  | Decided;

/** Cluster → failover. */
export type ClusterToFailover =
  | { type: 'leader.changed'; leader: ReachableNode | null }
  | { type: 'container.gone'; taskId: string }
  | { type: 'jupyter.died'; taskId: string }
  | { type: 'etcd.died'; taskId: string }
  | LoadChanged
  | RosterChanged;

type RosterChanged = { type: 'roster.changed'; roster: Roster };
/** Cluster → roster. */
export type ClusterToRoster = RosterChanged | { type: 'route.changed'; taskId: string | null };

export type ClusterToJobs = RosterChanged;

/** Evacuation → cluster: the labels of the work that it waits for. */
export type EvacuationToCluster = { type: 'kernels.awaited'; kernels: readonly string[] };

/** Storage → cluster. */
export type StorageToCluster = { type: 'storage.changed'; available: boolean; why: string } | Decided;
export type ClusterToStorage = { type: 'nodes.changed'; nodes: readonly ReachableNode[] };

/** Marker → cluster. */
export type MarkerToCluster = { type: 'folders.judged'; verdicts: FolderVerdicts } | Decided;
export type ClusterToMarker = { type: 'clients.changed'; clients: readonly ShareClient[] };

/** Snapshots → cluster. */
export type SnapshotsToCluster = { type: 'snapshots.kept'; kept: readonly Snapshot[] } | Decided;
/** Cluster → recovery. */
export type ClusterToRecovery = { type: 'quorum.regained' } | ({ type: 'etcd.recover' } & Confirmation);
/** Cluster → snapshots. */
export type ClusterToSnapshots =
  | { type: 'nodes.changed'; nodes: readonly ReachableNode[] }
  | { type: 'etcd.identified'; clusterId: string; leader: string }
  | { type: 'etcd.observed'; healthy: readonly string[]; voters: readonly string[]; isSeeding: boolean }
  | SnapshotCommand;

export type RolloutCommand =
  | { type: 'rollout.start'; from: ContainerSpec; to: ContainerSpec; configured: ContainerSpec }
  | { type: 'rollout.abort' };
/** Cluster → rollout. */
export type ClusterToRollout = RolloutCommand | LoadChanged | { type: 'cluster.changed'; view: RolloutView };
/** Rollout → cluster. */
export type RolloutToCluster = { type: 'rollout.saved'; rollout: Rollout } | { type: 'rollout.retiring'; taskId: string | null } | Decided;
