/** A Paxos client. It asks its proposer for a value, and a learner notifies it of the chosen one. */
import { assign, setup } from 'xstate';
import { messageOf, outputsOf, speech } from '../engine/node.ts';
import type { PaxosEvent } from './messages.ts';

export interface ClientContext {
  readonly id: string;
  readonly proposer: string;
  readonly value: string;
  readonly told: string | null;
}

const { send, say } = outputsOf<ClientContext, PaxosEvent>();

export const clientMachine = setup({
  types: { context: {} as ClientContext, events: {} as PaxosEvent, input: {} as Omit<ClientContext, 'told'> },
  actions: {
    ...speech,
    noteOutcome: assign(({ event }) => ({ told: messageOf(event, 'learned').value })),
    forgetOutcome: assign(() => ({ told: null })),
  },
}).createMachine({
  id: 'client',
  context: ({ input }) => ({ ...input, told: null }),
  initial: 'idle',
  on: { crash: { target: '.down', actions: ['forgetOutcome', say(({ id }) => `${id} crashes.`)] } },
  states: {
    idle: {
      tags: 'idle',
      on: {
        ask: {
          target: 'waiting',
          actions: [
            send(({ id, proposer, value }) => [{ type: 'request', from: id, to: proposer, value }]),
            say(({ id, proposer, value }) => `${id} asks ${proposer} for "${value}".`),
          ],
        },
      },
    },
    waiting: {
      on: {
        learned: {
          target: 'told',
          actions: [
            'noteOutcome',
            say(({ id, told, value }) => `${id} learns that "${told}" is chosen${told === value ? '' : ', not its own'}.`),
          ],
        },
      },
    },
    told: {},
    down: { tags: 'down', on: { restart: 'idle' } },
  },
});
