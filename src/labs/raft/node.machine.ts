/**
 * One Raft node: follower, candidate and leader (Ongaro and Ousterhout 2014, figure 4), with log replication (section 5.3), the commit rule
 * (5.4.2), crash and restart, and optional pre-vote (Ongaro's dissertation, 9.6). It emits messages through the `send` action. Its timers
 * are infinite delays, which only the lab fires.
 */
import { and, assign, setup } from 'xstate';
import { messageOf, outputsOf, speech, withNode, type MessagesOf } from '../engine/node.ts';
import * as paper from './rules.ts';
import { afterRestart, atTheBeginning, majorityOf, termAt, type Entry, type Stable, type Volatile } from './rules.ts';

/** The rules that a node follows. A mutant replaces one of them. */
export type Rules = Pick<typeof paper, 'mayVote' | 'isUpToDate' | 'hasEntry' | 'merge' | 'committed'> & {
  /** The state that survives a crash. */
  readonly restored: (stable: Stable) => Stable;
};
export const paperRules: Rules = { ...paper, restored: (stable) => stable };

export interface RaftInput {
  readonly id: string;
  /** The other nodes. */
  readonly peers: readonly string[];
  /** Whether the node checks that it could win an election before it raises its term. */
  readonly preVote?: boolean;
  /** The initial stable storage, for scenarios that start from a later state. */
  readonly stable?: Stable;
}

export interface RaftContext {
  readonly id: string;
  readonly peers: readonly string[];
  readonly preVote: boolean;
  readonly stable: Stable;
  readonly volatile: Volatile;
}

interface LastEntry {
  readonly lastIndex: number;
  readonly lastTerm: number;
}
interface Bodies {
  readonly requestVote: LastEntry;
  readonly requestPreVote: LastEntry;
  readonly vote: { readonly granted: boolean };
  readonly preVote: { readonly granted: boolean };
  readonly appendEntries: {
    readonly previousIndex: number;
    readonly previousTerm: number;
    readonly entries: readonly Entry[];
    readonly commitIndex: number;
  };
  /** `matched` is the last index at which the log now matches the leader's, or `null` if the request was refused. */
  readonly appended: { readonly matched: number | null };
}
export type RaftMessage = MessagesOf<Bodies> & { readonly term: number };

export type RaftEvent =
  | RaftMessage
  | { readonly type: 'command'; readonly value: string }
  | { readonly type: 'crash' }
  | { readonly type: 'restart' };

const isMessage = (event: RaftEvent): event is RaftMessage => 'term' in event;

const { send, say } = outputsOf<RaftContext, RaftEvent>();

const lastOf = ({ log }: Stable): LastEntry => ({ lastIndex: log.length, lastTerm: termAt(log, log.length) });

const count = (names: readonly string[]): string => names.join(', ');

