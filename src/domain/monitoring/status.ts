import type { BackupStatus } from '../backup/backups.ts';
import type { AppliedSettings, RolloutStatus } from '../changes/changes.ts';
import type { Management } from '../containers/disk-guard.ts';
import type { ElectionTimes } from '../etcd/election-times.ts';
import type { RegentEvent } from '../events/catalog.ts';
import type { JobsStatus } from '../jobs/summary.ts';
import type { Kernel, KernelWait } from '../jupyter/kernels.ts';
import type { QuorumLoss } from '../etcd/quorum-advice.ts';
import type { EtcdRestore, Snapshot } from '../etcd/snapshots.ts';
import type { Standby } from './standby.ts';
import type { ClusterTag, ContainerTag } from './tags.ts';

/** The daemon's view of the cluster, served at `GET /v1/status` for `regent status`. The field names are a released interface. */
export interface ClusterStatus {
  readonly name: string;
  readonly size: number;
  /** The active states of the cluster's statechart, such as `managing.membership.complete; managing.leadership.elected`. */
  readonly state: string;
  readonly tags: readonly ClusterTag[];
  /** Whether the cluster is healthy: Mesos is subscribed, all containers are members, hostnames are published and the route is open. */
  readonly whole: boolean;
  /** JupyterLab's URL, without the token. */
  readonly url?: string;
  /** Whether `up` started the daemon. */
  readonly isLocal?: boolean;
  /** Present while logins are on. */
  readonly hasLogins?: boolean;
  /** The daemon's host, if `deploy` installed it. */
  readonly host?: string;
  readonly frameworkId: string | null;
  readonly leader: string | null;
  readonly containers: readonly ContainerStatus[];
  readonly exposure: { readonly epoch: number; readonly container: string | null };
  /** The latest distinct events, oldest first, at most 50. */
  readonly decisions: readonly EventLogEntry[];
  /** Messages that say what the daemon is waiting for, why, and what an operator can do. The root cause comes first. */
  readonly waitingFor: readonly string[];
  /** Present while another daemon is active. The other fields then say nothing about the cluster. */
  readonly standby?: Standby;
  /** The master's message, while it refuses the daemon. */
  readonly mesosRefusal?: string;
  /** Present while etcd has lost its quorum. */
  readonly quorumLoss?: QuorumLoss;
  /** One message for each agent that placement avoids after failed launches. */
  readonly distrusted: readonly string[];
  /** Hostnames of drained agents. */
  readonly drained?: readonly string[];
  /** The values in effect of the settings that `apply` changes. */
  readonly applied?: AppliedSettings;
  /** The latest rollout, if there was one. */
  readonly rollout?: RolloutStatus;
  /** Present while the planned removal of a container waits for its work or saves variables. */
  readonly kernelWait?: KernelWait;
  readonly electionTimes: ElectionTimes;
  /** The snapshots of the cluster etcd, newest first; empty until they have been listed. */
  readonly snapshots: readonly Snapshot[];
  /** Whether snapshots are being listed, taken or restored, so that the list may be outdated. */
  readonly isSnapshotting?: boolean;
  /** The data from which this daemon started etcd; absent if it found etcd running. */
  readonly etcdRestore?: EtcdRestore;
  /** True if etcd's full quota is the only reason why `whole` is false. */
  readonly isOnlyEtcdFull?: boolean;
  /** Whether a container may be evicted; unlike `whole`, it does not depend on the share. */
  readonly management?: Management;
  readonly backup?: BackupStatus;
  /** Absent until the jobs have been read. */
  readonly jobs?: JobsStatus;
  /** What keeps notifications from arriving. Absent without the setting `notify`. */
  readonly notifyErrors?: readonly string[];
  /** About destinations of `egress` that the cluster's own networks hide. */
  readonly egressWarnings?: readonly string[];
  /** Why the last round of `oidc-recheck` failed; `null` if it succeeded. Absent before the first round. */
  readonly recheckError?: string | null;
  /** Present while the daemon cannot listen on `api-listen`. */
  readonly apiListenError?: string;
  /** One message for each container whose etcd is CPU-starved. */
  readonly starved: readonly string[];
  /** Whether the daemon's host is overloaded. */
  readonly isOverloaded?: boolean;
  /** The inspector's address without its token; `null` while it is not served. */
  readonly inspector: string | null;
  readonly memoryBytes: number;
  readonly pid: number;
  /** The daemon's version of Regent. */
  readonly version?: string;
}

export interface ContainerStatus {
  readonly name: string | null;
  readonly taskId: string;
  readonly state: string;
  readonly tags: readonly ContainerTag[];
  readonly agent: string | null;
  readonly address: string | null;
  /** The runtime's container id (64 hexadecimal digits for Docker), if Mesos reported it. */
  readonly containerId: string | null;
  readonly etcdMember: 'none' | 'learner' | 'follower' | 'leader';
  /** Milliseconds since the epoch. */
  readonly sinceMs: number;
  /** Absent while unknown. */
  readonly kernels?: readonly Kernel[];
}

/** An entry of the event log. */
export type EventLogEntry = RegentEvent & Occurrences;

interface Occurrences {
  /** The time of the latest occurrence, in milliseconds since the epoch. */
  readonly atMs: number;
  /** The number of occurrences since `firstMs`. The count restarts if the entry drops out of the log. */
  readonly times: number;
  readonly firstMs: number;
}

/** Whether Regent has nothing left to repair. Commands wait for this, because only users can free etcd's quota. */
export const isOperational = (status: ClusterStatus): boolean => status.whole || status.isOnlyEtcdFull === true;

/** The first sentence of an entry of `waitingFor`. The rest is advice, which matters only if the wait persists. */
export const withoutAdvice = (wait: string): string => wait.split(/\. (?=[A-Z])/)[0] ?? wait;

/** Whether a container is a follower in service, and not one that is unreachable, being adopted or being evicted. */
export const isActiveFollower = ({ etcdMember, tags }: Pick<ContainerStatus, 'etcdMember' | 'tags'>): boolean =>
  etcdMember === 'follower' && tags.includes('member');

/** Whether the daemon accepts a teardown. A paused daemon needs no subscription for that. */
export const canTearDown = ({ tags }: Pick<ClusterStatus, 'tags'>): boolean => tags.includes('subscribed') || tags.includes('paused');
