/**
 * The routing part of a daemon as a lab node. Once active, it runs the production failover statechart. That chart's store actors become
 * messages to the infra etcd, and its effects on containers complete when the lab sends `jupyter.done`.
 */
import { enqueueActions, initialTransition, setup, transition, type AnyMachineSnapshot, type EventObject } from 'xstate';
import type { JupyterRoute } from '../../domain/jupyter/jupyter-route.ts';
import { closing, jupyterPort, opening } from '../../domain/jupyter/jupyter-route.ts';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import { failoverMachine } from '../../machines/failover/failover.machine.ts';
import type { FailoverContext as CoreContext } from '../../machines/failover/context.ts';
import { speech } from '../engine/node.ts';
import { runningTimers } from '../engine/world.ts';
import { containersId } from './containers.machine.ts';
import { enact, type RouteMessage, type MessageOf, type Outcome } from './messages.ts';
import { servingSteps } from './rules.ts';

const noop = (): undefined => undefined;
/** The lab has no cluster statechart, so notifications to it are no-ops. `toOutcome` extracts the log messages from the transition. */
const core = failoverMachine.provide({
  actions: {
    report: noop,
    notifyRouteOpen: noop,
    notifyUnresponsive: noop,
    notifyRouteClosed: noop,
    reportJupyterDown: noop,
    reportLeaseExpired: noop,
    reportJupyterFailing: noop,
    reportStopFailure: noop,
    reportStartFailure: noop,
    evictJupyterHost: noop,
  },
});

/** The failover statechart's state without its actors, which the lab models as messages. */
export interface Core {
  readonly value: AnyMachineSnapshot['value'];
  readonly context: CoreContext;
}

type Slot = 'closeRoute' | 'openRoute' | 'readRoute' | 'awaitGateways';

export interface DaemonContext {
  readonly id: string;
  readonly store: string;
  /** Whether the lab has a node for the containers. */
  readonly hasContainers: boolean;
  /** Time steps since it revoked the old Jupyter's serving lease. */
  readonly fencedSteps: number;
  /** `null` while the daemon is not active. */
  readonly core: Core | null;
  /** The pending request to the infra etcd. */
  readonly asked: Slot | null;
  /** Number of abandoned requests. Each request carries it, so that a late response is not mistaken for the current one. */
  readonly given: number;
}

export type DaemonEvent =
  | MessageOf<'charged' | 'done' | 'refused'>
  | { readonly type: 'leader.changed'; readonly leader: string }
  /** The pending start or stop of Jupyter completes. */
  | { readonly type: 'jupyter.done' }
  | { readonly type: 'container.gone'; readonly taskId: string }
  /** It has waited out the old serving lease. */
  | { readonly type: 'fenced' }
  /** The timeout or retry delay of the current state elapses. */
  | { readonly type: 'deadline' }
  /** By the daemon's own clock, its lease may have expired. */
  | { readonly type: 'lapse' }
  | { readonly type: 'time.passes' }
  | { readonly type: 'crash' }
  | { readonly type: 'restart' };

const snapshotOf = ({ value, context }: Core): AnyMachineSnapshot => core.resolveState({ value, context } as never) as AnyMachineSnapshot;

/** The states in which the daemon waits for the infra etcd or for a retry. */
const waitStates = ['closingRoute', 'rereadingRoute', 'awaitingConfirmation', 'retryingConfirmation', 'openingRoute'] as const;
const isAt = ({ value }: Pick<Core, 'value'>, state: string): boolean => JSON.stringify(value).includes(`"${state}"`);
export const isWaiting = (at: Core): boolean => waitStates.some((state) => isAt(at, state));

const isFencing = ({ value }: Pick<Core, 'value'>): boolean => JSON.stringify(value).includes('"oldLease":"expiring"');

