/**
 * Computes an agent's desired routes and the iproute2 commands that install them: device routes to its workloads, routes via other agents
 * to their blocks, and blackhole routes for its own blocks (Calico 3.31, `programClusterRoutes`).
 */
import { activeEndpoints } from './compile-ruleset.ts';
import { contains, formatAddress, formatNetwork, parseNetwork } from './ipv4.ts';
import type { Snapshot } from './model.ts';

/** The routing protocol number that marks a route as Felix's. */
const calicoProtocol = 80;

export interface Route {
  /** A CIDR such as `10.60.7.0/26`, or a single address without a prefix length. */
  readonly destination: string;
  readonly type: 'unicast' | 'blackhole';
  readonly device: string | undefined;
  readonly via: string | undefined;
  readonly protocol: number;
  readonly isOnLink: boolean;
  readonly scope: 'link' | 'global';
}

export interface RouteOptions {
  readonly programClusterRoutes: boolean;
  readonly deviceRouteProtocol: number;
  /** The interface with this node's address; `undefined` if it is missing or down. */
  readonly uplink: string | undefined;
  /** Whether a workload's interface exists and is up. */
  readonly isUp: (interfaceName: string) => boolean;
}

/** Returns the routes keyed by destination. */
export function desiredRoutes(snapshot: Snapshot, node: string, options: RouteOptions): ReadonlyMap<string, Route> {
  const routes = new Map<string, Route>();
  const plain = { type: 'unicast', device: undefined, via: undefined, protocol: calicoProtocol, isOnLink: false, scope: 'global' } as const;
  const add = (destination: string, fields: Partial<Route>): void => void routes.set(destination, { destination, ...plain, ...fields });
  const { uplink } = options;
  if (options.programClusterRoutes) {
    const addressOf = new Map(snapshot.nodes.map(({ name, address }) => [name, address]));
    const addRouteVia = (destination: string, owner: string): void => {
      const via = addressOf.get(owner);
      if (via !== undefined && uplink !== undefined) add(destination, { device: uplink, via, isOnLink: true });
    };
    for (const block of snapshot.blocks) {
      const pool = snapshot.pools.find((candidate) => contains(candidate.network, block.network));
      if (pool === undefined || pool.isEncapsulated) continue;
      const destination = formatNetwork(block.network);
      if (block.node === node) add(destination, { type: 'blackhole' });
      else if (block.node !== undefined) addRouteVia(destination, block.node);
      // An address that another node has borrowed from this block needs its own route.
      for (const allocation of block.allocations) {
        if (allocation.node !== block.node && allocation.node !== node) addRouteVia(formatAddress(allocation.address), allocation.node);
      }
    }
  }
  for (const { interfaceName, addresses } of activeEndpoints(snapshot.endpoints, node)) {
    if (!options.isUp(interfaceName)) continue;
    for (const address of addresses)
      add(formatNetwork(address), { device: interfaceName, protocol: options.deviceRouteProtocol, scope: 'link' });
  }
  return routes;
}

/** Protocols that iproute2 prints by name even with `-Numeric`. */
const protocolNames: ReadonlyMap<string, number> = new Map([
  ['kernel', 2],
  ['boot', 3],
  ['static', 4],
]);

/** Parses the output of `ip -json -Numeric route show table main`. */
export function parseRoutes(json: string): readonly Route[] {
  const entries = (json.trim() === '' ? [] : JSON.parse(json)) as readonly {
    type?: string;
    dst: string;
    gateway?: string;
    dev?: string;
    protocol?: string | number;
    scope?: string | number;
    flags?: readonly string[];
  }[];
  return entries.flatMap((route): Route | [] => {
    const network = parseNetwork(route.dst);
    const type = route.type ?? 'unicast';
    if (network === null || (type !== 'unicast' && type !== 'blackhole' && type !== '1' && type !== '6')) return [];
    return {
      destination: formatNetwork(network),
      type: type === 'blackhole' || type === '6' ? 'blackhole' : 'unicast',
      device: route.dev,
      via: route.gateway,
      protocol: protocolNames.get(String(route.protocol ?? 'boot')) ?? Number(route.protocol ?? 3),
      isOnLink: route.flags?.includes('onlink') ?? false,
      scope: route.scope === 'link' || String(route.scope) === '253' ? 'link' : 'global',
    };
  });
}

const describe = ({ destination, type, device, via, protocol, isOnLink, scope }: Route): string =>
  [
    type === 'blackhole' ? 'blackhole ' : '',
    destination,
    via === undefined ? '' : ` via ${via}`,
    device === undefined ? '' : ` dev ${device}`,
    ` proto ${protocol}`,
    scope === 'link' ? ' scope link' : '',
    isOnLink ? ' onlink' : '',
  ].join('');

export interface RouteContext {
  readonly interfacePrefixes: readonly string[];
  /** Whether an unknown route on a workload's interface may be removed. It must stay while its endpoint may still appear. */
  readonly mayRemove: (route: Route) => boolean;
}

/** Returns the `ip -batch` lines that turn `actual` into `desired`. Deletes only protocol 80 routes and those on workload interfaces. */
export function routeCommands(desired: ReadonlyMap<string, Route>, actual: readonly Route[], context: RouteContext): readonly string[] {
  const commands: string[] = [];
  const upToDate = new Set<string>();
  for (const route of actual) {
    const wanted = desired.get(route.destination);
    if (wanted !== undefined) {
      if (describe(wanted) === describe(route)) upToDate.add(route.destination);
      // If the route differs, the `route replace` below overwrites it.
      continue;
    }
    const isOurs = route.protocol === calicoProtocol;
    const isOnWorkload = context.interfacePrefixes.some((prefix) => route.device?.startsWith(prefix));
    // The kernel removes its own routes (protocol 2) together with their addresses.
    if (isOurs || (isOnWorkload && route.protocol !== 2 && context.mayRemove(route))) commands.push(`route del ${describe(route)}`);
  }
  for (const [destination, route] of desired) if (!upToDate.has(destination)) commands.push(`route replace ${describe(route)}`);
  return commands;
}
