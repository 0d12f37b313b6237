/**
 * Finds the leader of the cluster etcd. A leader counts only if a majority of the voters reports it in the same term, which rules out a
 * partitioned one. Polling is more frequent while there is no leader.
 */
import { assign, enqueueActions, sendParent, setup } from 'xstate';
import { heirAmong, isSameLeadership, settledLeader, silentLeader, type Leader, type MemberStatus } from '../domain/leadership.ts';
import { limits } from './limits.ts';
import { promiseSlot } from './slots.ts';
import type { ReachableNode } from '../domain/observations.ts';
import type { ClusterToWatch, WatchToCluster } from './events.ts';
import { leaderWatchWords as words, type StateMeta } from './words.ts';

interface LeaderWatchContext {
  endpoints: readonly ReachableNode[];
  /** Voting members, silent ones included. */
  voters: number;
  leader: Leader | null;
  /** The leader that was known last. */
  latest: Leader | null;
  /** Whether an election was called because it has ended. */
  hasCalled: boolean;
  statuses: readonly MemberStatus[];
  /** Task ids of the members that answered last and know a leader. */
  healthy: readonly string[];
  /** Task ids of all members that have known a leader, those that came first in front. */
  eldest: readonly string[];
}

export interface Question {
  readonly endpoints: readonly ReachableNode[];
  readonly timeoutMs: number;
  /** Voting members, silent ones included. */
  readonly voters: number;
  /** That is known now. */
  readonly leader: Leader | null;
  /** That was known last. */
  readonly latest: Leader | null;
  /** What the members said last, where all that follows from it was told. */
  readonly known: readonly MemberStatus[];
  /** So often at the most the members are asked until they say something else, with a pause in between. */
  readonly looks: number;
  readonly pauseMs: number;
}

export interface Election {
  readonly voter: MemberStatus & ReachableNode;
  /** The leader that is known to have ended. */
  readonly ended: Leader;
}

/** The answers of the members that answered. */
interface Look {
  readonly output: readonly MemberStatus[];
}

function healthyIn(statuses: readonly MemberStatus[]): readonly string[] {
  return statuses
    .filter((status) => status.leaderId !== '0')
    .map((status) => status.taskId)
    .sort();
}

function addressesOf(endpoints: readonly ReachableNode[]): string {
  return endpoints.map(({ taskId, address }) => `${taskId}@${address}`).join();
}

/** Once the leader has ended: the election that one of the others is to call. */
function electionIn({ latest, hasCalled, statuses, eldest }: LeaderWatchContext, endpoints: readonly ReachableNode[]): Election | null {
  if (latest === null || hasCalled || endpoints.some(({ taskId }) => taskId === latest.taskId)) return null;
  const left = statuses.filter(({ taskId }) => endpoints.some((endpoint) => endpoint.taskId === taskId));
  const voter = heirAmong(left, eldest);
  const address = endpoints.find(({ taskId }) => taskId === voter?.taskId)?.address;
  return voter === undefined || address === undefined ? null : { voter: { ...voter, address }, ended: latest };
}

function leaderIn({ voters, latest }: LeaderWatchContext, statuses: readonly MemberStatus[]): Leader | null {
  return settledLeader(statuses, voters, latest);
}

const machineSetup = setup({
  types: {
    context: {} as LeaderWatchContext,
    events: {} as ClusterToWatch,
    meta: {} as StateMeta,
  },
  actors: {
    /** All that answer in time; fewer where a majority already names another leader than the one that is known. */
    readStatuses: promiseSlot<readonly MemberStatus[], Question>('readStatuses'),
    callElection: promiseSlot<void, Election>('callElection'),
  },
  actions: {
    noteStatuses: assign(({ context: { eldest } }, { output }: Look) => ({
      statuses: output,
      eldest: [...eldest, ...healthyIn(output).filter((taskId) => !eldest.includes(taskId))],
    })),
    noteMembers: assign(({ context: { eldest }, event: { endpoints, voters } }) => ({
      endpoints,
      voters,
      eldest: eldest.filter((taskId) => endpoints.some((endpoint) => endpoint.taskId === taskId)),
    })),
    takeLeader: assign(({ context }) => {
      const leader = leaderIn(context, context.statuses);
      return { leader, latest: leader ?? context.latest, hasCalled: leader === null && context.hasCalled };
    }),
    noteCall: assign({ hasCalled: true }),
    tellSettled: sendParent(({ context }): WatchToCluster =>
      context.leader === null
        ? { type: 'leader.vanished', why: 'it was lost as soon as it was seen' }
        : { type: 'leader.settled', leader: context.leader },
    ),
    tellVanished: sendParent({ type: 'leader.vanished', why: 'no majority of the voters names one' } satisfies WatchToCluster),
    tellSilent: sendParent(({ context }): WatchToCluster => ({
      type: 'leader.silent',
      memberId: silentLeader(context.statuses, context.voters) ?? '',
    })),
    tellHealthy: enqueueActions(({ context, enqueue }) => {
      const healthy = healthyIn(context.statuses);
      if (healthy.join() === context.healthy.join()) return;
      enqueue.assign({ healthy });
      enqueue.sendTo(({ self }) => self._parent!, { type: 'members.healthy', taskIds: healthy } satisfies WatchToCluster);
    }),
  },
  guards: {
    /** The leader that was believed dead when the election was called. */
    leadsOn: ({ context }, { output }: Look) =>
      context.hasCalled && context.leader !== null && isSameLeadership(leaderIn(context, output), context.leader),
    isAsBefore: ({ context }, { output }: Look) =>
      isSameLeadership(leaderIn(context, output), context.leader) && healthyIn(output).join() === context.healthy.join(),
    isSameLeader: ({ context }, { output }: Look) => isSameLeadership(leaderIn(context, output), context.leader),
    isLedInSilence: ({ context }) => silentLeader(context.statuses, context.voters) !== null,
    hasOtherMembers: ({ context, event }) =>
      event.voters !== context.voters || addressesOf(event.endpoints) !== addressesOf(context.endpoints),
    canCallElection: ({ context, event }) => electionIn(context, event.endpoints) !== null,
    hasLeader: ({ context }, { output }: Look) => leaderIn(context, output) !== null,
  },
});

