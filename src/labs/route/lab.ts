/** The routing lab: its nodes (daemons, the infra etcd and gateways), their invariants, and how their state is displayed. */
import type { AnyMachineSnapshot } from 'xstate';
import { isFailsafe } from '../../domain/jupyter/route-follower.ts';
import type { JupyterRoute } from '../../domain/jupyter/jupyter-route.ts';
import type { Lab, Property } from '../engine/lab.ts';
import { happens } from '../engine/scenario.ts';
import { everyNode, type ExternalEvent, type World } from '../engine/world.ts';
import { containersId, type ContainersContext } from './containers.machine.ts';
import { actsOn, daemonMachine, isWaiting, type Core, type DaemonContext, type DaemonEvent } from './daemon.machine.ts';
import { gatewayNode, isAsking, isDue, type GatewayContext, type GatewayEvent } from './gateway.machine.ts';
import type { RouteMessage } from './messages.ts';
import { shippedRules, type Rules } from './rules.ts';
import { storeNode, type StoreContext, type StoreEvent } from './store.machine.ts';

export interface RouteOptions {
  readonly daemons?: number;
  readonly gateways?: number;
  readonly rules?: Rules;
  /** Set by `failsafeLab`, which adds the containers' node. */
  readonly hasContainers?: boolean;
  /** The initial route. */
  readonly route?: JupyterRoute;
}

export const store = 'infra etcd';
export const storeOf = (world: World): StoreContext => world.nodes[store]?.context as StoreContext;
export const containers = ['a', 'b'] as const;
const openAtA: JupyterRoute = { epoch: 1, container: 'a', address: 'a', port: 8888 };

const named = (role: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, k) => (count === 1 ? role : `${role} ${k + 1}`));

/** Memoizes a function of a node's snapshot. */
function memoize<T>(work: (snapshot: AnyMachineSnapshot) => T): (snapshot: AnyMachineSnapshot | undefined) => T {
  const known = new WeakMap<AnyMachineSnapshot, { readonly value: T }>();
  return (snapshot) => {
    if (snapshot === undefined) throw new RangeError('there is no such node');
    const found = known.get(snapshot) ?? { value: work(snapshot) };
    known.set(snapshot, found);
    return found.value;
  };
}

export interface RouteLab extends Lab<null> {
  readonly daemons: readonly string[];
  readonly gateways: readonly string[];
}

/** The part of an active daemon's state that the invariants inspect. */
interface DaemonView {
  readonly id: string;
  readonly isSure: boolean;
  readonly route: JupyterRoute;
  /** Whether the gateways have confirmed its closure of the route, and it has not opened another since. */
  readonly isFollowed: boolean;
  readonly assumesOpen: boolean;
  readonly act: ReturnType<typeof actsOn>;
}

const daemonViewOf = memoize((daemon): DaemonView | null => {
  const { id, core } = daemon.context as DaemonContext;
  if (core === null) return null;
  const { route } = core.context;
  return {
    id,
    isSure: daemon.hasTag('active'),
    route,
    isFollowed: route.container === null && !isWaiting(core),
    assumesOpen: route.container !== null && !isWaiting(core),
    act: actsOn(core),
  };
});

