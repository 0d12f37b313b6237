/** The messages of the routing lab. */
import type { FollowerCommand, FollowerInput } from '../../domain/jupyter/route-follower.ts';
import type { JupyterRoute } from '../../domain/jupyter/jupyter-route.ts';
import type { LeaseProof } from '../../domain/jupyter/lease-proof.ts';
import type { MessagesOf } from '../engine/node.ts';

/** A gateway can have two requests pending: `ask` for its lease or the route, and `put` for its report. */
export type Channel = 'ask' | 'put';

interface Bodies {
  /** A gateway's request, which wraps a command from `follow`. */
  readonly question: {
    readonly channel: Channel;
    /** Number of requests that were abandoned before this one. The response echoes it, so that late responses can be ignored. */
    readonly given: number;
    readonly life: string;
    readonly command: Extract<FollowerCommand, { readonly type: 'grant' | 'keepAlive' | 'put' | 'read' }>;
  };
  readonly answer: { readonly channel: Channel; readonly given: number; readonly input: FollowerInput };
  /** A watch event with the route's current value. */
  readonly news: { readonly epoch: number; readonly value: string };
  readonly prove: { readonly address: string };
  readonly proof: { readonly proof: LeaseProof | null };
  readonly giveLease: { readonly holder: string | null };
  readonly startJupyter: { readonly container: string };
  readonly stopJupyter: { readonly container: string };
  readonly takeCharge: object;
  readonly charged: { readonly route: JupyterRoute };
  readonly replace: { readonly given: number; readonly expected: JupyterRoute; readonly next: JupyterRoute };
  readonly readExposure: { readonly given: number };
  readonly awaitGateways: { readonly given: number; readonly epoch: number };
  /** A successful response. `route` is the route that was written or read, or `null` for `awaitGateways`. */
  readonly done: { readonly given: number; readonly route: JupyterRoute | null };
  readonly refused: { readonly given: number; readonly why: string };
}

export type RouteMessage = MessagesOf<Bodies>;
export type MessageOf<Type extends RouteMessage['type']> = Extract<RouteMessage, { type: Type }>;

/** The result of one event: context changes, messages to send and lines to log. */
export interface Outcome<Context> {
  readonly context: Partial<Context>;
  readonly messages?: readonly RouteMessage[];
  readonly sentences?: readonly string[];
}

interface Enqueue<Context> {
  (action: { type: 'send'; params: { messages: readonly RouteMessage[] } } | { type: 'say'; params: { sentence: string } }): void;
  assign(changed: Partial<Context>): void;
}

/** Turns an outcome into a statechart's actions. */
export function enact<Context>(enqueue: Enqueue<Context>, { context, messages = [], sentences = [] }: Outcome<Context>): void {
  enqueue.assign(context);
  if (messages.length > 0) enqueue({ type: 'send', params: { messages } });
  for (const sentence of sentences) enqueue({ type: 'say', params: { sentence } });
}
