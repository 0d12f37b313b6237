/** The messages between the four Paxos roles. The receiver's statechart handles each as an event. */
import type { MessagesOf } from '../engine/node.ts';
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

export type PaxosMessage = MessagesOf<Bodies>;
export type Happening = { readonly type: 'ask' } | { readonly type: 'crash' } | { readonly type: 'restart' };
export type PaxosEvent = PaxosMessage | Happening;
