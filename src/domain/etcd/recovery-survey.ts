/** What a survey finds out about etcd's members after a quorum loss, and how each member is classified. */
import type { MemberStatus } from './leadership.ts';
import { compareLogs, isOfVoter, type MemberLog } from './member-log.ts';
import { canLose, type ListedMember } from './membership.ts';
import type { EtcdUsage, OnQuorumLoss } from './quorum-recovery.ts';

/** What a member tells its peers. It does so even while it waits for a leader, and therefore serves no client. */
export interface PeerView {
  /** Whether it has ever had a leader. If not, it holds nothing but the snapshot that it started from. */
  readonly hasJoined: boolean;
  /** The members that it knows. */
  readonly members: readonly ListedMember[];
  readonly clusterId?: string | undefined;
}

/** What a container says of its member: a recovery from it is running or has failed, or else whether it has data. */
export type LocalState = 'recovering' | 'failed' | 'present' | 'absent';

/** What a container finds on its member's disk. etcd need not run. */
export interface EtcdDisk {
  readonly log?: MemberLog | undefined;
  /** How much more free space a recovery from this member needs. */
  readonly missingMib?: number | undefined;
}

/** The answers of one member. A field is absent if that question got none. */
export interface Sighting extends EtcdDisk {
  readonly taskId: string;
  readonly status?: MemberStatus | undefined;
  readonly view?: PeerView | undefined;
  readonly local?: LocalState | undefined;
  readonly usage?: EtcdUsage | undefined;
}

/** The survivor that was last chosen, and the etcd cluster that it was to leave. The id is `null` if no member named it. */
export interface ChosenSurvivor {
  readonly taskId: string;
  readonly clusterId: string | null;
  /** Its Raft term in that cluster, if it reported one. */
  readonly raftTerm?: string;
}

/** The result of polling the members and the store. */
export interface RecoverySurvey {
  readonly hasQuorum: boolean;
  readonly sightings: readonly Sighting[];
  readonly chosen: ChosenSurvivor | null;
}

interface PossibleMember {
  readonly taskId: string;
  readonly hostname: string | null;
  readonly isMarkedGone: boolean;
  /** Set once Regent has given it up, and so will not start its etcd. */
  readonly isEvicting?: true;
  /** Set if its folder is not the share, and so lacks the record of etcd's use. */
  readonly lacksShare?: true;
}

/** What the daemon knows without polling. */
export interface Situation {
  /** The containers whose etcd was started, and which Mesos has not reported dead. */
  readonly members: readonly PossibleMember[];
  /** The last member list. A new daemon has none. */
  readonly listed: readonly ListedMember[];
  readonly policy: OnQuorumLoss;
}

export interface Member extends PossibleMember, Sighting {
  /** A `missing` member gave no answer. An `empty` one has never had a leader, and so holds no write of a client. */
  readonly role: 'missing' | 'empty' | 'learner' | 'voter';
  /** Whether a recovery has stopped it and, if so, whether another survivor was chosen since. */
  readonly rebuild: 'none' | 'resumable' | 'superseded';
  /** `null` if it names none. */
  readonly clusterId: string | null;
  /** Whether it responds, and is a majority by itself, as after a recovery. */
  readonly isSoleVoter: boolean;
}

export function classify(
  member: PossibleMember,
  sightings: readonly Sighting[],
  listed: readonly ListedMember[],
  chosen: ChosenSurvivor | null,
): Member {
  const seen = sightings.find(({ taskId }) => taskId === member.taskId) ?? { taskId: member.taskId };
  const { taskId, status, view, usage } = seen;
  // A recovery rewrites the log, whose position then says nothing about the old cluster.
  const log = isRebuilding(seen) ? undefined : seen.log;
  return {
    ...member,
    ...seen,
    log,
    usage: member.lacksShare && usage === 'unused' ? 'unknown' : usage,
    role: roleOf(seen, listed),
    // Without a stored survivor, no other member has superseded this one.
    rebuild: isRebuilding(seen) ? (chosen === null || chosen.taskId === taskId ? 'resumable' : 'superseded') : 'none',
    clusterId: status?.clusterId ?? view?.clusterId ?? log?.clusterId ?? null,
    isSoleVoter: status !== undefined && canLose(view?.members ?? [], [taskId], []),
  };
}

/** A member that serves clients again has completed its recovery. */
const isRebuilding = ({ status, local }: Sighting): boolean => status === undefined && (local === 'recovering' || local === 'failed');

export function roleOf(seen: Sighting, listed: readonly ListedMember[] = []): Member['role'] {
  const { taskId, status, view, local, log } = seen;
  if (status !== undefined) return status.isLearner ? 'learner' : 'voter';
  if (isRebuilding(seen)) return 'voter';
  if (view === undefined && local === undefined) return 'missing';
  if (view === undefined ? local === 'absent' : !view.hasJoined) return 'empty';
  if (view === undefined && log !== undefined) return isOfVoter(log) ? 'voter' : 'learner';
  return (view?.members ?? listed).some(({ name, isLearner }) => name === taskId && isLearner) ? 'learner' : 'voter';
}

/** Whether `member` lacks entries that `other` has. The logs on their disks decide, or else the commit indexes that they report. */
export function lagOf(member: Member, other: Member): 'behind' | 'none' | 'unknown' {
  if (member.clusterId !== other.clusterId) return 'unknown';
  if (member.log && other.log) return compareLogs(member.log, other.log) < 0 ? 'behind' : 'none';
  if (member.status && other.status) return BigInt(member.status.raftIndex ?? 0) < BigInt(other.status.raftIndex ?? 0) ? 'behind' : 'none';
  return 'unknown';
}
