/**
 * A lab as live actors, for the inspector. A network actor spawns the nodes, collects their messages and delivers them on command. Nodes
 * and moves are those of world.ts, but every message passes through an actor, so that the inspector shows it.
 */
import { assign, enqueueActions, sendParent, setup, type AnyStateMachine, type EventObject } from 'xstate';
import type { LabNode, Envelope, Message, Move } from './world.ts';
import { everyNode, runningTimers } from './world.ts';

export type NetworkEvent =
  | { readonly type: 'sent'; readonly messages: readonly Message[] }
  | { readonly type: 'move'; readonly move: Move };

export interface NetworkContext {
  readonly flying: readonly Envelope[];
  readonly nextEnvelope: number;
}

/** Connects a node: `send` goes to its parent, the network, and `say` goes to `log`. */
function connected(machine: AnyStateMachine, log: (sentence: string) => void): AnyStateMachine {
  return machine.provide({
    actions: {
      send: sendParent((_args: unknown, params: unknown) => ({ type: 'sent', ...(params as object) })),
      say: (_args: unknown, params: unknown) => log((params as { sentence: string }).sentence),
    },
  } as never) as AnyStateMachine;
}

export function networkMachine(nodes: readonly LabNode[], name: string, log: (sentence: string) => void) {
  const actors = Object.fromEntries(nodes.map(({ id, machine }) => [id, connected(machine, log)]));
  return setup({
    types: { context: {} as NetworkContext, events: {} as NetworkEvent },
    actors: actors as Record<string, AnyStateMachine>,
    actions: {
      begin: enqueueActions(({ enqueue }) => {
        for (const { id, input } of nodes) enqueue.spawnChild(id as never, { id, input } as never);
      }),
      take: assign(({ context, event }) => {
        const messages = event.type === 'sent' ? event.messages : [];
        return {
          flying: [...context.flying, ...messages.map((message, k) => ({ id: context.nextEnvelope + k, message }))],
          nextEnvelope: context.nextEnvelope + messages.length,
        };
      }),
      move: enqueueActions(({ enqueue, context, event, self }) => {
        if (event.type !== 'move') return;
        const { move } = event;
        const { flying, nextEnvelope } = context;
        if (move.kind === 'event') {
          const recipients = move.node === everyNode ? nodes.map(({ id }) => id) : [move.node];
          for (const id of recipients) enqueue.sendTo(id, move.event as never);
          return;
        }
        if (move.kind === 'timer') {
          const type = runningTimers(self.getSnapshot().children[move.node]?.getSnapshot() as never).get(move.timer);
          if (type !== undefined) enqueue.sendTo(move.node, { type } as never);
          return;
        }
        const envelope = flying.find(({ id }) => id === move.envelope);
        if (envelope === undefined) return;
        if (move.kind === 'duplicate') {
          enqueue.assign({ flying: [...flying, { id: nextEnvelope, message: envelope.message }], nextEnvelope: nextEnvelope + 1 });
          return;
        }
        enqueue.assign({ flying: flying.filter(({ id }) => id !== envelope.id) });
        if (move.kind === 'deliver') enqueue.sendTo(envelope.message.to, envelope.message as EventObject as never);
      }),
    },
  }).createMachine({
    id: name,
    context: { flying: [], nextEnvelope: 1 },
    entry: 'begin',
    on: { sent: { actions: 'take' }, move: { actions: 'move' } },
  });
}
