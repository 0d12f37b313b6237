/** Decides which etcd member a snapshot must come from to contain every acknowledged write. */

/** What a member reports about itself. It needs no quorum for that. */
export interface MemberProgress {
  readonly id: string;
  readonly revision: bigint;
  readonly clusterId?: string;
  readonly term: bigint;
  readonly isLeader: boolean;
}

/** One poll of all containers that hold etcd data. */
export interface Survey {
  readonly responding: readonly MemberProgress[];
  readonly unresponsive: readonly string[];
}

export const hasLeader = ({ responding }: Survey): boolean => responding.some(({ isLeader }) => isLeader);

/**
 * The members to take a snapshot from, most up-to-date first. A member with a lower term or another cluster id than the leader's is left
 * out: after a forced new cluster, its revisions belong to an abandoned history.
 *
 * @param before the survey before replication was blocked, which makes the leader step down
 */
export function rankSources(now: Survey, before: Survey = now): readonly MemberProgress[] {
  const leaders = before.responding.filter(({ isLeader }) => isLeader);
  return now.responding
    .filter(({ clusterId, term }) => leaders.every((leader) => clusterId === leader.clusterId && term >= leader.term))
    .sort((a, b) => Number(b.revision - a.revision) || Number(b.isLeader) - Number(a.isLeader));
}

/** The unresponsive members that may hold writes which no responding member has. A leader has every committed write (Raft, 5.4). */
export function possiblyAhead(now: Survey, before: Survey = now): readonly string[] {
  return now.unresponsive.filter((id) => !hasLeader(before) || !before.unresponsive.includes(id));
}