/** The start or stop of Jupyter that is in progress, if any. */
export function actsOn(at: Core): { readonly slot: 'stopJupyter' | 'startJupyter'; readonly node: string } | null {
  const { context } = at;
  const node = isAt(at, 'starting') ? context.leader : isAt(at, 'stopping') ? context.jupyterHost : null;
  return node === null ? null : { slot: isAt(at, 'starting') ? 'startJupyter' : 'stopJupyter', node: node.taskId };
}

interface Action {
  readonly type: string;
  readonly params?: { readonly sentence?: string; readonly src?: string; readonly input?: unknown };
}

function requestOf(
  slot: Slot,
  input: unknown,
  addressed: { readonly from: string; readonly to: string; readonly given: number },
): RouteMessage {
  const { expected, target, epoch } = input as { expected: JupyterRoute; target: ReachableNode; epoch: number };
  switch (slot) {
    case 'closeRoute':
      return { type: 'replace', ...addressed, expected, next: closing(expected) };
    case 'openRoute': {
      const next = opening(expected, { container: target.taskId, address: target.address, port: jupyterPort });
      return { type: 'replace', ...addressed, expected, next };
    }
    case 'readRoute':
      return { type: 'readExposure', ...addressed };
    case 'awaitGateways':
      return { type: 'awaitGateways', ...addressed, epoch };
  }
}

const isSlot = (name: string | undefined): name is Slot =>
  name === 'closeRoute' || name === 'openRoute' || name === 'readRoute' || name === 'awaitGateways';

/** The request that is pending in each of these states. */
const requestByState = {
  closingRoute: 'closeRoute',
  openingRoute: 'openRoute',
  reading: 'readRoute',
  awaitingConfirmation: 'awaitGateways',
} as const;
const pendingRequestIn = (at: Pick<Core, 'value'>): Slot | null =>
  Object.entries(requestByState).find(([state]) => isAt(at, state))?.[1] ?? null;

type Transition = readonly [AnyMachineSnapshot, readonly Action[]];

/** Converts a transition of the failover statechart into this node's new context, requests and log messages. */
function toOutcome(context: DaemonContext, [snapshot, actions]: Transition, isAnswer: boolean): Outcome<DaemonContext> {
  const { id, store } = context;
  const asked = actions.flatMap(({ type, params }) =>
    type === 'xstate.spawnChild' && isSlot(params?.src) ? [{ slot: params.src, input: params.input }] : [],
  );
  const isStillPending = !isAnswer && asked.length === 0 && pendingRequestIn(snapshot) === context.asked;
  const given = context.given + (context.asked !== null && !isAnswer && !isStillPending ? 1 : 0);
  return {
    context: {
      core: { value: snapshot.value, context: snapshot.context as CoreContext },
      asked: isStillPending ? context.asked : (asked[0]?.slot ?? null),
      given,
      fencedSteps: isFencing(snapshot) ? context.fencedSteps : 0,
    },
    messages: asked.map(({ slot, input }) => requestOf(slot, input, { from: id, to: store, given })),
    sentences: actions.flatMap(({ type, params }) =>
      type === 'report' && params?.sentence !== undefined ? [`${id}: ${params.sentence}.`] : [],
    ),
  };
}

function withEffect({ hasContainers }: DaemonContext, outcome: Outcome<DaemonContext>, effect: RouteMessage): Outcome<DaemonContext> {
  return hasContainers ? { ...outcome, messages: [effect, ...(outcome.messages ?? [])] } : outcome;
}

function dispatch(context: DaemonContext, event: EventObject | null, isAnswer = false): Outcome<DaemonContext> {
  if (context.core === null || event === null) return { context: {} };
  const [next, actions] = transition(core, snapshotOf(context.core) as never, event as never) as unknown as Transition;
  if (!isAt(next, 'granting')) return toOutcome(context, [next, actions], isAnswer);
  // The write of the serving lease is modelled as instantaneous.
  const [started, more] = transition(
    core,
    next as never,
    { type: 'xstate.done.actor.grantLease', output: null } as never,
  ) as unknown as Transition;
  const { holder } = next.context as CoreContext;
  const outcome = toOutcome(context, [started, [...actions, ...more]], isAnswer);
  return withEffect(context, outcome, { type: 'giveLease', from: context.id, to: containersId, holder });
}