const seen = ({ event: { output } }: { readonly event: Look }): Look => ({ output });
const noteStatuses = { type: 'noteStatuses', params: seen } as const;

/** Asks all members, so often until they say something new, judges what they say, pauses, asks again. */
const look = (pauseMs: number, looks: number) =>
  machineSetup.createStateConfig({
    initial: 'asking',
    states: {
      asking: {
        invoke: {
          id: 'readStatuses',
          src: 'readStatuses',
          input: ({ context }) => ({
            endpoints: context.endpoints,
            timeoutMs: limits.statusTimeoutMs,
            voters: context.voters,
            leader: context.leader,
            latest: context.latest,
            // A look that a new leader has ended early did not tell which members are healthy: the next one is news in any case.
            known: healthyIn(context.statuses).join() === context.healthy.join() ? context.statuses : [],
            looks,
            pauseMs,
          }),
          onDone: [
            {
              guard: { type: 'leadsOn', params: seen },
              target: '#settled',
              reenter: true,
              actions: [noteStatuses, 'tellHealthy', 'takeLeader'],
            },
            { guard: { type: 'isAsBefore', params: seen }, target: 'pausing', actions: noteStatuses },
            { guard: { type: 'isSameLeader', params: seen }, target: 'pausing', actions: [noteStatuses, 'tellHealthy'] },
            // This guard needs only a majority's answers; the next look waits for all members and tells which are healthy.
            {
              guard: { type: 'hasLeader', params: seen },
              target: '#settled',
              reenter: true,
              actions: [noteStatuses, 'takeLeader', 'tellSettled'],
            },
            { target: '#electing', reenter: true, actions: [noteStatuses, 'tellHealthy', 'takeLeader', 'tellVanished'] },
          ],
          onError: { target: 'pausing' },
        },
        // Each look may ask some members first, and then all.
        after: { [looks * (2 * limits.statusTimeoutMs + pauseMs)]: 'pausing' },
      },
      pausing: { after: { [pauseMs]: 'asking' } },
    },
    on: {
      'members.changed': [
        // A look may have missed the leader before its end was told.
        { guard: 'canCallElection', target: '#callingElection', actions: 'noteMembers' },
        // One of the others may have died, for whose answer the look under way would wait.
        { guard: 'hasOtherMembers', target: '.asking', actions: 'noteMembers' },
        { actions: 'noteMembers' },
      ],
    },
  });

export const leaderWatchMachine = machineSetup.createMachine({
  id: 'leaderWatch',
  context: { endpoints: [], voters: 0, leader: null, latest: null, hasCalled: false, statuses: [], healthy: [], eldest: [] },
  initial: 'unknown',
  states: {
    unknown: {
      meta: words.unknown,
      description: 'No etcd member is known yet.',
      on: { 'members.changed': { target: 'electing', actions: 'noteMembers' } },
    },
    electing: {
      id: 'electing',
      meta: words.electing,
      ...look(limits.electingPollMs, 1),
      after: {
        [limits.silentLeaderMs]: [
          { guard: 'isLedInSilence', target: 'electing', reenter: true, actions: 'tellSilent' },
          { target: 'electing', reenter: true },
        ],
      },
    },
    settled: { id: 'settled', meta: words.settled, ...look(limits.settledPollMs, limits.quietLooks) },
    callingElection: {
      id: 'callingElection',
      meta: words.callingElection,
      description: 'The leader has died. A follower is asked to start an election without waiting for its timeout.',
      invoke: {
        id: 'callElection',
        src: 'callElection',
        input: ({ context }) => electionIn(context, context.endpoints)!,
        onDone: 'electing',
        onError: 'electing',
      },
      after: { [limits.statusTimeoutMs]: 'electing' },
      exit: 'noteCall',
      on: { 'members.changed': { actions: 'noteMembers' } },
    },
  },
});
