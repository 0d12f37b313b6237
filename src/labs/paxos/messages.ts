/** The messages between the four Paxos roles. The receiver's statechart handles each as an event. */
import type { Proposal } from './rules.ts';

interface Bodies {
  readonly request: { readonly value: string };
  readonly prepare: { readonly number: number };
  readonly promise: { readonly number: number; readonly accepted: Proposal | null };
  readonly accept: Proposal;
  readonly accepted: Proposal;
  /** Rejects the request with this `number` and `phase`. `promised` is the acceptor's conflicting promise. */
  readonly nack: { readonly number: number; readonly phase: 'prepare' | 'accept'; readonly promised: number };
  readonly learned: { readonly value: string };
}

interface Addressed {
  readonly from: string;
  readonly to: string;
}

export type PaxosMessage = { [Type in keyof Bodies]: Addressed & Bodies[Type] & { readonly type: Type } }[keyof Bodies];
export type MessageOf<Type extends PaxosMessage['type']> = Extract<PaxosMessage, { type: Type }>;
export type Happening = { readonly type: 'ask' } | { readonly type: 'crash' } | { readonly type: 'restart' };
export type PaxosEvent = PaxosMessage | Happening;

/** Narrows an event to the given message types. Throws on any other type, which would be a bug in the statechart. */
export function messageOf<Type extends PaxosMessage['type']>(event: PaxosEvent, ...types: readonly Type[]): MessageOf<Type> {
  if (!types.some((type) => type === event.type)) throw new Error(`${event.type} is none of ${types.join(', ')}`);
  return event as MessageOf<Type>;
}

/** A node's two outputs, which the lab engine interprets: `send` for messages to other nodes, and `say` for the log. */
export const speech = {
  send: (_args: unknown, _params: { readonly messages: readonly PaxosMessage[] }) => undefined,
  say: (_args: unknown, _params: { readonly sentence: string }) => undefined,
};

interface Args<Context> {
  readonly context: Context;
  readonly event: PaxosEvent;
}

export const sendOf =
  <Context>() =>
  (messages: (context: Context, event: PaxosEvent) => readonly PaxosMessage[]) =>
    ({ type: 'send', params: ({ context, event }: Args<Context>) => ({ messages: messages(context, event) }) }) as const;

export const sayOf =
  <Context>() =>
  (sentence: (context: Context, event: PaxosEvent) => string) =>
    ({ type: 'say', params: ({ context, event }: Args<Context>) => ({ sentence: sentence(context, event) }) }) as const;
