/** The model of the leader watch. */
import assert from 'node:assert/strict';
import { settledLeader, type Leader, type MemberStatus } from '../../../src/domain/etcd/leadership.ts';
import { leaderWatchMachine, type Election, type StatusPoll } from '../../../src/machines/etcd/leader-watch.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { describeStatechart, fewTimings } from './statechart.ts';

const nodes = ['a', 'b', 'c'].map((taskId, k) => ({ taskId, address: `10.0.0.${k + 1}` }));

/** The statuses of three members while `leader` leads in `term`. Those in `silent` do not respond, and those in `lost` know no leader. */
function statuses(leader: string, term: string, { silent = '', lost = '' } = {}): readonly MemberStatus[] {
  return ['a', 'b', 'c']
    .filter((taskId) => !silent.includes(taskId))
    .map((taskId) => ({
      taskId,
      memberId: `m-${taskId}`,
      leaderId: lost.includes(taskId) ? '0' : `m-${leader}`,
      raftTerm: term,
      isLearner: false,
    }));
}

const polls: readonly (readonly MemberStatus[])[] = [
  statuses('a', '2'),
  statuses('b', '2'),
  statuses('b', '3'),
  statuses('a', '4'),
  statuses('a', '2', { silent: 'bc' }),
  statuses('a', '2', { silent: 'c' }),
  statuses('a', '2', { silent: 'a' }),
  statuses('a', '2', { lost: 'abc' }),
  [],
];

const isLongWait = (name: string): boolean => /electing after unresponsiveLeaderMs/.test(name);

interface Context {
  leader: Leader | null;
  latest: Leader | null;
  hasTriggeredElection: boolean;
  healthy: readonly string[];
  voters: number;
  statuses: readonly MemberStatus[];
  endpoints: typeof nodes;
  oldestFirst: readonly string[];
}

function intervalMs(hasLeader: boolean, { endpoints, oldestFirst }: Context): number {
  if (!hasLeader) return limits.electingPollMs;
  return endpoints.some(({ taskId }) => !oldestFirst.includes(taskId)) ? limits.joiningPollMs : limits.settledPollMs;
}

