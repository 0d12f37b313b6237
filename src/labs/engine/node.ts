/** What the statecharts of all nodes share: the form of their messages, and their two outputs. */
import type { EventObject } from 'xstate';
import type { Message } from './world.ts';

/** One message type for each key of `Bodies`. */
export type MessagesOf<Bodies> = { [Type in keyof Bodies]: Omit<Message, 'type'> & Bodies[Type] & { readonly type: Type } }[keyof Bodies];

/** Narrows an event to the given types. Throws on any other type, which would be a bug in the statechart. */
export function messageOf<Event extends EventObject, Type extends Event['type']>(
  event: Event,
  ...types: readonly Type[]
): Extract<Event, { type: Type }> {
  if (!types.some((type) => type === event.type)) throw new Error(`${event.type} is none of ${types.join(', ')}`);
  return event as Extract<Event, { type: Type }>;
}

/** A node's outputs are no-ops, whose parameters the engine reads: `send` for messages to other nodes, and `say` for the log. */
export const speech = {
  send: (_args: unknown, _params: { readonly messages: readonly Message[] }) => undefined,
  say: (_args: unknown, _params: { readonly sentence: string }) => undefined,
};

/** Builders of the `speech` actions, for one statechart. */
export function outputsOf<Context, Event, Sent extends Message = Extract<Event, Message>>() {
  type Args = { readonly context: Context; readonly event: Event };
  return {
    send: (messages: (context: Context, event: Event) => readonly Sent[]) =>
      ({ type: 'send', params: ({ context, event }: Args) => ({ messages: messages(context, event) }) }) as const,
    say: (sentence: (context: Context, event: Event) => string) =>
      ({ type: 'say', params: ({ context, event }: Args) => ({ sentence: sentence(context, event) }) }) as const,
  };
}

/** Adds a node to a set of nodes. The set is sorted, so that the search merges states that differ only in the order of arrival. */
export const withNode = (ids: readonly string[], id: string): readonly string[] => (ids.includes(id) ? ids : [...ids, id].toSorted());
