/** Actors that call the cluster etcd, which runs inside the containers. */
import { RegentError } from '../domain/errors.ts';
import {
  isSameLeadership,
  isSameStatuses,
  settledLeader,
  membersToPoll,
  type Leader,
  type MemberStatus,
} from '../domain/etcd/leadership.ts';
import { isMajorityDead, type ConfirmedRecovery, type ListedMember, type RecoveryResult } from '../domain/etcd/membership.ts';
import type { ReachableNode } from '../domain/mesos/observations.ts';
import { whyConfirmationIsNeeded, type OnQuorumLoss } from '../domain/etcd/quorum-recovery.ts';
import type { ServingLease } from '../domain/jupyter/right-to-serve.ts';
import type { EtcdCluster } from '../ports/etcd-cluster.ts';
import type { NodeShell } from '../ports/node-shell.ts';
import { effect } from './effect.ts';
import type { EtcdOrigin } from './etcd-origin.ts';
import { SurvivorChoice } from './survivor-choice.ts';

/** Timeout of one status poll of the candidates for a leadership transfer or a recovery. */
const candidatePollMs = 1_000;
/** How many polls an unresponsive member may miss before a recovery proceeds without it. */
const survivorPolls = 5;

type Endpoints = { readonly endpoints: readonly ReachableNode[] };

interface StatusPoll extends Endpoints {
  readonly timeoutMs: number;
  readonly voters: number;
  /** The current leader, or `null` if there is none. `latest` is the last known leader, even if it has since been lost. */
  readonly leader: Leader | null;
  readonly latest: Leader | null;
  /** The statuses that the statechart already has. A poll that matches them is not reported. */
  readonly known: readonly MemberStatus[];
  /** The maximum number of polls, `pauseMs` apart. The last one queries all members. */
  readonly looks: number;
  readonly pauseMs: number;
}

/** Resolves after `ms`. It may reject once the signal aborts, because nothing awaits it then. */
export type Pause = (ms: number, signal: AbortSignal) => Promise<unknown>;

/**
 * Polls the members until a status changes or `looks` polls are done. Looping here spares the statechart an event for each unchanged poll.
 * In a healthy cluster, all polls but the last query only the leader and one follower.
 */
export function defineReadStatusesActor(etcd: EtcdCluster, pause: Pause) {
  return effect<readonly MemberStatus[], StatusPoll>(
    async ({ endpoints, timeoutMs, voters, leader, latest, known, looks, pauseMs }, signal) => {
      const hasChanged = (answer: MemberStatus): boolean => !known.some((before) => isSameStatuses([answer], [before]));
      const isUnchanged = async (turn: number): Promise<boolean> => {
        const witnesses = membersToPoll(known, endpoints.length, turn);
        const asked = endpoints.filter(({ taskId }) => witnesses.some((witness) => witness.taskId === taskId));
        if (asked.length === 0) return false;
        return isSameStatuses(await etcd.statuses(asked, timeoutMs, (some) => some.some(hasChanged)), witnesses);
      };
      for (let look = 1; ; look += 1) {
        if (look >= looks || !(await isUnchanged(look))) {
          // Return as soon as a majority reports a new leader, so that an unresponsive member does not delay the failover.
          const answers = await etcd.statuses(endpoints, timeoutMs, (some) => {
            const found = settledLeader(some, voters, latest);
            return found !== null && !isSameLeadership(found, leader);
          });
          if (look >= looks || !isSameStatuses(answers, known)) return answers;
        }
        await pause(pauseMs, signal);
        signal.throwIfAborted();
      }
    },
  );
}

/** Asks a follower to start an election now. A failure is harmless: the normal election timeout then applies. */
export function defineCallElectionActor(etcd: EtcdCluster) {
  return effect<void, { voter: MemberStatus & ReachableNode; ended: Leader }>(({ voter, ended }) => etcd.callElection(voter, ended));
}

export function defineListMembersActor(etcd: EtcdCluster) {
  return effect<readonly ListedMember[], { endpoints: readonly ReachableNode[] }>(({ endpoints }) => etcd.members(endpoints));
}

/**
 * Transfers the leadership to a responsive voter that is not listed in `avoid`. Rejects if there is no such voter, or if the transfer
 * fails.
 */
