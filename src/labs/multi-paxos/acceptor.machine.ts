/** A Multi-Paxos acceptor. It keeps one promise for all slots and the last accepted proposal of each slot, all on stable storage. */
import { assign, setup } from 'xstate';
import { messageOf, outputsOf, speech } from '../engine/node.ts';
import { mayAccept, mayPromise } from '../paxos/rules.ts';
import type { MultiEvent, Slots } from './messages.ts';

export interface MultiAcceptorContext {
  readonly id: string;
  readonly promised: number;
  readonly accepted: Slots;
}

const { send, say } = outputsOf<MultiAcceptorContext, MultiEvent>();

const refuse = send(({ id, promised }, event) => {
  const { from, number } = messageOf(event, 'prepare', 'accept');
  return [{ type: 'nack', from: id, to: from, number, promised }];
});

export const multiAcceptorMachine = setup({
  types: { context: {} as MultiAcceptorContext, events: {} as MultiEvent, input: {} as { readonly id: string } },
  actions: {
    ...speech,
    promise: assign(({ event }) => ({ promised: messageOf(event, 'prepare').number })),
    accept: assign(({ context, event }) => {
      const { slot, number, value } = messageOf(event, 'accept');
      return { promised: number, accepted: { ...context.accepted, [slot]: { number, value } } };
    }),
  },
  guards: {
    mayPromise: ({ context, event }) => mayPromise({ ...context, accepted: null }, messageOf(event, 'prepare').number),
    mayAccept: ({ context, event }) => mayAccept({ ...context, accepted: null }, messageOf(event, 'accept').number),
  },
}).createMachine({
  id: 'multiAcceptor',
  context: ({ input: { id } }) => ({ id, promised: 0, accepted: {} }),
  initial: 'up',
  states: {
    up: {
      on: {
        prepare: [
          {
            guard: 'mayPromise',
            actions: [
              'promise',
              send(({ id, accepted }, event) => {
                const { from, number } = messageOf(event, 'prepare');
                return [{ type: 'promise', from: id, to: from, number, accepted }];
              }),
              say(({ id, accepted }, event) => {
                const { from, number } = messageOf(event, 'prepare');
                const slots = Object.keys(accepted).join(', ');
                return `${id} promises ${from} all slots under ${number}; it has accepted in ${slots === '' ? 'none' : slots}.`;
              }),
            ],
          },
          { actions: refuse },
        ],
        accept: [
          {
            guard: 'mayAccept',
            actions: [
              'accept',
              send(({ id }, event) => {
                const { from, number, slot, value } = messageOf(event, 'accept');
                return [{ type: 'accepted', from: id, to: from, number, slot, value }];
              }),
            ],
          },
          {
            actions: [
              refuse,
              say(({ id, promised }, event) => {
                const { from, number, slot } = messageOf(event, 'accept');
                return `${id} refuses slot ${slot} of ${from} under ${number}: it has promised ${promised}.`;
              }),
            ],
          },
        ],
        crash: { target: 'down', actions: say(({ id }) => `${id} crashes.`) },
      },
    },
    down: {
      tags: 'down',
      description: 'Messages to it are lost.',
      on: { restart: { target: 'up', actions: say(({ id }) => `${id} restarts.`) } },
    },
  },
});
