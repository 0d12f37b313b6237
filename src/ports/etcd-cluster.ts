import type { Leader, MemberStatus } from '../domain/etcd/leadership.ts';
import type { ListedMember } from '../domain/etcd/membership.ts';
import type { PeerView } from '../domain/etcd/recovery-survey.ts';
import type { ServingLease } from '../domain/jupyter/serving-lease.ts';

/** The address of a container's etcd. */
export interface EtcdEndpoint {
  readonly taskId: string;
  /** IPv4, dotted; client port 2379. */
  readonly address: string;
}

/**
 * The cluster etcd. A call tries each endpoint until one responds, and every call has a deadline. etcd's "unhealthy cluster" and "not in
 * sync with leader" errors become `REGENT_ETCD_NOT_YET`, which the caller should retry later.
 */
export interface EtcdCluster {
  /**
   * Returns one status for each endpoint that responds within `timeoutMs`. Resolves early once `isEnough` accepts the statuses received so
   * far. Never rejects.
   */
  statuses(
    endpoints: readonly EtcdEndpoint[],
    timeoutMs: number,
    isEnough?: (answers: readonly MemberStatus[]) => boolean,
  ): Promise<readonly MemberStatus[]>;
  /** Lists the members with a linearizable read, which needs a quorum. */
  members(endpoints: readonly EtcdEndpoint[]): Promise<readonly ListedMember[]>;
  /** Lists the members from one endpoint's local state, which is stale if that member is partitioned. */
  membersKnownTo(endpoint: EtcdEndpoint): Promise<readonly ListedMember[]>;
  /** Asks a member on its peer port. Resolves to `null` if it does not respond. */
  peerView(endpoint: EtcdEndpoint): Promise<PeerView | null>;
  addLearner(endpoints: readonly EtcdEndpoint[], peerUrl: string): Promise<void>;
  promote(endpoints: readonly EtcdEndpoint[], memberId: string): Promise<void>;
  remove(endpoints: readonly EtcdEndpoint[], memberId: string): Promise<void>;
  /** Asks the leader to transfer the leadership to `memberId`. */
  moveLeader(leader: EtcdEndpoint, memberId: string): Promise<void>;
  /**
   * Makes a voter start an election immediately, instead of after its election timeout.
   *
   * @param voter the voter's latest status
   * @param ended the leader that is known to be dead; if another has been elected since, the call has no effect
   */
  callElection(voter: MemberStatus & EtcdEndpoint, deadLeader: Leader): Promise<void>;
  /** Reads the serving lease linearizably. */
  readLease(endpoints: readonly EtcdEndpoint[]): Promise<ServingLease>;
  /**
   * Grants the serving lease to a container, or revokes it if `holder` is `null`.
   *
   * @param revision the revision of the previous grant
   * @returns the revision of this grant
   * @throws {RegentError} `REGENT_ETCD_NOT_YET` if the lease has changed since `revision`
   */
  grantLease(endpoints: readonly EtcdEndpoint[], holder: string | null, revision: string): Promise<string>;
  /** Writes through one endpoint and reads the value back through all; used by `verify`. */
  putThroughOneGetThroughAll(endpoints: readonly EtcdEndpoint[], key: string, value: string): Promise<void>;
  /** Drops the connections to an address that is no longer in use. */
  forget(address: string): void;
  close(): Promise<void>;
}

/** The methods that a daemon may call without its lease. All others are fenced. */
export const unfencedEtcdMethods = ['statuses', 'members', 'membersKnownTo', 'peerView', 'readLease', 'forget', 'close'] as const;
