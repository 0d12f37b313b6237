/** The messages of Multi-Paxos, which runs single-decree Paxos for each slot and shares one prepare phase among all slots. */
import type { MessagesOf } from '../engine/node.ts';
import type { Proposal } from '../paxos/rules.ts';

/** The last accepted proposal, by slot. */
export type Slots = Readonly<Record<number, Proposal>>;

interface Bodies {
  readonly prepare: { readonly number: number };
  readonly promise: { readonly number: number; readonly accepted: Slots };
  readonly accept: Proposal & { readonly slot: number };
  readonly accepted: Proposal & { readonly slot: number };
  readonly nack: { readonly number: number; readonly promised: number };
}

export type MultiMessage = MessagesOf<Bodies>;
export type MultiEvent =
  | MultiMessage
  | { readonly type: 'stand' }
  | { readonly type: 'command'; readonly value: string }
  | { readonly type: 'crash' }
  | { readonly type: 'restart' };
