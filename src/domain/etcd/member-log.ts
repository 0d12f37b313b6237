/** The Raft log of an etcd member, as it is on that member's disk. Ids are unsigned 64-bit integers in decimal. */
export interface MemberLog {
  readonly memberId: string;
  readonly clusterId: string;
  /** The term and the index of its last entry, which the member need not know to be committed. */
  readonly term: number;
  readonly index: number;
  /** The ids of the voters as of that entry. */
  readonly voters: readonly string[];
}

/** Negative if `a` is less up to date than `b` (Raft, 5.4.1). Both must be of one cluster. */
export const compareLogs = (a: MemberLog, b: MemberLog): number => a.term - b.term || a.index - b.index;

export const isOfVoter = ({ memberId, voters }: MemberLog): boolean => voters.includes(memberId);