function outcomeOf(context: DaemonContext, event: DaemonEvent): Outcome<DaemonContext> {
  const { id, asked, given } = context;
  switch (event.type) {
    case 'charged': {
      const begun = initialTransition(core, { route: event.route });
      const outcome = toOutcome(context, begun as never, false);
      return { ...outcome, sentences: [`${id} is active and finds epoch ${event.route.epoch}.`, ...(outcome.sentences ?? [])] };
    }
    case 'done':
    case 'refused':
      if (event.given !== given || asked === null) return { context: {} };
      return dispatch(
        context,
        (event.type === 'done'
          ? { type: `xstate.done.actor.${asked}`, output: event.route }
          : { type: `xstate.error.actor.${asked}`, error: new Error(event.why) }) as unknown as EventObject,
        true,
      );
    case 'leader.changed':
      return dispatch(context, { type: event.type, leader: { taskId: event.leader, address: event.leader } } as EventObject);
    case 'jupyter.done': {
      const act = context.core === null ? null : actsOn(context.core);
      if (act === null) return { context: {} };
      const outcome = dispatch(context, { type: `xstate.done.actor.${act.slot}`, output: 'stopped' } as EventObject);
      const sentence = `${id} has ${act.slot === 'startJupyter' ? 'started' : 'stopped'} Jupyter on ${act.node}.`;
      const effect = { type: act.slot, from: id, to: containersId, container: act.node };
      return withEffect(context, { ...outcome, sentences: [sentence, ...(outcome.sentences ?? [])] }, effect);
    }
    case 'container.gone':
      return dispatch(context, event);
    case 'fenced':
    case 'deadline': {
      const states = event.type === 'fenced' ? ['oldLease.expiring'] : waitStates;
      const timers = context.core === null ? [] : [...runningTimers(snapshotOf(context.core)).values()];
      const type = timers.find((timer) => states.some((state) => timer.includes(`.${state}`)));
      return dispatch(context, type === undefined ? null : { type });
    }
    case 'lapse':
      return { context: {}, sentences: [`The lease of ${id} may have expired, so it stops acting on containers.`] };
    case 'crash':
      return { context: { core: null, asked: null, given: given + 1 }, sentences: [`${id} crashes.`] };
    case 'time.passes':
      if (!context.hasContainers || context.core === null || !isFencing(context.core)) return { context: {} };
      return { context: { fencedSteps: Math.min(servingSteps, context.fencedSteps + 1) } };
    case 'restart':
      return { context: {} };
  }
}

const take = { actions: 'take' } as const;
const activeTransitions = {
  done: take,
  refused: take,
  'leader.changed': take,
  'container.gone': take,
  'time.passes': take,
  fenced: take,
  deadline: take,
  crash: { target: 'down', actions: 'take' },
} as const;

export const daemonMachine = setup({
  types: { context: {} as DaemonContext, events: {} as DaemonEvent, input: {} as Pick<DaemonContext, 'id' | 'store' | 'hasContainers'> },
  actions: {
    ...speech,
    take: enqueueActions(({ context, event, enqueue }) => enact(enqueue, outcomeOf(context, event))),
  },
}).createMachine({
  id: 'daemon',
  context: ({ input }) => ({ ...input, core: null, asked: null, given: 0, fencedSteps: 0 }),
  initial: 'waiting',
  states: {
    waiting: {
      tags: 'waiting',
      entry: { type: 'send', params: ({ context: { id, store } }) => ({ messages: [{ type: 'takeCharge', from: id, to: store }] }) },
      on: { charged: { target: 'inCharge', actions: 'take' } },
    },
    inCharge: { tags: 'active', on: { ...activeTransitions, 'jupyter.done': take, lapse: { target: 'lapsed', actions: 'take' } } },
    lapsed: { on: { ...activeTransitions, 'jupyter.done': take } },
    down: { tags: 'down', on: { restart: 'waiting' } },
  },
});
