import { quorum } from './membership.ts';

/** An etcd member's own status (etcd maintenance API, `Status`). Ids and terms are 64-bit integers, kept as strings. */
export interface MemberStatus {
  readonly taskId: string;
  readonly memberId: string;
  /** `0` while it knows no leader. */
  readonly leaderId: string;
  /** The term of the last applied entry. Right after an election, this is still the previous leader's term. */
  readonly raftTerm: string;
  readonly isLearner: boolean;
  /** The commit index of its Raft log, if reported. */
  readonly raftIndex?: string;
  /** The revision of its key-value store, if reported. */
  readonly revision?: string;
  /** Active alarms that block writes, such as `NOSPACE`, if there are any. */
  readonly alarms?: readonly string[];
  /** The id of its etcd cluster, if reported. */
  readonly clusterId?: string;
}

/** A leader that a majority of the voters follows. */
export interface Leader {
  readonly taskId: string;
  readonly memberId: string;
  readonly raftTerm: string;
  /** The id of its etcd cluster, if reported. */
  readonly clusterId?: string;
}

/** Whether both are the same leader of the same term. */
export function isSameLeadership(a: Leader | null, b: Leader | null): boolean {
  return a?.memberId === b?.memberId && a?.raftTerm === b?.raftTerm;
}

/**
 * Returns the leader that a majority of the voters, including itself, reports in the same term; `null` if there is none. A partitioned
 * leader still reports itself, but in an older term and without a majority, so it is ignored. A majority of stale reports is also ignored
 * once any member knows a leader in a newer term, because that election deposed the old one (Raft, 5.1).
 *
 * A term has one leader (Raft, 5.2), so a leader other than `former` that reports the same term was really elected in a newer one. etcd
 * reports that term only after applying the new leader's first entry (server/etcdserver/server.go, `setTerm`). Until then, a few
 * milliseconds later, the result is `null`.
 *
 * @param voters the number of voting members, including unresponsive ones
 * @param former the last settled leader, if one is known
 */
export function settledLeader(statuses: readonly MemberStatus[], voters: number, former: Leader | null = null): Leader | null {
  const led = statuses.filter((status) => status.leaderId !== '0');
  const newest = led.reduce((term, status) => (BigInt(status.raftTerm) > term ? BigInt(status.raftTerm) : term), 0n);
  const current = led.filter((status) => !status.isLearner && BigInt(status.raftTerm) === newest);
  for (const candidate of current) {
    if (candidate.leaderId !== candidate.memberId) continue;
    // Count distinct member ids: if an address was reassigned to a replacement, the same member may have been polled twice.
    const followers = new Set(current.filter((status) => status.leaderId === candidate.memberId).map((status) => status.memberId));
    if (followers.size < quorum(voters)) continue;
    const { taskId, memberId, raftTerm, clusterId } = candidate;
    const leader: Leader = { taskId, memberId, raftTerm, ...(clusterId !== undefined && { clusterId }) };
    return former === null || isValidSuccession(former, leader) ? leader : null;
  }
  return null;
}

/** Whether `leader` can validly follow `former`: it is the same member, has a higher term, or leads another cluster. */
function isValidSuccession(former: Leader, leader: Leader): boolean {
  return former.clusterId !== leader.clusterId || former.memberId === leader.memberId || BigInt(leader.raftTerm) > BigInt(former.raftTerm);
}

/** Whether two polls returned the same statuses. Raft index and revision are ignored, because every write changes them. */
export function isSameStatuses(answers: readonly MemberStatus[], before: readonly MemberStatus[]): boolean {
  return answers.length === before.length && answers.every((answer) => before.some((former) => isSameStatus(answer, former)));
}

function isSameStatus(a: MemberStatus, b: MemberStatus): boolean {
  return (
    a.taskId === b.taskId &&
    a.memberId === b.memberId &&
    a.leaderId === b.leaderId &&
    a.raftTerm === b.raftTerm &&
    a.isLearner === b.isLearner &&
    (a.clusterId ?? '') === (b.clusterId ?? '') &&
    (a.alarms ?? []).join() === (b.alarms ?? []).join()
  );
}

/**
 * Returns the members to poll in a healthy cluster: the leader, which may have become unresponsive, and one follower in rotation, which
 * learns of any new leader. Returns none if a member is unresponsive, is a learner or does not follow the leader; the caller then polls
 * all.
 *
 * @param size the number of members
 * @param turn a counter that increases with each poll
 */
export function membersToPoll(polled: readonly MemberStatus[], size: number, turn: number): readonly MemberStatus[] {
  const leader = polled.find(({ memberId, leaderId }) => leaderId === memberId);
  const followers = polled.filter((each) => each !== leader && !each.isLearner && each.leaderId === leader?.memberId);
  const follower = followers[turn % followers.length];
  return leader !== undefined && follower !== undefined && followers.length === size - 1 ? [leader, follower] : [];
}

const indexOf = ({ raftIndex }: MemberStatus): bigint => BigInt(raftIndex ?? '0');

/** Returns the voter with the highest commit index; `undefined` if no voter responded. */
export function mostAdvanced(statuses: readonly MemberStatus[]): MemberStatus | undefined {
  return statuses
    .filter(({ isLearner }) => !isLearner)
    .toSorted((a, b) => (indexOf(a) < indexOf(b) ? 1 : indexOf(a) > indexOf(b) ? -1 : 0))[0];
}

/** The lag that still counts as up to date. Members are polled at different instants, so their indexes differ while clients write. */
const maxLagEntries = 100n;

/**
 * Chooses the next leader among the up-to-date voters, because a member that lacks the latest entries cannot win the election. Returns
 * `undefined` if no voter responded.
 *
 * @param preferred task ids, starting with the member whose standby Jupyter is most likely ready
 */
export function chooseSuccessor(statuses: readonly MemberStatus[], preferred: readonly string[]): MemberStatus | undefined {
  const most = mostAdvanced(statuses);
  if (most === undefined) return undefined;
  const ready = statuses.filter((status) => !status.isLearner && indexOf(most) - indexOf(status) <= maxLagEntries);
  return preferred.flatMap((taskId) => ready.find((status) => status.taskId === taskId) ?? [])[0] ?? most;
}

/**
 * Returns the member id of a leader that a majority of the voters follows but that did not respond to this daemon; otherwise `null`. In
 * that case only the daemon is partitioned from the leader: the cluster has its quorum and will not elect another.
 *
 * @param voters the number of voting members, including unresponsive ones
 */
export function unresponsiveLeader(statuses: readonly MemberStatus[], voters: number): string | null {
  const newest = statuses.reduce((term, { raftTerm }) => (BigInt(raftTerm) > term ? BigInt(raftTerm) : term), 0n);
  const current = statuses.filter(({ isLearner, leaderId, raftTerm }) => !isLearner && leaderId !== '0' && BigInt(raftTerm) === newest);
  const [leaderId] = current.map((status) => status.leaderId);
  if (leaderId === undefined || statuses.some(({ memberId }) => memberId === leaderId)) return null;
  return new Set(current.map(({ memberId }) => memberId)).size >= quorum(voters) ? leaderId : null;
}