export function routeLab({
  daemons = 2,
  gateways = 1,
  rules = shippedRules,
  route = openAtA,
  hasContainers = false,
}: RouteOptions = {}): RouteLab {
  const ids = { daemons: named('daemon', daemons), gateways: named('gateway', gateways) };
  const gateway = gatewayNode(rules);
  /** The route along which a gateway would forward a request now, or `null`. */
  const servedBy = memoize((snapshot): { readonly epoch: number; readonly container: string } | null => {
    const { following } = snapshot.context as GatewayContext;
    const { epoch, container } = following.acted;
    return snapshot.hasTag('down') || container === null || rules.isOverdue(following, 0) ? null : { epoch, container };
  });
  /** Failsafe mode has its own invariant, in failsafe.ts. */
  const servedUnderLease = memoize((snapshot) =>
    isFailsafe((snapshot.context as GatewayContext).following, 0) ? null : servedBy(snapshot),
  );
  const servedIn = ({ nodes }: World) => ids.gateways.flatMap((id) => servedUnderLease(nodes[id]) ?? []);
  const daemonViewsIn = ({ nodes }: World) => ids.daemons.flatMap((id) => daemonViewOf(nodes[id]) ?? []);
  const daemonMoves = memoize((daemon) => movesOfDaemon(daemon, rules));
  const gatewayMoves = memoize(movesOfGateway);
  const properties: readonly Property<null>[] = [
    {
      name: 'Let Go',
      broken(_before, after) {
        for (const { epoch, container } of servedIn(after)) {
          const newer = daemonViewsIn(after).find((view) => view.isFollowed && view.route.epoch > epoch);
          if (newer !== undefined)
            return `${container} is served under epoch ${epoch}, but the gateways confirmed epoch ${newer.route.epoch} to ${newer.id}.`;
        }
        return null;
      },
    },
    {
      name: 'One Jupyter',
      broken(_before, after) {
        const [served, other] = new Set(servedIn(after).map(({ container }) => container));
        if (served === undefined) return null;
        if (other !== undefined) return `Two Jupyters are served: those of ${served} and ${other}.`;
        // A daemon that has closed the route may stop the old Jupyter before the gateways have disconnected.
        const newest = Math.max(...servedIn(after).map(({ epoch }) => epoch));
        const acting = daemonViewsIn(after).find(
          ({ act, isSure, route: { epoch } }) =>
            rules.mayAct(isSure) && (act?.slot === 'startJupyter' || (act !== null && epoch <= newest)),
        );
        if (acting === undefined) return null;
        const does = acting.act?.slot === 'startJupyter' ? 'starts' : 'stops';
        return `${acting.id} ${does} Jupyter on ${acting.act?.node} while that of ${served} is served.`;
      },
    },
    {
      name: 'One After Another',
      broken(before, after) {
        const was = storeOf(before).route;
        const is = storeOf(after).route;
        if (was === is) return null;
        if (is.epoch < was.epoch) return `Epoch ${is.epoch} follows epoch ${was.epoch}.`;
        if (is.epoch === was.epoch || was.container === null || is.container === null) return null;
        return `Epoch ${is.epoch} routes to ${is.container}, but the route to ${was.container} was never closed.`;
      },
    },
    {
      name: 'Known Exposure',
      broken(_before, after) {
        const { route: stored, inCharge } = storeOf(after);
        const wrong = daemonViewsIn(after).find(
          (view) => view.assumesOpen && view.isSure && view.id === inCharge && view.route.epoch !== stored.epoch,
        );
        if (wrong === undefined) return null;
        const { epoch, container } = wrong.route;
        return `${wrong.id} assumes a route to ${container} under epoch ${epoch}, but the current epoch is ${stored.epoch}.`;
      },
    },
  ];
  return {
    ...ids,
    nodes: [
      ...ids.daemons.map((id) => ({ id, machine: daemonMachine, input: { id, store, hasContainers } })),
      { id: store, machine: storeNode(rules), input: { id: store, gateways: ids.gateways, route } },
      ...ids.gateways.map((id) => ({ id, machine: gateway, input: { id, store, hasContainers } })),
    ],
    properties,
    ghost: null,
    remember: () => null,
    table: (world) => Object.values(world.nodes).map((snapshot) => rowOf(snapshot, servedBy)),
    label: (message) => labelOf(message as RouteMessage),
    outside: (world) => [
      ...ids.daemons.flatMap((id) => daemonMoves(world.nodes[id])),
      ...storeMoves(world),
      ...ids.gateways.flatMap((id) => gatewayMoves(world.nodes[id])),
      timePasses,
    ],
  };
}

const externalEvent = happens<DaemonEvent | GatewayEvent | StoreEvent>;
const timePasses = externalEvent(everyNode, { type: 'time.passes' });

function movesOfDaemon(daemon: AnyMachineSnapshot, rules: Rules): readonly ExternalEvent[] {
  const { id, core } = daemon.context as DaemonContext;
  if (daemon.hasTag('down')) return [externalEvent(id, { type: 'restart' })];
  if (core === null) return [];
  const leader = core.context.leader?.taskId;
  const isSure = daemon.hasTag('active');
  return [
    ...containers.filter((name) => name !== leader).map((name) => externalEvent(id, { type: 'leader.changed', leader: name })),
    ...(isWaiting(core) ? [externalEvent(id, { type: 'deadline' })] : []),
    ...(actsOn(core) !== null && rules.mayAct(isSure) ? [externalEvent(id, { type: 'jupyter.done' })] : []),
    ...(isSure ? [externalEvent(id, { type: 'lapse' })] : []),
    externalEvent(id, { type: 'crash' }),
  ];
}

