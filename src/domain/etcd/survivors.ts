/** Which of the members that outlive a quorum loss can be the source of a new cluster. */
import type { MemberStatus } from './leadership.ts';
import { canLose, type ListedMember } from './membership.ts';

/** What a member tells its peers. It does so even while it waits for a leader, and therefore serves no client. */
export interface PeerView {
  readonly taskId: string;
  /** Whether it has ever had a leader. If not, it holds nothing but the snapshot that it started from. */
  readonly hasJoined: boolean;
  /** The members that it knows, without ids. */
  readonly members: readonly ListedMember[];
}

export function learnersOf(statuses: readonly MemberStatus[]): readonly string[] {
  return statuses.filter(({ isLearner }) => isLearner).map(({ taskId }) => taskId);
}

/** The learners, and the members that have never had a leader and are too few to elect one. */
export function votelessOf(statuses: readonly MemberStatus[], views: readonly PeerView[]): readonly string[] {
  const running = views.map(({ taskId }) => taskId);
  const stranded = views.filter((view) => (view.hasJoined ? !isVoter(view) : !canLose(view.members, running, [])));
  return [...new Set([...learnersOf(statuses), ...stranded.map(({ taskId }) => taskId)])];
}

/** A voter whose etcd has restarted without a quorum. It reports no log position, so among several only an operator can choose. */
export function soleRestartedVoter(views: readonly PeerView[]): PeerView | undefined {
  const voters = views.filter((view) => view.hasJoined && isVoter(view));
  return voters.length === 1 ? voters[0] : undefined;
}

function isVoter({ taskId, members }: PeerView): boolean {
  return members.some(({ name, isLearner }) => name === taskId && !isLearner);
}
