/**
 * Decides the next change to etcd's membership. Steps are taken one at a time, each from the observed state, so that any step can be
 * repeated after a crash. A dead member is removed before its replacement is added, and a new member stays a learner until etcd accepts its
 * promotion (etcd documentation, "Runtime reconfiguration" and "Learner").
 */

/** One member as etcd lists it. Ids are unsigned 64-bit integers in decimal, kept as strings. */
export interface ListedMember {
  readonly id: string;
  /** Empty until the member has started for the first time. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
}

/** A container that should be a member. */
export interface WantedMember {
  readonly taskId: string;
  readonly address: string;
  /** Whether its etcd has been started with the membership it was given. */
  readonly started: boolean;
  /** Whether its etcd currently responds as a healthy member. */
  readonly healthy: boolean;
  /** Set for an initial member that neither Mesos nor this daemon can reach. */
  readonly isSilent?: true;
}

/** The properties by which a container is matched to its etcd member. */
export interface Identity {
  readonly taskId: string;
  readonly address: string;
}

/** A container whose member must not be removed yet, although it is not among the wanted members. */
export interface SparedMember extends Identity {
  readonly healthy: boolean;
}

export type MembershipStep =
  | { readonly kind: 'remove'; readonly memberId: string; readonly why: string }
  | { readonly kind: 'add'; readonly taskId: string; readonly peerUrl: string; readonly why: string }
  | { readonly kind: 'start'; readonly taskId: string; readonly initialCluster: string; readonly why: string }
  | { readonly kind: 'promote'; readonly memberId: string; readonly taskId: string; readonly why: string }
  | { readonly kind: 'replace'; readonly taskId: string; readonly why: string }
  | { readonly kind: 'wait'; readonly why: string }
  | { readonly kind: 'none' };

/**
 * Returns the initial member list of an etcd cluster that has lost some initial members while others may survive. They may have elected a
 * leader while no daemon was watching, in which case the survivors hold client writes.
 *
 * @param initialClusters the `--initial-cluster` value of each container that may be alive
 * @param mayLive whether the container with that task id may be alive
 * @returns all initial members, dead ones included, without ids; empty if none has died
 */
export function initialMembersAfterLoss(initialClusters: readonly string[], mayLive: (taskId: string) => boolean): readonly ListedMember[] {
  return initialClusters.map(membersOf).find((members) => !members.every(({ name }) => mayLive(name))) ?? [];
}

/** The members that an `--initial-cluster` value names, without ids. */
export function membersOf(initial: string): readonly ListedMember[] {
  return initial.split(',').map((entry) => {
    const [name = '', peerUrl = ''] = entry.split('=');
    return { id: '', name, peerUrls: [peerUrl], isLearner: false };
  });
}

/**
 * Whether a member belongs to this container. A member that has started is matched by name, because its address may since have been
 * reassigned. One that has not started has no name yet, and is matched by peer URL.
 */
export function isMemberOf({ name, peerUrls }: ListedMember, { taskId, address }: Identity): boolean {
  return name === '' ? peerUrls.includes(peerUrlOf(address)) : name === taskId;
}

export function peerUrlOf(address: string): string {
  return `https://${address}:2380`;
}

export function clientUrlOf(address: string): string {
  return `https://${address}:2379`;
}

/** A DNS name for the container's etcd, for TLS clients that need a server name: RFC 6066 does not allow an IP address there. */
export function etcdNameOf(address: string): string {
  return `${address}.etcd`;
}

/** `--initial-cluster` of a new cluster: every container with its peer URL. */
export function initialCluster(containers: readonly { readonly taskId: string; readonly address: string }[]): string {
  return containers.map(({ taskId, address }) => `${taskId}=${peerUrlOf(address)}`).join(',');
}

/** Whether the healthy voters still form a quorum without the members in `leaving`. */
export function canLose(listed: readonly ListedMember[], healthy: readonly string[], leaving: readonly string[]): boolean {
  const voters = listed.filter(({ isLearner }) => !isLearner);
  const left = voters.filter(({ name }) => healthy.includes(name) && !leaving.includes(name));
  return left.length >= quorum(voters.length);
}

/**
 * Whether the quorum is permanently lost while at least one voter survives. The loss is permanent because a dead container never restarts.
 *
 * @param mayLive task ids of the containers for which Mesos has reported no terminal status
 */
export function isMajorityDead(listed: readonly ListedMember[], mayLive: readonly string[]): boolean {
  const voters = listed.filter(({ isLearner }) => !isLearner);
  const left = voters.filter(({ name }) => mayLive.includes(name));
  return left.length > 0 && left.length < quorum(voters.length);
}

/** Smallest number of voters that is a majority of `voters`. */
export function quorum(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/**
 * Returns the next step towards a cluster whose voting members are exactly the wanted containers.
 *
 * @param spared containers that are neither wanted nor known to be dead, such as those that a new daemon is still adopting; their members
 *   are not removed
 */
export function nextMembershipStep(
  listed: readonly ListedMember[],
  wanted: readonly WantedMember[],
  spared: readonly SparedMember[] = [],
): MembershipStep {
  const containerOf = (member: ListedMember): WantedMember | undefined => wanted.find((container) => isMemberOf(member, container));
  const holds = (member: ListedMember): boolean => containerOf(member) !== undefined;
  const isSpared = (member: ListedMember): boolean => spared.some((container) => isMemberOf(member, container));
  const voters = listed.filter((member) => !member.isLearner);
  const healthyVoters = voters.filter((member) =>
    [...wanted, ...spared].some((container) => container.healthy && isMemberOf(member, container)),
  );

  const quorumLost: MembershipStep | null =
    healthyVoters.length < quorum(voters.length)
      ? { kind: 'wait', why: `${healthyVoters.length} of ${voters.length} voters are healthy, which is no quorum` }
      : null;

  const gone = [...listed.filter(({ isLearner }) => isLearner), ...voters].find((member) => !holds(member) && !isSpared(member));
  // No healthy voter is ever removed, so a quorum before the removal is still one after it.
  if (gone !== undefined) {
    const reason =
      gone.name === ''
        ? `it has no name, and no container is at ${gone.peerUrls[0] ?? 'its address'}`
        : `its container ${gone.name} is gone`;
    const why = gone.isLearner && gone.name !== '' ? 'its container is gone before it was promoted' : reason;
    return quorumLost ?? { kind: 'remove', memberId: gone.id, why };
  }

  // Initial members are listed by name from the start. Only the daemon that bootstrapped them could give this one the same initial data.
  const leftOut = wanted.find(({ taskId, started }) => !started && voters.some(({ name }) => name === taskId));
  if (leftOut !== undefined)
    return quorumLost ?? { kind: 'replace', taskId: leftOut.taskId, why: 'the bootstrap was interrupted before its etcd started' };

  // A member without a name has never started, even if its start was requested. A voter without a name was added manually.
  const unstarted = listed.find((member) => member.name === '' && holds(member));
  const learner = unstarted ?? listed.find((member) => member.isLearner);
  if (learner !== undefined) {
    const container = containerOf(learner);
    if (container === undefined) return { kind: 'wait', why: 'the container of a learner is not there yet' };
    if (!container.started || learner.name === '') {
      const peers = listed.map((member) => {
        const name = member.id === learner.id ? container.taskId : member.name;
        return `${name}=${member.peerUrls[0] ?? ''}`;
      });
      return {
        kind: 'start',
        taskId: container.taskId,
        initialCluster: peers.join(','),
        why: `it was added as a ${learner.isLearner ? 'learner' : 'voter'}`,
      };
    }
    if (!container.healthy) return { kind: 'wait', why: `${container.taskId} has not caught up yet` };
    return quorumLost ?? { kind: 'promote', memberId: learner.id, taskId: container.taskId, why: 'it has caught up' };
  }

  const joiner = wanted.find((container) => !listed.some((member) => containerOf(member) === container));
  if (joiner === undefined) return { kind: 'none' };
  // This container's member was removed from etcd. A removed member cannot rejoin with its data, so the container is replaced.
  if (joiner.started)
    return { kind: 'replace', taskId: joiner.taskId, why: 'etcd no longer lists its member, as after a recovery or a manual removal' };
  if (quorumLost !== null) return quorumLost;
  // A voter is unresponsive although its container is alive. After an addition, one more failure could cost the quorum.
  if (healthyVoters.length < voters.length && healthyVoters.length < quorum(voters.length + 1)) {
    return { kind: 'wait', why: 'too few voters are healthy to add a member' };
  }
  return { kind: 'add', taskId: joiner.taskId, peerUrl: peerUrlOf(joiner.address), why: 'SSH and its certificates are set up in it' };
}
