/** A Paxos acceptor. It responds to prepare and accept requests, and with stable storage keeps its promise across crashes. */
import { assign, setup } from 'xstate';
import { messageOf, outputsOf, speech } from '../engine/node.ts';
import type { PaxosEvent } from './messages.ts';
import * as paper from './rules.ts';
import { emptyBallot, type Ballot } from './rules.ts';

export interface AcceptorRules {
  readonly mayPromise: typeof paper.mayPromise;
  readonly mayAccept: typeof paper.mayAccept;
  /** The acceptor's state after a promise; `accepting` gives the state after an acceptance. */
  readonly promising: (ballot: Ballot, number: number) => Ballot;
  readonly accepting: (ballot: Ballot, proposal: paper.Proposal) => Ballot;
  /** The state that survives a crash. */
  readonly restored: (ballot: Ballot) => Ballot;
}

export const paperAcceptor: AcceptorRules = {
  mayPromise: paper.mayPromise,
  mayAccept: paper.mayAccept,
  promising: (ballot, number) => ({ ...ballot, promised: number }),
  accepting: (_ballot, { number, value }) => ({ promised: number, accepted: { number, value } }),
  restored: (ballot) => ballot,
};
/** Loses its promise and accepted proposal in a crash, which is unsafe (Lamport 2001, section 2.4). */
export const withoutStableStorage: AcceptorRules = { ...paperAcceptor, restored: () => emptyBallot };

export interface AcceptorContext {
  readonly id: string;
  readonly learners: readonly string[];
  readonly ballot: Ballot;
}

const { send, say } = outputsOf<AcceptorContext, PaxosEvent>();

export function acceptor(rules: AcceptorRules = paperAcceptor) {
  return setup({
    types: {
      context: {} as AcceptorContext,
      events: {} as PaxosEvent,
      input: {} as { readonly id: string; readonly learners: readonly string[] },
    },
    actions: {
      ...speech,
      promise: assign(({ context, event }) => ({ ballot: rules.promising(context.ballot, messageOf(event, 'prepare').number) })),
      accept: assign(({ context, event }) => ({ ballot: rules.accepting(context.ballot, messageOf(event, 'accept')) })),
      restore: assign(({ context }) => ({ ballot: rules.restored(context.ballot) })),
    },
    guards: {
      mayPromise: ({ context, event }) => rules.mayPromise(context.ballot, messageOf(event, 'prepare').number),
      mayAccept: ({ context, event }) => rules.mayAccept(context.ballot, messageOf(event, 'accept').number),
      hasAccepted: ({ context }) => context.ballot.accepted !== null,
      hasPromised: ({ context }) => context.ballot.promised > 0,
    },
  }).createMachine({
    id: 'acceptor',
    context: ({ input }) => ({ ...input, ballot: emptyBallot }),
    initial: 'up',
    states: {
      up: {
        initial: 'deciding',
        on: {
          prepare: [
            {
              guard: 'mayPromise',
              target: '.deciding',
              actions: [
                send(({ id, ballot }, event) => {
                  const { from, number } = messageOf(event, 'prepare');
                  return [{ type: 'promise', from: id, to: from, number, accepted: ballot.accepted }];
                }),
                'promise',
                say(({ id, ballot: { accepted } }, event) => {
                  const { from, number } = messageOf(event, 'prepare');
                  const description =
                    accepted === null ? 'it has accepted nothing' : `it has accepted "${accepted.value}" under ${accepted.number}`;
                  return `${id} promises ${from} to accept nothing below ${number}; ${description}.`;
                }),
              ],
            },
            {
              actions: [
                send(({ id, ballot }, event) => {
                  const { from, number } = messageOf(event, 'prepare');
                  return [{ type: 'nack', from: id, to: from, number, phase: 'prepare', promised: ballot.promised }];
                }),
                say(({ id, ballot }, event) => {
                  const { from, number } = messageOf(event, 'prepare');
                  return `${id} refuses ${from} the number ${number}: it has promised ${ballot.promised}.`;
                }),
              ],
            },
          ],
          accept: [
            {
              guard: 'mayAccept',
              target: '.deciding',
              actions: [
                'accept',
                send(({ id, learners }, event) => {
                  const { from, number, value } = messageOf(event, 'accept');
                  return [from, ...learners].map((to) => ({ type: 'accepted', from: id, to, number, value }));
                }),
                say(({ id }, event) => {
                  const { number, value } = messageOf(event, 'accept');
                  return `${id} accepts "${value}" under ${number}.`;
                }),
              ],
            },
            {
              actions: [
                send(({ id, ballot }, event) => {
                  const { from, number } = messageOf(event, 'accept');
                  return [{ type: 'nack', from: id, to: from, number, phase: 'accept', promised: ballot.promised }];
                }),
                say(({ id, ballot }, event) => {
                  const { from, number, value } = messageOf(event, 'accept');
                  return `${id} refuses "${value}" of ${from} under ${number}: it has promised ${ballot.promised}.`;
                }),
              ],
            },
          ],
          crash: { target: 'down', actions: say(({ id }) => `${id} crashes.`) },
        },
        states: {
          deciding: {
            always: [{ guard: 'hasAccepted', target: 'accepted' }, { guard: 'hasPromised', target: 'promised' }, { target: 'free' }],
          },
          free: {},
          promised: {},
          accepted: {},
        },
      },
      down: {
        tags: 'down',
        description: 'Messages to it are lost.',
        on: {
          restart: {
            target: 'up',
            actions: [
              'restore',
              say(({ id, ballot: { promised } }) => {
                return promised === 0 ? `${id} restarts without a promise.` : `${id} restarts and keeps its promise of ${promised}.`;
              }),
            ],
          },
        },
      },
    },
  });
}