export function defineHandOverActor(etcd: EtcdCluster) {
  return effect<void, { leader: ReachableNode; avoid: readonly string[] }>(async ({ leader, avoid }, signal) => {
    const others = (await etcd.members([leader])).filter(
      ({ name, isLearner }) => !isLearner && name !== '' && name !== leader.taskId && !avoid.includes(name),
    );
    const endpoints = others.flatMap(({ name, peerUrls: [url] }) =>
      url === undefined ? [] : [{ taskId: name, address: new URL(url).hostname }],
    );
    const statuses = await etcd.statuses(endpoints, candidatePollMs);
    const next = statuses.find(({ leaderId, isLearner }) => leaderId !== '0' && !isLearner);
    if (next === undefined)
      throw new RegentError('REGENT_NO_OTHER_VOTER', `no voting member other than ${leader.taskId} responds`, {
        next: 'Regent retries automatically.',
      });
    signal.throwIfAborted();
    await etcd.moveLeader(leader, next.memberId);
  });
}

/**
 * Grants the serving lease to `holder`, or revokes it if `holder` is `null`. An aborted call starts no further write. Resolves to the
 * holder that this daemon found on its first read, or to `null` if there was none or the key came from a snapshot.
 */
export function defineGrantLeaseActor(etcd: EtcdCluster, origin: EtcdOrigin) {
  /** The lease as this daemon last wrote it. Its revision allows the next compare-and-swap without a read, which shortens a failover. */
  let known: ServingLease | null = null;
  let found: string | null | undefined;
  /** Whether a write went unacknowledged. It may still be applied later, unless another write changes the key's revision first. */
  let isInDoubt = false;
  const give = async (leader: ReachableNode, holder: string | null, { revision }: ServingLease): Promise<void> => {
    known = null;
    isInDoubt = true;
    known = { holder, revision: await etcd.giveRight([leader], holder, revision) };
    isInDoubt = false;
  };
  return effect<string | null, { leader: ReachableNode; holder: string | null }>(async ({ leader, holder }, signal) => {
    if (found !== undefined && known !== null && known.holder !== holder) {
      try {
        await give(leader, holder, known);
        return found;
      } catch (error) {
        if (!(error instanceof RegentError) || error.code !== 'REGENT_ETCD_NOT_YET') throw error;
        isInDoubt = false;
        signal.throwIfAborted();
      }
    }
    const standing = await etcd.readRight([leader]);
    if (found === undefined) found = origin.isInherited(standing.revision) ? null : standing.holder;
    if (standing.holder === holder && !isInDoubt) return found;
    signal.throwIfAborted();
    await give(leader, holder, standing);
    return found;
  });
}

/**
 * If a majority of the voters is dead, forces a new cluster from the most up-to-date survivor. The other members are replaced later. Writes
 * that only the dead members had are lost, so the policy may require an operator's confirmation.
 *
 * `mayLive` holds the task ids of the containers that Mesos has not reported dead.
 */
export function defineRebuildActor(etcd: EtcdCluster, shell: NodeShell, choice = new SurvivorChoice()) {
  return effect<RecoveryResult, Endpoints & { mayLive: readonly string[]; policy: OnQuorumLoss }>(
    async ({ endpoints, mayLive, policy }, signal) => {
      const unconfirmed = async (witness: ReachableNode | undefined): Promise<RecoveryResult | null> => {
        const usage = policy === 'auto' && witness !== undefined ? await shell.readEtcdUsage(witness, signal) : 'unknown';
        const why = whyConfirmationIsNeeded(policy, usage);
        return why === null ? null : { kind: 'unconfirmed', why };
      };
      // Listing the members succeeds only if there is a quorum.
      const hasMajority = await etcd.members(endpoints).then(
        () => true,
        () => false,
      );
      if (hasMajority) return { kind: 'unchanged', why: 'a majority of the members responds' };
      const statuses = await statusesOfAll(etcd, endpoints);
      const survivor = choice.choose(endpoints, statuses);
      const voteless = votelessOf(statuses);
      if (survivor === undefined && mayLive.length > 0 && mayLive.every((taskId) => voteless.includes(taskId)))
        return (await unconfirmed(endpoints.find(({ taskId }) => voteless.includes(taskId)))) ?? { kind: 'voteless', taskIds: voteless };
      const node = endpoints.find(({ taskId }) => taskId === survivor?.taskId);
      if (node === undefined)
        throw new RegentError(
          'REGENT_ETCD_UNREACHABLE',
          `no voting member responds; possibly still running: ${mayLive.join(', ') || 'none'}`,
        );
      if (!isMajorityDead(await etcd.membersKnownTo(node), mayLive))
        return { kind: 'unchanged', why: 'a majority of the members may still be running' };
      const refusal = await unconfirmed(node);
      if (refusal !== null) return refusal;
      signal.throwIfAborted();
      return { kind: 'alone', taskId: node.taskId, revision: await choice.recover(node.taskId, shell.rebuildEtcd(node, signal)) };
    },
  );
}