describeStatechart(leaderWatchMachine, {
  inputs: [undefined],
  events: () => [
    { type: 'members.changed', endpoints: nodes.slice(0, 1), voters: 3 },
    { type: 'members.changed', endpoints: nodes, voters: 3 },
  ],
  answers: { readStatuses: () => polls, callElection: () => [undefined] },
  shape: ({ leader, latest, hasTriggeredElection, healthy, voters, statuses, endpoints, oldestFirst }: Context) => [
    leader,
    latest,
    hasTriggeredElection,
    healthy,
    voters,
    statuses,
    endpoints,
    oldestFirst.toSorted(),
  ],
  maxTimings: fewTimings,
  silent: {
    ...Object.fromEntries(
      [
        'electing.pollingMembers after electingReadMs',
        'settled.pollingMembers after settledReadMs',
        'electing.pollingMembers when readStatuses fails',
        'settled.pollingMembers when readStatuses fails',
      ].map((how) => [
        `leaderWatch.${how}`,
        'it is asked again within a quarter of a second; that no leader is seen is told after some seconds',
      ]),
    ),
    ...Object.fromEntries(
      ['after statusTimeoutMs', 'when callElection fails'].map((how) => [
        `callingElection ${how}`,
        'the members elect by themselves after their election timeout',
      ]),
    ),
  },
  impossible: {
    'leaderWatch.settled.pollingMembers when readStatuses is done (1)':
      'from the call for an election on until a leader is found the watch is electing',
  },
  rests: ['awaitingMembers'],
  laws: {
    'reports the leader of a majority once, and its loss as soon as no majority names one': () => {
      let told: string | null = null;
      let latest: Leader | null = null;
      return ({ move, answered, told: events }) => {
        const said = events.filter(({ type }) => type === 'leader.settled' || type === 'leader.vanished');
        if (move?.kind !== 'answer' || answered?.slot !== 'readStatuses') return assert.deepEqual(said, []);
        const leader = settledLeader(move.output as readonly MemberStatus[], 3, latest);
        latest = leader ?? latest;
        const name = leader === null ? null : `${leader.taskId} in ${leader.raftTerm}`;
        if (name === told) return assert.deepEqual(said, []);
        told = name;
        assert.equal(said.length, 1);
        if (leader === null) return assert.equal(said[0]?.type, 'leader.vanished');
        assert.deepEqual(said[0], { type: 'leader.settled', leader });
      };
    },
    'reports the healthy members only when they change': () => {
      let told = '';
      return ({ move, answered, told: events }) => {
        const said = events.filter(({ type }) => type === 'members.healthy');
        if (move?.kind !== 'answer' || answered?.slot !== 'readStatuses') return assert.deepEqual(said, []);
        // A poll that returned early with a majority says nothing about the other members.
        if (events.some(({ type }) => type === 'leader.settled')) return assert.deepEqual(said, []);
        const healthy = (move.output as readonly MemberStatus[]).filter(({ leaderId }) => leaderId !== '0').map(({ taskId }) => taskId);
        assert.deepEqual(
          said.map((event) => event['taskIds']),
          healthy.join() === told ? [] : [healthy],
        );
        told = healthy.join();
      };
    },
    'reports an unresponsive leader that a majority follows, after the timeout': () => {
      let looked: readonly MemberStatus[] = [];
      return ({ move, answered, told: events, taken }) => {
        if (move?.kind === 'answer' && answered?.slot === 'readStatuses') looked = move.output as readonly MemberStatus[];
        const said = events.filter(({ type }) => type === 'leader.silent');
        const isLong = taken.some((name) => isLongWait(name));
        const isSilent = looked.length === 2 && looked.every(({ leaderId, memberId }) => leaderId === 'm-a' && memberId !== 'm-a');
        assert.deepEqual(said, isLong && isSilent ? [{ type: 'leader.silent', memberId: 'm-a' }] : []);
      };
    },
    'polls the current members, with the status timeout and the last reported statuses': () => {
      let endpoints: unknown = [];
      return ({ move, started, to }) => {
        if (move?.kind === 'event') endpoints = move.event['endpoints'];
        const { leader, latest } = to.context as Context;
        for (const { slot, input } of started)
          if (slot === 'readStatuses') {
            const { known, maxPolls, pauseMs, ...asked } = input as StatusPoll;
            assert.deepEqual(asked, { endpoints, timeoutMs: limits.statusTimeoutMs, voters: 3, leader, latest });
            const { statuses, healthy } = to.context as Context;
            const knowing = statuses.filter(({ leaderId }) => leaderId !== '0').map(({ taskId }) => taskId);
            const isTold = knowing.join() === healthy.join();
            assert.deepEqual(known, isTold ? statuses : []);
            // Polls are not batched while there is no leader.
            assert.equal(maxPolls, to.matches('settled') ? limits.unchangedPolls : 1);
            assert.equal(pauseMs, intervalMs(to.matches('settled'), to.context as Context));
          }
      };
    },
    'triggers one election as soon as the leader has died, and only then': () => {
      let latest: Leader | null = null;
      return ({ move, started, from, to }) => {
        const deadLeader = latest;
        const { leader } = to.context as Context;
        // Members that have not noticed the leader's death still report it, which must not count as a new leader.
        if (leader !== (from.context as Context).leader) latest = leader ?? latest;
        const calls = started.filter(({ slot }) => slot === 'callElection').map(({ input }) => input as Election);
        if (move?.kind !== 'event' || deadLeader === null || from.matches('callingElection')) return assert.deepEqual(calls, []);
        const endpoints = move.event['endpoints'] as typeof nodes;
        const others = (from.context as Context).statuses.filter(({ taskId }) => endpoints.some((node) => node.taskId === taskId));
        const isDue = endpoints.every(({ taskId }) => taskId !== deadLeader.taskId) && others.length > 0;
        assert.equal(calls.length, isDue ? 1 : 0);
        for (const call of calls) {
          assert.deepEqual(call.deadLeader, deadLeader);
          assert.equal(endpoints.find(({ taskId }) => taskId === call.voter.taskId)?.address, call.voter.address);
        }
        if (isDue) latest = null;
      };
    },
    'a poll in flight restarts only if the members change': () => {
      let endpoints = '[]';
      return ({ move, started, stopped, to }) => {
        if (move?.kind !== 'event') return;
        const isOther = JSON.stringify(move.event['endpoints']) !== endpoints;
        endpoints = JSON.stringify(move.event['endpoints']);
        if (to.matches('callingElection')) return;
        assert.equal(started.length, isOther ? 1 : 0);
        if (!isOther) assert.deepEqual(stopped, []);
      };
    },
    'polls at a shorter interval while there is no leader, or a member is starting': () => {
      let pausedAtMs: number | null = null;
      return ({ started, atMs, to, move, taken }) => {
        if (taken.some(isLongWait)) pausedAtMs = null;
        if (started.length > 0) {
          if (pausedAtMs !== null && move?.kind === 'wait') {
            assert.equal(atMs - pausedAtMs, intervalMs(to.matches('settled'), to.context as Context));
          }
          pausedAtMs = null;
        } else if (pausedAtMs === null && (to.matches({ settled: 'awaitingNextPoll' }) || to.matches({ electing: 'awaitingNextPoll' }))) pausedAtMs = atMs;
      };
    },
  },
});
