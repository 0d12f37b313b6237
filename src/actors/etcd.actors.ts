/** Actors that call the cluster etcd, which runs inside the containers. */
import { RegentError } from '../domain/errors.ts';
import {
  chooseSuccessor,
  isSameLeadership,
  isSameStatuses,
  settledLeader,
  membersToPoll,
  type Leader,
  type MemberStatus,
} from '../domain/etcd/leadership.ts';
import type { ListedMember } from '../domain/etcd/membership.ts';
import type { ReachableNode } from '../domain/mesos/observations.ts';
import type { EtcdCluster } from '../ports/etcd-cluster.ts';
import type { NodeShell } from '../ports/node-shell.ts';
import { effect } from './effect.ts';

/** Timeout of one status poll of the candidates for a leadership transfer or a recovery. */
export const candidatePollMs = 1_000;

export type Endpoints = { readonly endpoints: readonly ReachableNode[] };

interface StatusPoll extends Endpoints {
  readonly timeoutMs: number;
  readonly voters: number;
  /** The current leader, or `null` if there is none. `latest` is the last known leader, even if it has since been lost. */
  readonly leader: Leader | null;
  readonly latest: Leader | null;
  /** The statuses that the statechart already has. A poll that matches them is not reported. */
  readonly known: readonly MemberStatus[];
  /** The maximum number of polls, `pauseMs` apart. The last one queries all members. */
  readonly maxPolls: number;
  readonly pauseMs: number;
}

/** Resolves after `ms`. It may reject once the signal aborts, because nothing awaits it then. */
export type Pause = (ms: number, signal: AbortSignal) => Promise<unknown>;

/**
 * Polls the members until a status changes, at most `maxPolls` times. Looping here spares the statechart an event for each unchanged poll.
 * In a healthy cluster, all polls but the last query only the leader and one follower.
 */
export function defineReadStatusesActor(etcd: EtcdCluster, pause: Pause) {
  return effect<readonly MemberStatus[], StatusPoll>(
    async ({ endpoints, timeoutMs, voters, leader, latest, known, maxPolls, pauseMs }, signal) => {
      const hasChanged = (answer: MemberStatus): boolean => !known.some((before) => isSameStatuses([answer], [before]));
      const isUnchanged = async (turn: number): Promise<boolean> => {
        const witnesses = membersToPoll(known, endpoints.length, turn);
        const asked = endpoints.filter(({ taskId }) => witnesses.some((witness) => witness.taskId === taskId));
        if (asked.length === 0) return false;
        return isSameStatuses(await etcd.statuses(asked, timeoutMs, (some) => some.some(hasChanged)), witnesses);
      };
      for (let poll = 1; ; poll += 1) {
        if (poll >= maxPolls || !(await isUnchanged(poll))) {
          // Return as soon as a majority reports a new leader, so that an unresponsive member does not delay the failover.
          const answers = await etcd.statuses(endpoints, timeoutMs, (some) => {
            const found = settledLeader(some, voters, latest);
            return found !== null && !isSameLeadership(found, leader);
          });
          if (poll >= maxPolls || !isSameStatuses(answers, known)) return answers;
        }
        await pause(pauseMs, signal);
        signal.throwIfAborted();
      }
    },
  );
}

/** Asks a follower to start an election now. A failure is harmless: the normal election timeout then applies. */
export function defineCallElectionActor(etcd: EtcdCluster) {
  return effect<void, { voter: MemberStatus & ReachableNode; deadLeader: Leader }>(({ voter, deadLeader }) =>
    etcd.callElection(voter, deadLeader),
  );
}

export function defineMembershipActors(etcd: EtcdCluster) {
  return {
    listMembers: effect<readonly ListedMember[], Endpoints>(({ endpoints }) => etcd.members(endpoints)),

    addLearner: effect<void, Endpoints & { peerUrl: string }>(async ({ endpoints, peerUrl }, signal) => {
      // An earlier call may have been applied although its response was lost. Check first, so that the member is not added twice.
      const listed = await etcd.members(endpoints);
      if (listed.some(({ peerUrls }) => peerUrls.includes(peerUrl))) return;
      signal.throwIfAborted();
      await etcd.addLearner(endpoints, peerUrl);
    }),

    promoteMember: effect<void, Endpoints & { memberId: string }>(({ endpoints, memberId }) => etcd.promote(endpoints, memberId)),

    removeMember: effect<void, Endpoints & { memberId: string }>(({ endpoints, memberId }) => etcd.remove(endpoints, memberId)),
  };
}

/**
 * Transfers the leadership to a responsive voter that is not listed in `avoid`, preferably one whose standby Jupyter is ready. Rejects if
 * there is no such voter, or if the transfer fails.
 */
export function defineTransferLeadershipActor(etcd: EtcdCluster, shell: NodeShell) {
  return effect<void, { leader: ReachableNode; avoid: readonly string[] }>(async ({ leader, avoid }, signal) => {
    const others = (await etcd.members([leader])).filter(
      ({ name, isLearner }) => !isLearner && name !== '' && name !== leader.taskId && !avoid.includes(name),
    );
    const endpoints = others.flatMap(({ name, peerUrls: [url] }) =>
      url === undefined ? [] : [{ taskId: name, address: new URL(url).hostname }],
    );
    const statuses = await etcd.statuses(endpoints, candidatePollMs);
    const followers = statuses.filter(({ leaderId }) => leaderId !== '0');
    const candidates = endpoints.filter(({ taskId }) => followers.length > 1 && followers.some((status) => status.taskId === taskId));
    const isReady = await Promise.all(candidates.map((node) => shell.isStandbyReady(node, signal).catch(() => false)));
    const ready = candidates.flatMap(({ taskId }, k) => (isReady[k] === true ? taskId : []));
    const next = chooseSuccessor(followers, ready);
    if (next === undefined)
      throw new RegentError('REGENT_NO_OTHER_VOTER', `no voting member other than ${leader.taskId} responds`, {
        next: 'Regent retries automatically.',
      });
    signal.throwIfAborted();
    await etcd.moveLeader(leader, next.memberId);
  });
}