/**
 * Returns the store's possible external events. A daemon's lease can expire in etcd only after that daemon has considered it expired, or
 * has crashed.
 */
function storeMoves(world: World): readonly ExternalEvent[] {
  const { inCharge } = storeOf(world);
  const holder = inCharge === null ? undefined : world.nodes[inCharge];
  return holder === undefined || holder.hasTag('active') || holder.hasTag('waiting') ? [] : [externalEvent(store, { type: 'charge.ends' })];
}

function movesOfGateway(gateway: AnyMachineSnapshot): readonly ExternalEvent[] {
  const { id, following } = gateway.context as GatewayContext;
  if (gateway.hasTag('down')) return [externalEvent(id, { type: 'restart' })];
  return [
    ...(isDue(following) ? [externalEvent(id, { type: 'wake' })] : []),
    ...(isAsking(following) ? [externalEvent(id, { type: 'unanswered', channel: 'ask' })] : []),
    ...(following.sending === null ? [] : [externalEvent(id, { type: 'unanswered', channel: 'put' })]),
    externalEvent(id, { type: 'crash' }),
  ];
}

const formatRoute = ({ epoch, container }: JupyterRoute): string => `${epoch}: ${container ?? 'closed'}`;

function stateText(value: unknown): string {
  return typeof value === 'string'
    ? value
    : Object.entries(value as object)
        .map(([name, inner]) => `${name}, ${stateText(inner)}`)
        .join();
}

/** Formats a daemon's state. While it fences, it shows only the gateway and Jupyter regions, because the lease is written instantly here. */
function formatState({ value }: Core): string {
  const { fencingOldJupyter: fencing } = value as { readonly fencingOldJupyter?: Readonly<Record<'gateways' | 'oldJupyter', unknown>> };
  const innermost = (region: unknown): string => stateText(region).split(', ').at(-1) ?? '';
  return fencing === undefined ? stateText(value) : `gateways: ${innermost(fencing.gateways)}, Jupyter: ${innermost(fencing.oldJupyter)}`;
}

function rowOf(
  snapshot: AnyMachineSnapshot,
  servedBy: (snapshot: AnyMachineSnapshot) => { readonly container: string } | null,
): Readonly<Record<string, string>> {
  const state = stateText(snapshot.value);
  switch (snapshot.machine.id) {
    case 'daemon': {
      const { id, core } = snapshot.context as DaemonContext;
      if (core === null) return { node: id, state, epoch: '–', what: '–' };
      return { node: id, state, epoch: formatRoute(core.context.route), what: formatState(core) };
    }
    case 'gateway': {
      const { id, following } = snapshot.context as GatewayContext;
      const served = servedBy(snapshot);
      return {
        node: id,
        state,
        epoch: formatRoute(following.acted),
        what: served === null ? 'not forwarding' : `serves ${served.container}`,
      };
    }
    case containersId: {
      const { holder, running } = snapshot.context as ContainersContext;
      return {
        node: containersId,
        state,
        epoch: '–',
        what: `lease: ${holder ?? 'none'}, Jupyter: ${Object.keys(running).join() || 'none'}`,
      };
    }
    default: {
      const { id, route, inCharge, reports } = snapshot.context as StoreContext;
      const reported = Object.values(reports).map(({ report }) => `${report.state} under ${report.epoch}`);
      return {
        node: id,
        state,
        epoch: formatRoute(route),
        what: [`${inCharge ?? 'no daemon'} active`, ...reported].join(', reported: '),
      };
    }
  }
}

function labelOf(message: RouteMessage): string {
  const way = `${message.from} → ${message.to}`;
  switch (message.type) {
    case 'question':
      return `${message.command.type} ${way}`;
    case 'answer':
      return `${message.input.type} ${way}`;
    case 'replace':
      return `write ${way} (${formatRoute(message.next)})`;
    case 'awaitGateways':
      return `awaitGateways ${way} (epoch ${message.epoch})`;
    case 'news':
      return `news ${way} (${formatRoute(JSON.parse(message.value) as JupyterRoute)})`;
    default:
      return `${message.type} ${way}`;
  }
}