/** Creates a node's statechart. The default rules are those of the paper. */
export function raftNode(rules: Rules = paperRules) {
  const node = setup({
    types: { context: {} as RaftContext, events: {} as RaftEvent, input: {} as RaftInput },
    delays: { electionTimeout: Number.POSITIVE_INFINITY, heartbeat: Number.POSITIVE_INFINITY },
    actions: {
      ...speech,
      /** Section 5.1: any message with a later term raises this node's term, which also clears its vote. */
      adoptTerm: assign(({ context, event }) => {
        const { stable } = context;
        if (!isMessage(event) || event.term <= stable.term) return {};
        return { stable: { ...stable, term: event.term, votedFor: null } };
      }),
      noteVote: assign(({ context, event }) => ({
        stable: { ...context.stable, votedFor: messageOf(event, 'requestVote').from },
      })),
      noteLeader: assign(({ context, event }) => ({
        volatile: { ...context.volatile, leader: messageOf(event, 'appendEntries').from },
      })),
      forgetLeader: assign(({ context }) => ({ volatile: { ...context.volatile, leader: null } })),
      forgetOffice: assign(({ context }) => ({ volatile: { ...context.volatile, votes: [], nextIndex: {}, matchIndex: {} } })),
      forgetVolatile: assign(({ context }) => ({ stable: rules.restored(context.stable), volatile: afterRestart })),
      beginPreVote: assign(({ context }) => ({ volatile: { ...context.volatile, leader: null, votes: [context.id] } })),
      beginElection: assign(({ context: { id, stable, volatile } }) => ({
        stable: { ...stable, term: stable.term + 1, votedFor: id },
        volatile: { ...volatile, leader: null, votes: [id] },
      })),
      countVote: assign(({ context, event }) => ({
        volatile: { ...context.volatile, votes: withNode(context.volatile.votes, messageOf(event, 'vote', 'preVote').from) },
      })),
      takeOffice: assign(({ context: { id, peers, stable, volatile } }) => ({
        volatile: {
          ...volatile,
          leader: id,
          votes: [],
          nextIndex: Object.fromEntries(peers.map((peer) => [peer, stable.log.length + 1])),
          matchIndex: Object.fromEntries(peers.map((peer) => [peer, 0])),
        },
      })),
      appendCommand: assign(({ context, event }) => ({
        stable: {
          ...context.stable,
          log: [...context.stable.log, { term: context.stable.term, value: messageOf(event, 'command').value }],
        },
      })),
      takeEntries: assign(({ context, event }) => {
        const { previousIndex, entries, commitIndex } = messageOf(event, 'appendEntries');
        const log = rules.merge(context.stable.log, previousIndex, entries);
        // Commit only up to the entries that this message has verified, because the rest of the log may differ from the leader's.
        const known = Math.min(commitIndex, previousIndex + entries.length);
        return {
          stable: { ...context.stable, log },
          volatile: { ...context.volatile, commitIndex: Math.max(context.volatile.commitIndex, known) },
        };
      }),
      noteMatch: assign(({ context: { stable, volatile, peers }, event }) => {
        const { from, matched } = messageOf(event, 'appended');
        const matchIndex = { ...volatile.matchIndex, [from]: Math.max(volatile.matchIndex[from] ?? 0, matched ?? 0) };
        const nextIndex = { ...volatile.nextIndex, [from]: (matchIndex[from] ?? 0) + 1 };
        const commitIndex = rules.committed(stable, { commitIndex: volatile.commitIndex, matchIndex }, peers.length + 1);
        return { volatile: { ...volatile, matchIndex, nextIndex, commitIndex } };
      }),
      stepBack: assign(({ context: { volatile }, event }) => {
        const { from } = messageOf(event, 'appended');
        const next = Math.max((volatile.matchIndex[from] ?? 0) + 1, (volatile.nextIndex[from] ?? 1) - 1);
        return { volatile: { ...volatile, nextIndex: { ...volatile.nextIndex, [from]: next } } };
      }),
    },
    guards: {
      hasNewerTerm: ({ context, event }) => isMessage(event) && event.term > context.stable.term,
      isStale: ({ context, event }) => isMessage(event) && event.term < context.stable.term,
      mayVote: ({ context, event }) => rules.mayVote(context.stable, messageOf(event, 'requestVote')),
      mayPreVote: ({ context, event }) => {
        const request = messageOf(event, 'requestPreVote');
        const { stable, volatile } = context;
        return volatile.leader === null && request.term > stable.term && rules.isUpToDate(stable.log, request.lastIndex, request.lastTerm);
      },
      isVote: ({ context, event }) => {
        const { term, granted, type } = messageOf(event, 'vote', 'preVote');
        return granted && term === context.stable.term + (type === 'preVote' ? 1 : 0);
      },
      completesMajority: ({ context, event }) =>
        withNode(context.volatile.votes, messageOf(event, 'vote', 'preVote').from).length >= majorityOf(context.peers.length + 1),
      hasPrevious: ({ context, event }) => {
        const { previousIndex, previousTerm } = messageOf(event, 'appendEntries');
        return rules.hasEntry(context.stable.log, previousIndex, previousTerm);
      },
      isOfThisTerm: ({ context, event }) => isMessage(event) && event.term === context.stable.term,
      isMatched: ({ event }) => messageOf(event, 'appended').matched !== null,
      asksFirst: ({ context }) => context.preVote,
    },
  });

  const ask = (type: 'requestVote' | 'requestPreVote') =>
    send(({ id, peers, stable }) => {
      const term = type === 'requestVote' ? stable.term : stable.term + 1;
      return peers.map((to) => ({ type, from: id, to, term, ...lastOf(stable) }));
    });
  const answer = (type: 'vote' | 'preVote', granted: boolean) =>
    send(({ id, stable }, event) => {
      const request = messageOf(event, 'requestVote', 'requestPreVote');
      const term = type === 'preVote' && granted ? request.term : stable.term;
      return [{ type, from: id, to: request.from, term, granted }];
    });
  const acknowledge = (isTaken: boolean) =>
    send(({ id, stable }, event) => {
      const { from, previousIndex, entries } = messageOf(event, 'appendEntries');
      const matched = isTaken ? previousIndex + entries.length : null;
      return [{ type: 'appended', from: id, to: from, term: stable.term, matched }];
    });
  const replicate = send((context) => context.peers.map((to) => entriesFor(context, to)));
  const replicateAgain = send((context, event) => [entriesFor(context, messageOf(event, 'appended').from)]);
  const refusesVote = say(({ id, stable: { term, votedFor } }, event) => {
    const { from, term: asked } = messageOf(event, 'requestVote');
    const isFree = votedFor === null || votedFor === from;
    const why = isFree ? `the log of ${from} is behind` : `its vote in term ${term} went to ${votedFor}`;
    return `${id} refuses ${from} its vote: ${asked < term ? `term ${asked} is over` : why}.`;
  });
  const stepsDown = say(({ id, stable }) => `${id} sees term ${stable.term} and becomes a follower.`);

  return node.createMachine({
    id: 'raft',
    context: ({ input: { id, peers, preVote = false, stable = atTheBeginning } }) => ({
      id,
      peers,
      preVote,
      stable,
      volatile: afterRestart,
    }),
    initial: 'up',
    states: {
      up: {
        initial: 'follower',
        on: {
          crash: { target: 'down', actions: ['forgetVolatile', say(({ id }) => `${id} crashes and loses its volatile state.`)] },
          requestVote: [
            {
              guard: 'mayVote',
              target: '.follower',
              actions: [
                'adoptTerm',
                'noteVote',
                answer('vote', true),
                say(({ id, stable }) => `${id} votes for ${stable.votedFor ?? '?'} in term ${stable.term}.`),
              ],
            },
            { guard: 'hasNewerTerm', target: '.follower', actions: ['adoptTerm', answer('vote', false), stepsDown] },
            { actions: [answer('vote', false), refusesVote] },
          ],
          requestPreVote: [{ guard: 'mayPreVote', actions: answer('preVote', true) }, { actions: answer('preVote', false) }],
          appendEntries: [
            {
              guard: 'isStale',
              actions: [acknowledge(false), say(({ id, stable }) => `${id} refuses: the leader's term is older than ${stable.term}.`)],
            },
            {
              guard: 'hasPrevious',
              target: '.follower',
              actions: ['adoptTerm', 'noteLeader', 'takeEntries', acknowledge(true)],
            },
            {
              target: '.follower',
              actions: [
                'adoptTerm',
                'noteLeader',
                acknowledge(false),
                say(({ id }, event) => `${id} does not have entry ${messageOf(event, 'appendEntries').previousIndex} of the leader's log.`),
              ],
            },
          ],
          vote: { guard: 'hasNewerTerm', target: '.follower', actions: ['adoptTerm', stepsDown] },
          preVote: { guard: 'hasNewerTerm', target: '.follower', actions: ['adoptTerm', stepsDown] },
          appended: { guard: 'hasNewerTerm', target: '.follower', actions: ['adoptTerm', stepsDown] },
        },
        states: {
          follower: {
            entry: 'forgetOffice',
            // A later term alone does not reset the election timer; only granting a vote or a leader's message does (section 5.2).
            on: {
              requestVote: {
                guard: ({ context, event }) => !rules.mayVote(context.stable, event),
                actions: ['adoptTerm', answer('vote', false), refusesVote],
              },
              vote: { guard: 'hasNewerTerm', actions: 'adoptTerm' },
              appended: { guard: 'hasNewerTerm', actions: 'adoptTerm' },
            },
            after: { electionTimeout: [{ guard: 'asksFirst', target: 'preCandidate' }, { target: 'candidate' }] },
          },
          preCandidate: {
            description: 'Pre-vote: asks whether it would be elected, without raising its term.',
            entry: [
              'beginPreVote',
              ask('requestPreVote'),
              say(({ id, stable }) => `${id} asks whether it would be elected in term ${stable.term + 1}.`),
            ],
            on: {
              preVote: [
                { guard: and(['isVote', 'completesMajority']), target: 'candidate' },
                { guard: 'isVote', actions: 'countVote' },
                { guard: 'hasNewerTerm', target: 'follower', actions: ['adoptTerm', stepsDown] },
              ],
            },
            after: { electionTimeout: { target: 'preCandidate', reenter: true } },
          },
          candidate: {
            entry: [
              'beginElection',
              ask('requestVote'),
              say(({ id, stable }) => `${id} stands for election in term ${stable.term} and votes for itself.`),
            ],
            on: {
              vote: [
                { guard: and(['isVote', 'completesMajority']), target: 'leader', actions: 'countVote' },
                { guard: 'isVote', actions: 'countVote' },
                { guard: 'hasNewerTerm', target: 'follower', actions: ['adoptTerm', stepsDown] },
              ],
            },
            after: {
              electionTimeout: {
                target: 'candidate',
                reenter: true,
                actions: say(({ id, stable }) => `${id} won no majority in term ${stable.term}.`),
              },
            },
          },
          leader: {
            tags: 'leader',
            entry: [
              say(({ id, stable, volatile }) => `${id} leads term ${stable.term} with the votes of ${count(volatile.votes)}.`),
              'takeOffice',
            ],
            initial: 'replicating',
            on: {
              command: {
                target: '.replicating',
                actions: [
                  'appendCommand',
                  say(
                    ({ id, stable }) =>
                      `${id} appends "${stable.log.at(-1)?.value ?? '?'}" as entry ${stable.log.length} of term ${stable.term}.`,
                  ),
                ],
              },
              appended: [
                { guard: 'hasNewerTerm', target: 'follower', actions: ['adoptTerm', stepsDown] },
                { guard: and(['isOfThisTerm', 'isMatched']), actions: 'noteMatch' },
                { guard: 'isOfThisTerm', actions: ['stepBack', replicateAgain] },
              ],
            },
            states: {
              replicating: { entry: replicate, after: { heartbeat: { target: 'replicating', reenter: true } } },
            },
          },
        },
      },
      down: {
        tags: 'down',
        description: 'Messages to it are lost.',
        on: {
          restart: {
            target: 'up',
            actions: say(({ id, stable }) => `${id} restarts from its disk, in term ${stable.term}.`),
          },
        },
      },
    },
  });
}

/** The next `appendEntries` for a follower. Without new entries it is a heartbeat. */
function entriesFor({ id, stable, volatile }: RaftContext, to: string): Extract<RaftMessage, { type: 'appendEntries' }> {
  const previousIndex = (volatile.nextIndex[to] ?? 1) - 1;
  return {
    type: 'appendEntries',
    from: id,
    to,
    term: stable.term,
    previousIndex,
    previousTerm: termAt(stable.log, previousIndex),
    entries: stable.log.slice(previousIndex),
    commitIndex: volatile.commitIndex,
  };
}