/**
 * Forces a new cluster from one member on an operator's command, even if other members may still be running. `taskId` names that member;
 * `null` selects the most up-to-date voter that responds.
 */
export function defineRecoverActor(etcd: EtcdCluster, shell: NodeShell, choice = new SurvivorChoice()) {
  return effect<ConfirmedRecovery, Endpoints & { taskId: string | null; areAllMarkedGone?: boolean }>(async (input, signal) => {
    const { endpoints, taskId, areAllMarkedGone = false } = input;
    // A cancelled probe rejects as unreachable, which proves nothing.
    const probe = (node: ReachableNode): Promise<unknown> => shell.listKernels(node, signal).finally(() => signal.throwIfAborted());
    const [statuses] = await Promise.all([statusesOfAll(etcd, endpoints), choice.abandonUnreachable(endpoints, probe)]);
    const chosen = taskId === null ? choice.choose(endpoints, statuses) : statuses.find((status) => status.taskId === taskId);
    const voteless = votelessOf(statuses);
    if (taskId !== null && voteless.includes(taskId))
      throw new RegentError('REGENT_NO_VOTE', `${taskId} is a learner, so etcd cannot be recovered from it`, {
        next: 'Choose another member, or let Regent choose: `./regent recover --yes`.',
      });
    if (taskId === null && chosen === undefined && (voteless.length > 0 || areAllMarkedGone))
      return { kind: 'voteless', taskIds: voteless };
    const node = endpoints.find((endpoint) => endpoint.taskId === chosen?.taskId);
    if (node === undefined)
      throw new RegentError(
        'REGENT_ETCD_UNREACHABLE',
        taskId === null
          ? 'no voting member responds; if their hosts are permanently off, mark their agents gone in Mesos and retry'
          : `${taskId} does not answer`,
      );
    signal.throwIfAborted();
    return { kind: 'alone', taskId: node.taskId, revision: await choice.recover(node.taskId, shell.rebuildEtcd(node, signal)) };
  });
}

/**
 * Polls until all members respond or the attempts run out. A briefly unresponsive member may be the most up to date, and a recovery from
 * another member would lose its writes.
 */
async function statusesOfAll(etcd: EtcdCluster, endpoints: readonly ReachableNode[]): Promise<readonly MemberStatus[]> {
  for (let look = 1; ; look += 1) {
    const statuses = await etcd.statuses(endpoints, candidatePollMs);
    if (look === survivorPolls || statuses.length === endpoints.length) return statuses;
  }
}

function votelessOf(statuses: readonly MemberStatus[]): readonly string[] {
  return statuses.filter(({ isLearner }) => isLearner).map(({ taskId }) => taskId);
}

export function defineAddLearnerActor(etcd: EtcdCluster) {
  return effect<void, { endpoints: readonly ReachableNode[]; peerUrl: string }>(async ({ endpoints, peerUrl }, signal) => {
    // An earlier call may have been applied although its response was lost. Check first, so that the member is not added twice.
    const listed = await etcd.members(endpoints);
    if (listed.some(({ peerUrls }) => peerUrls.includes(peerUrl))) return;
    signal.throwIfAborted();
    await etcd.addLearner(endpoints, peerUrl);
  });
}

export function definePromoteMemberActor(etcd: EtcdCluster) {
  return effect<void, Endpoints & { memberId: string }>(({ endpoints, memberId }) => etcd.promote(endpoints, memberId));
}

export function defineRemoveMemberActor(etcd: EtcdCluster) {
  return effect<void, Endpoints & { memberId: string }>(({ endpoints, memberId }) => etcd.remove(endpoints, memberId));
}
