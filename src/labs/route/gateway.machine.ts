/**
 * A gateway as a lab node. It runs the production `follow` logic and sends its requests as messages. The current time is always 0, and
 * stored timestamps shift back as time passes, so that the search merges states that differ only in absolute time.
 */
import { enqueueActions, setup } from 'xstate';
import { trustMarginMs, wakeAtMs, type FollowerInput, type Following } from '../../domain/jupyter/route-follower.ts';
import { speech } from '../engine/node.ts';
import { containersId } from './containers.machine.ts';
import { enact, type Channel, type RouteMessage, type MessageOf, type Outcome } from './messages.ts';
import { leaseTtlMs, newFollowing, servingSteps, shippedRules, stepMs, type Rules } from './rules.ts';

export interface GatewayContext {
  readonly id: string;
  readonly store: string;
  /** Without containers in the lab, it requests no proofs. */
  readonly hasContainers: boolean;
  /** Number of processes so far. Each has its own id in etcd. */
  readonly lives: number;
  readonly following: Following;
  /** Number of abandoned requests, by channel. */
  readonly given: Readonly<Record<Channel, number>>;
}

export type GatewayEvent =
  | MessageOf<'answer' | 'news' | 'proof'>
  /** The timer for `wakeAtMs` fires, possibly late. */
  | { readonly type: 'wake' }
  /** A request times out. It may or may not have been executed. */
  | { readonly type: 'unanswered'; readonly channel: Channel }
  | { readonly type: 'time.passes' }
  | { readonly type: 'crash' }
  | { readonly type: 'restart' };

/**
 * Shifts all timestamps back by `passedMs`, and clamps them to keep the state space finite. A request's start time is kept only while its
 * response could still extend a lease or a proof.
 */
function atZero(state: Following, passedMs: number): Following {
  const left = (atMs: number): number => Math.max(0, atMs - passedMs);
  const isAboutLease = state.phase === 'granting' || state.phase === 'keeping';
  return {
    ...state,
    roundAtMs: state.phase === 'resting' ? left(state.roundAtMs) : 0,
    askedMs: isAboutLease ? Math.max(trustMarginMs - leaseTtlMs, state.askedMs - passedMs) : 0,
    trustedUntilMs: left(state.trustedUntilMs),
    reportAtMs: left(state.reportAtMs),
    provenUntilMs: left(state.provenUntilMs),
    provingSinceMs: state.provingSinceMs === null ? null : Math.max(trustMarginMs - servingSteps * stepMs, state.provingSinceMs - passedMs),
    proveAtMs: left(state.proveAtMs),
  };
}

export const isAsking = ({ phase }: Following): boolean => phase === 'granting' || phase === 'reading' || phase === 'keeping';
export const isDue = (state: Following): boolean => wakeAtMs(state) <= 0;

const processIdOf = ({ id, lives }: Pick<GatewayContext, 'id' | 'lives'>): string => `${id}, process ${lives}`;

function newProcess(context: Pick<GatewayContext, 'id' | 'lives' | 'hasContainers'>): Following {
  return { ...newFollowing(processIdOf(context)), proveAtMs: context.hasContainers ? 0 : Number.POSITIVE_INFINITY };
}

function take(rules: Rules, context: GatewayContext, input: FollowerInput): Outcome<GatewayContext> {
  const { id, store, given } = context;
  const { state, commands } = rules.follow(context.following, input, 0);
  return {
    context: { following: atZero(state, 0) },
    messages: commands.flatMap((command): readonly RouteMessage[] => {
      if (command.type === 'prove') return [{ type: 'prove', from: id, to: containersId, address: command.route.address }];
      if (command.type !== 'grant' && command.type !== 'keepAlive' && command.type !== 'put' && command.type !== 'read') return [];
      const channel = command.type === 'put' ? 'put' : 'ask';
      return [{ type: 'question', from: id, to: store, channel, given: given[channel], life: processIdOf(context), command }];
    }),
    sentences: commands.flatMap((command) => {
      if (command.type !== 'act') return [];
      const { epoch, container } = command.route;
      return [container === null ? `${id} is closed under epoch ${epoch}.` : `${id} forwards to ${container} under epoch ${epoch}.`];
    }),
  };
}

function abandonRequest(rules: Rules, context: GatewayContext, channel: Channel): Outcome<GatewayContext> {
  const { sending } = context.following;
  const given = { ...context.given, [channel]: context.given[channel] + 1 };
  const why = 'no answer';
  if (channel === 'put' && sending === null) return { context: {} };
  const input: FollowerInput =
    channel === 'put' && sending !== null ? { type: 'report.failed', lease: sending.lease, why } : { type: 'ask.failed', why };
  const outcome = take(rules, { ...context, given }, input);
  return { ...outcome, context: { ...outcome.context, given } };
}

function outcomeOf(rules: Rules, context: GatewayContext, event: GatewayEvent): Outcome<GatewayContext> {
  switch (event.type) {
    case 'answer':
      return event.given === context.given[event.channel] ? take(rules, context, event.input) : { context: {} };
    case 'news':
      return take(rules, context, { type: 'key.changed', value: event.value });
    case 'proof':
      return take(rules, context, { type: 'proof.answered', proof: event.proof });
    case 'wake':
      return take(rules, context, { type: 'time.passed' });
    case 'unanswered':
      return abandonRequest(rules, context, event.channel);
    case 'time.passes':
      return { context: { following: atZero(context.following, stepMs) } };
    case 'crash':
      return {
        context: {
          following: newProcess({ ...context, lives: context.lives + 1 }),
          lives: context.lives + 1,
          given: { ask: context.given.ask + 1, put: context.given.put + 1 },
        },
        sentences: [`${context.id} crashes. Its report remains until its lease expires.`],
      };
    case 'restart':
      return { context: {}, sentences: [`${context.id} restarts with no state.`] };
  }
}

export function gatewayNode(rules: Rules = shippedRules) {
  return setup({
    types: {
      context: {} as GatewayContext,
      events: {} as GatewayEvent,
      input: {} as Pick<GatewayContext, 'id' | 'store' | 'hasContainers'>,
    },
    actions: {
      ...speech,
      take: enqueueActions(({ context, event, enqueue }) => enact(enqueue, outcomeOf(rules, context, event))),
    },
  }).createMachine({
    id: 'gateway',
    context: ({ input }) => ({
      ...input,
      lives: 1,
      following: atZero(newProcess({ ...input, lives: 1 }), 0),
      given: { ask: 0, put: 0 },
    }),
    initial: 'up',
    states: {
      up: { on: { '*': { actions: 'take' }, crash: { target: 'down', actions: 'take' } } },
      down: { tags: 'down', on: { restart: { target: 'up', actions: 'take' } } },
    },
  });
}
