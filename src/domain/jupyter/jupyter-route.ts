/**
 * The route: one key that names the Jupyter to which gateways forward. Only the active daemon writes it, always with the next epoch. A
 * closure is written and confirmed before the next route opens, so routes are totally ordered.
 */

/** The last segment of the route's key in the infra etcd. Stored data and running gateways depend on this name. */
export const storedRouteName = 'exposure';

export const storedRouteKey = (clusterName: string): string => `/regent/${clusterName}/${storedRouteName}`;

/** Port on which every container's Jupyter listens. */
export const jupyterPort = 8888;

/** The longest that a gateway waits for requests in flight during a planned move. */
export const drainTimeoutMs = 5_000;

/**
 * The value of the route key: open to one Jupyter, or closed. Epochs only increase. A closed route records in `last` the container whose
 * Jupyter may still be running, for a daemon that takes over before it has stopped. With `drain`, gateways finish their requests in flight
 * before they confirm the closure.
 */
export type JupyterRoute =
  | { readonly epoch: number; readonly container: string; readonly address: string; readonly port: number }
  | { readonly epoch: number; readonly container: null; readonly last?: Host; readonly drain?: true };

export type OpenRoute = Extract<JupyterRoute, { container: string }>;

/** A container that runs, or may still run, Jupyter. */
export interface Host {
  readonly container: string;
  readonly address: string;
}

/** The route that a gateway currently applies. It is stored under the gateway's lease, so it disappears if the gateway is unreachable. */
export interface GatewayReport {
  readonly id: string;
  readonly epoch: number;
  readonly state: 'open' | 'closed';
}

/** The route before the first write. */
export const initialRoute: JupyterRoute = { epoch: 0, container: null };

/** Returns the closed route that follows `current`. Closing again cancels a drain. */
export function closing(current: JupyterRoute, drain = false): JupyterRoute {
  const last = hostOf(current);
  return { epoch: current.epoch + 1, container: null, ...(last !== null && { last }), ...(drain && { drain }) };
}

/** Returns the container whose Jupyter must have stopped before another route opens; `null` if there is none. */
export function hostOf(route: JupyterRoute): Host | null {
  if (route.container === null) return route.last ?? null;
  return { container: route.container, address: route.address };
}

/** Returns the route that opens to `target`. Throws if `current` is still open, because a closure must come first. */
export function opening(current: JupyterRoute, target: { container: string; address: string; port: number }): OpenRoute {
  if (current.container !== null) throw new Error(`epoch ${current.epoch} still routes to ${current.container}: close it first`);
  return { epoch: current.epoch + 1, container: target.container, address: target.address, port: target.port };
}

/** Whether `next` may replace the stored route: its epoch must be exactly one higher, and only a closed route can be opened. */
export function mayReplace(standing: JupyterRoute, next: JupyterRoute): boolean {
  if (next.epoch !== standing.epoch + 1) return false;
  return next.container === null || standing.container === null;
}

/**
 * Whether every gateway has confirmed the closure of `epoch`. A gateway without a report has lost its lease: it has either closed by itself
 * or is in failsafe mode, in which case fencing the old Jupyter also cuts off the gateway.
 */
export function isClosureConfirmed(epoch: number, reports: readonly GatewayReport[]): boolean {
  return reports.every((report) => report.epoch >= epoch);
}

/** Compares epoch and target. The `last` and `drain` fields of a closed route are ignored. */
export function isSameRoute(one: JupyterRoute, other: JupyterRoute): boolean {
  if (one.epoch !== other.epoch) return false;
  if (one.container === null || other.container === null) return one.container === other.container;
  return one.container === other.container && one.address === other.address && one.port === other.port;
}

/** Parses the route key's value; returns `null` if it is malformed, has an empty address or has an invalid port. */
export function parseRoute(text: string): JupyterRoute | null {
  const { epoch, container, address, port, last, drain } = parseObject(text);
  if (!isEpoch(epoch)) return null;
  if (container === null) {
    const host = parseHost(last);
    return { epoch, container, ...(host !== null && { last: host }), ...(drain === true && { drain }) };
  }
  if (typeof container !== 'string' || container === '' || typeof address !== 'string' || address === '') return null;
  if (typeof port !== 'number' || !Number.isInteger(port) || port < 1 || port > 65_535) return null;
  return { epoch, container, address, port };
}

/** Parses a gateway's report; `null` for anything else. */
export function parseGatewayReport(text: string): GatewayReport | null {
  const { id, epoch, state } = parseObject(text);
  if (typeof id !== 'string' || !isEpoch(epoch) || (state !== 'open' && state !== 'closed')) return null;
  return { id, epoch, state };
}

function parseHost(value: unknown): Host | null {
  if (typeof value !== 'object' || value === null) return null;
  const { container, address } = value as Record<string, unknown>;
  return typeof container === 'string' && container !== '' && typeof address === 'string' && address !== '' ? { container, address } : null;
}

function isEpoch(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** Parses a JSON object, and returns an empty one for any other text. */
export function parseObject(text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
  } catch {
    return {};
  }
}
