/**
 * The gateway's state machine for following the route key: when it may forward, and when it must close. It is pure: clock readings and etcd
 * responses go in, and a new state and commands come out. The real and the simulated gateway both run it.
 *
 * Three rules ensure that no byte is forwarded after a closure is confirmed:
 * - A gateway opens only while etcd is certain to hold its report under a live lease, because the daemon waits only for the gateways that
 *   have a report.
 * - The key is read after that report is stored. The read sees any earlier closure, and any later closure sees the report.
 * - A lease is trusted from the time its renewal was requested, and for a margin less than its TTL.
 *
 * A draining gateway still uses and reports the old route, so these rules also cover the requests that it finishes.
 *
 * Failsafe mode is the one exception. Without a trusted lease, a gateway forwards to the last route that it knows while that container
 * proves that it holds the serving lease. The daemon does not wait for such a gateway, but it starts no Jupyter before the old one has
 * stopped or its serving lease has expired, and a proof expires before that lease. A known closure always overrides a proof.
 *
 * A round runs every quarter of the lease TTL: it reads the key, then renews the lease. A gateway that cannot read the key therefore lets
 * its lease expire, and the next read detects a stalled watch.
 */
import { drainTimeoutMs, isSameRoute, initialRoute, type JupyterRoute, type GatewayReport, type OpenRoute } from './jupyter-route.ts';
import { isProofFor, type LeaseProof } from './lease-proof.ts';

/** The gateway treats a lease as expired this long before its actual expiry, to allow for scheduling delays and clock drift. */
export const trustMarginMs = 400;
/** Delay before retrying a failed etcd request or report. */
export const askAgainMs = 200;
/** Delay before restarting a watch that has ended. */
export const watchRetryMs = 100;
/** Proofs are requested from this long before the trust in the lease ends. Timely renewals never let it get that close. */
const proofLeadMs = 1_200;
/** Pause between a response and the next request for a proof. */
const proveAgainMs = 250;

/**
 * Progress under the current lease. `unreported`: etcd holds no report of this gateway. `reported`: it holds one. `known`: the key has also
 * been read since, so the gateway may open.
 */
type LeaseProgress = 'unreported' | 'reported' | 'known';

/** Parses and verifies the key's value; returns `null` for one that no daemon of this cluster can have written. */
export type RouteReader = (value: string) => JupyterRoute | null;

export interface Following {
  readonly id: string;
  readonly readRoute: RouteReader;
  readonly leaseTtlMs: number;
  /** The step of the current round. A round has at most one pending etcd request. */
  readonly phase: 'resting' | 'granting' | 'reporting' | 'reading' | 'keeping' | 'ended';
  /** When the next round starts; used only in the `resting` phase. */
  readonly roundAtMs: number;
  /** When the request of the current phase was sent. */
  readonly askedMs: number;
  readonly lease: string | null;
  /** When the gateway stops trusting its lease, by its own clock. */
  readonly trustedUntilMs: number;
  readonly standing: LeaseProgress;
  /** The newest route that the gateway has seen in etcd. */
  readonly known: JupyterRoute;
  /** The route that the proxy currently applies. */
  readonly acted: JupyterRoute;
  /** When the drain of `acted` ends at the latest; `null` if it is not draining. */
  readonly drainUntilMs: number | null;
  readonly isWatching: boolean;
  /** The report being written. Only one is in flight at a time, because two writes could be reordered. */
  readonly sending: { readonly lease: string; readonly report: GatewayReport } | null;
  /** The report that etcd holds under this lease; `null` if there is none or it is unknown. */
  readonly reported: GatewayReport | null;
  /** The earliest time at which the next report may be sent. */
  readonly reportAtMs: number;
  /** Whether no report has been in flight since the read was sent. Only then is the report that the read returns up to date. */
  readonly isReportSettled: boolean;
  /** Until when the container of `known` provably holds the serving lease. */
  readonly provenUntilMs: number;
  /** When the pending proof was requested; `null` if none is pending. */
  readonly provingSinceMs: number | null;
  /** The earliest time at which the next proof may be requested. */
  readonly proveAtMs: number;
}

export type FollowerInput =
  /** Sent at the time that `wakeAtMs` returns, and before forwarding any byte if `isOverdue`. */
  | { readonly type: 'time.passed' }
  | { readonly type: 'lease.granted'; readonly lease: string }
  /** The response to a renewal, with the remaining TTL; 0 if the lease has expired. */
  | { readonly type: 'lease.kept'; readonly ttlSeconds: number }
  | {
      readonly type: 'key.read';
      /** `null` if the key does not exist. */
      readonly value: string | null;
      readonly revision: string;
      /** The gateway's own report, as stored in etcd. */
      readonly report: GatewayReport | null;
    }
  | { readonly type: 'key.changed'; readonly value: string | null }
  | { readonly type: 'watch.ended'; readonly why: string }
  | { readonly type: 'report.taken'; readonly lease: string; readonly report: GatewayReport }
  | { readonly type: 'report.failed'; readonly lease: string; readonly why: string }
  /** The etcd request of the current phase failed or timed out. */
  | { readonly type: 'ask.failed'; readonly why: string }
  /** All requests in flight to the route of this epoch have finished. */
  | { readonly type: 'requests.drained'; readonly epoch: number }
  /** The one response to `prove`; `null` if the request failed. */
  | { readonly type: 'proof.answered'; readonly proof: LeaseProof | null }
  | { readonly type: 'stop' };

export type FollowerCommand =
  /** Forward only to this route. It must take effect before the next command runs. */
  | { readonly type: 'act'; readonly route: JupyterRoute }
  /** Hold new requests until the next `act`, and answer with `requests.drained`. */
  | { readonly type: 'drain'; readonly epoch: number }
  /** Request a proof of the serving lease at this route's address. */
  | { readonly type: 'prove'; readonly route: OpenRoute }
  | { readonly type: 'grant'; readonly ttlSeconds: number }
  | { readonly type: 'keepAlive'; readonly lease: string }
  | { readonly type: 'revoke'; readonly lease: string }
  | { readonly type: 'put'; readonly lease: string; readonly report: GatewayReport }
  /** Read the route key and the gateway's own report, linearizably. */
  | { readonly type: 'read' }
  /** Watch the route key, replacing any previous watch. */
  | { readonly type: 'watch'; readonly fromRevision: string }
  | { readonly type: 'log'; readonly event: string; readonly detail: Readonly<Record<string, unknown>> };

export interface Step {
  readonly state: Following;
  readonly commands: readonly FollowerCommand[];
}

/** Returns the initial state: closed, without a lease, and with the first round due immediately. */
export function initialFollowerState(id: string, leaseTtlMs: number, nowMs: number, readRoute: RouteReader): Following {
  return {
    id,
    readRoute,
    leaseTtlMs,
    phase: 'resting',
    roundAtMs: nowMs,
    askedMs: nowMs,
    lease: null,
    trustedUntilMs: Number.NEGATIVE_INFINITY,
    standing: 'unreported',
    known: initialRoute,
    acted: initialRoute,
    drainUntilMs: null,
    isWatching: false,
    sending: null,
    reported: null,
    reportAtMs: nowMs,
    isReportSettled: true,
    provenUntilMs: Number.NEGATIVE_INFINITY,
    provingSinceMs: null,
    proveAtMs: nowMs,
  };
}

/** Returns when `time.passed` is next due, by the gateway's clock; infinity if only a response can advance the state. */
export function wakeAtMs(state: Following): number {
  if (state.phase === 'ended') return Number.POSITIVE_INFINITY;
  return Math.min(
    state.phase === 'resting' ? state.roundAtMs : Number.POSITIVE_INFINITY,
    state.acted.container === null ? Number.POSITIVE_INFINITY : forwardsUntilMs(state),
    proofDueMs(state),
    state.drainUntilMs ?? Number.POSITIVE_INFINITY,
    needsReport(state) ? state.reportAtMs : Number.POSITIVE_INFINITY,
  );
}

/** Whether the route is still open although neither the lease nor a proof covers it any more. */
export function isOverdue(state: Following, nowMs: number): boolean {
  return state.acted.container !== null && nowMs >= forwardsUntilMs(state);
}

/**
 * Whether only a proof keeps the route open. The container may have died since, and another may have its address. A new connection is
 * therefore used only after a further proof, requested once it was established.
 */
export function isFailsafe(state: Following, nowMs: number): boolean {
  return state.acted.container !== null && nowMs >= leasedUntilMs(state) && nowMs < state.provenUntilMs;
}

/** Returns until when the lease covers the route. A renewed lease covers the route only after the key has been read under it. */
function leasedUntilMs({ standing, trustedUntilMs }: Following): number {
  return standing === 'known' ? trustedUntilMs : Number.NEGATIVE_INFINITY;
}

function forwardsUntilMs(state: Following): number {
  return Math.max(leasedUntilMs(state), state.provenUntilMs);
}

function proofDueMs(state: Following): number {
  if (state.phase === 'ended' || state.known.container === null || state.provingSinceMs !== null) return Number.POSITIVE_INFINITY;
  return Math.max(state.proveAtMs, leasedUntilMs(state) - proofLeadMs);
}

/** The transition function: returns the next state and the commands to run, in order. */
export function follow(before: Following, input: FollowerInput, nowMs: number): Step {
  if (before.phase === 'ended') return { state: before, commands: [] };
  const commands: FollowerCommand[] = [];
  const log = (event: string, detail: Readonly<Record<string, unknown>> = {}): void => void commands.push({ type: 'log', event, detail });
  let state = before;
  if (isOverdue(state, nowMs)) log('closing: the lease may have expired', { epoch: state.acted.epoch });
  // The key may have changed while the lease was not trusted, so it must be read again.
  if (nowMs >= state.trustedUntilMs && state.standing === 'known') state = { ...state, standing: 'reported' };
  const wasLeased = state.standing === 'known';
  state = handleInput(state, input, nowMs, commands, log);
  return applyRoute(state, wasLeased, nowMs, commands);
}

function handleInput(
  state: Following,
  input: FollowerInput,
  nowMs: number,
  commands: FollowerCommand[],
  log: (event: string, detail?: Readonly<Record<string, unknown>>) => void,
): Following {
  switch (input.type) {
    case 'time.passed':
      return state.phase === 'resting' && nowMs >= state.roundAtMs ? beginRound(state, nowMs, commands) : state;
    case 'lease.granted':
      if (state.phase !== 'granting') return state;
      return afterRenewal(
        {
          ...state,
          lease: input.lease,
          standing: 'unreported',
          reported: null,
          reportAtMs: nowMs,
          trustedUntilMs: state.askedMs + state.leaseTtlMs - trustMarginMs,
        },
        nowMs,
        commands,
      );
    case 'lease.kept':
      if (state.phase !== 'keeping') return state;
      if (input.ttlSeconds <= 0) {
        log('the lease expired');
        return scheduleRound(
          { ...state, lease: null, standing: 'unreported', reported: null, trustedUntilMs: Number.NEGATIVE_INFINITY },
          nowMs + askAgainMs,
        );
      }
      return afterRenewal({ ...state, trustedUntilMs: state.askedMs + input.ttlSeconds * 1000 - trustMarginMs }, nowMs, commands);
    case 'key.read':
      return state.phase === 'reading' ? afterRead(state, input, nowMs, commands, log) : state;
    case 'key.changed':
      return observeRoute(state, input.value, log);
    case 'watch.ended':
      log('the watch ended', { why: input.why });
      return { ...state, isWatching: false, roundAtMs: Math.min(state.roundAtMs, nowMs + watchRetryMs) };
    case 'report.taken': {
      const sent: Following = { ...state, sending: null };
      if (input.lease !== state.lease) return sent;
      const reported: Following = {
        ...sent,
        reported: input.report,
        standing: state.standing === 'unreported' ? 'reported' : state.standing,
      };
      return state.phase === 'reporting' ? read(reported, nowMs, commands) : reported;
    }
    case 'report.failed': {
      log('the report was rejected', { error: input.why });
      // The write may have succeeded anyway, so the stored report is now unknown.
      const unconfirmed: Following = { ...state, sending: null, reported: null, reportAtMs: nowMs + askAgainMs };
      return state.phase === 'reporting' && input.lease === state.lease ? scheduleRound(unconfirmed, nowMs + askAgainMs) : unconfirmed;
    }
    case 'ask.failed':
      log('the infra etcd is unreachable', { error: input.why });
      return scheduleRound(state, nowMs + askAgainMs);
    case 'requests.drained':
      return state.drainUntilMs !== null && input.epoch === state.acted.epoch ? { ...state, drainUntilMs: nowMs } : state;
    case 'proof.answered':
      return afterProof(state, input.proof, nowMs);
    case 'stop':
      if (state.lease !== null) commands.push({ type: 'revoke', lease: state.lease });
      return { ...state, phase: 'ended', provenUntilMs: Number.NEGATIVE_INFINITY };
  }
}

/**
 * Applies the response to a proof request. A proof is timed from its request, because the response may have been delayed or the gateway
 * frozen.
 */
function afterProof(state: Following, proof: LeaseProof | null, nowMs: number): Following {
  if (state.provingSinceMs === null) return state;
  const provenUntilMs = isProofFor(state.known, proof) ? state.provingSinceMs + proof.remainingMs - trustMarginMs : state.provenUntilMs;
  return { ...state, provenUntilMs, provingSinceMs: null, proveAtMs: nowMs + proveAgainMs };
}

/**
 * Starts a round that obtains or renews the lease and reads the route. If the lease lets the gateway open, the key is read before the
 * renewal, so that the lease expires when reads fail. Otherwise the renewal comes first.
 */
function beginRound(state: Following, nowMs: number, commands: FollowerCommand[]): Following {
  if (state.lease === null) {
    commands.push({ type: 'grant', ttlSeconds: state.leaseTtlMs / 1000 });
    return { ...state, phase: 'granting', askedMs: nowMs };
  }
  return state.standing === 'known' ? read(state, nowMs, commands) : keep(state, state.lease, nowMs, commands);
}

function keep(state: Following, lease: string, nowMs: number, commands: FollowerCommand[]): Following {
  commands.push({ type: 'keepAlive', lease });
  return { ...state, phase: 'keeping', askedMs: nowMs };
}

function read(state: Following, nowMs: number, commands: FollowerCommand[]): Following {
  commands.push({ type: 'read' });
  return { ...state, phase: 'reading', askedMs: nowMs, isReportSettled: state.sending === null };
}

function afterRenewal(state: Following, nowMs: number, commands: FollowerCommand[]): Following {
  if (state.standing === 'unreported') return { ...state, phase: 'reporting' };
  return state.standing === 'reported' ? read(state, nowMs, commands) : scheduleRound(state, nextRoundMs(state, nowMs));
}

function afterRead(
  state: Following,
  input: Extract<FollowerInput, { type: 'key.read' }>,
  nowMs: number,
  commands: FollowerCommand[],
  log: (event: string, detail?: Readonly<Record<string, unknown>>) => void,
): Following {
  const observed = observeRoute(state, input.value, log);
  // The read returned an epoch that the watch has not delivered. The watch may have stalled, and restarting it is cheap.
  const isBehind = observed.known.epoch > state.known.epoch;
  if (!state.isWatching || isBehind) commands.push({ type: 'watch', fromRevision: String(BigInt(input.revision) + 1n) });
  const isKnown = state.standing === 'known';
  let next: Following = { ...observed, isWatching: true, standing: 'known' };
  if (state.isReportSettled) {
    if (input.report === null) log('the report is gone');
    next = { ...next, reported: input.report, standing: input.report === null ? 'unreported' : 'known' };
  }
  // If the key was not known before this read, the lease was renewed just before it and needs no second renewal.
  if (!isKnown && next.standing === 'known' && nowMs < next.trustedUntilMs) return scheduleRound(next, nextRoundMs(next, nowMs));
  return next.lease === null ? scheduleRound(next, nowMs) : keep(next, next.lease, nowMs, commands);
}

function scheduleRound(state: Following, roundAtMs: number): Following {
  return { ...state, phase: 'resting', roundAtMs };
}

function nextRoundMs({ isWatching, leaseTtlMs }: Following, nowMs: number): number {
  return nowMs + (isWatching ? leaseTtlMs / 4 : watchRetryMs);
}

function observeRoute(
  state: Following,
  value: string | null,
  log: (event: string, detail?: Readonly<Record<string, unknown>>) => void,
): Following {
  const route = value === null ? null : state.readRoute(value);
  if (route === null && value !== null) log('refused: the route is not signed by a daemon of this cluster', { value });
  // A delayed value of an older epoch must not restore that route.
  return route === null || route.epoch < state.known.epoch ? state : withRoute(state, route);
}

function withRoute(state: Following, known: JupyterRoute): Following {
  return { ...state, known, provenUntilMs: isSameRoute(known, state.known) ? state.provenUntilMs : Number.NEGATIVE_INFINITY };
}

/**
 * Applies the route that the state permits, then sends any report or proof request that is due.
 *
 * @param wasLeased whether the lease covered the route before this input. If not, a closure may already be confirmed, and allows no drain.
 */
function applyRoute(state: Following, wasLeased: boolean, nowMs: number, commands: FollowerCommand[]): Step {
  const mayOpen = state.phase !== 'ended' && state.lease !== null && state.standing === 'known' && nowMs < state.trustedUntilMs;
  const mayForward = mayOpen || nowMs < state.provenUntilMs;
  const route: JupyterRoute = mayForward && state.known.container !== null ? state.known : { epoch: state.known.epoch, container: null };
  let next = state;
  if (mayOpen && wasLeased && mayDrain(state, nowMs)) {
    if (state.drainUntilMs === null) {
      commands.unshift({ type: 'drain', epoch: state.acted.epoch });
      next = { ...next, drainUntilMs: nowMs + drainTimeoutMs };
    }
  } else if (!isSameRoute(route, state.acted)) {
    // This command goes first: the gateway must switch before it reports the switch or sends another request.
    commands.unshift({ type: 'act', route });
    next = { ...next, acted: route, drainUntilMs: null };
  }
  if (next.lease !== null && needsReport(next) && nowMs >= next.reportAtMs) {
    const report = reportOf(next);
    commands.push({ type: 'put', lease: next.lease, report });
    next = { ...next, sending: { lease: next.lease, report }, isReportSettled: false };
  }
  if (next.known.container !== null && nowMs >= proofDueMs(next)) {
    commands.push({ type: 'prove', route: next.known });
    next = { ...next, provingSinceMs: nowMs };
  }
  return { state: next, commands };
}

/** Whether the gateway may drain: the closure directly follows the open route and requests a drain, and the deadline has not passed. */
function mayDrain({ known, acted, drainUntilMs }: Following, nowMs: number): boolean {
  const isRequested = known.container === null && known.drain === true && acted.container !== null && known.epoch === acted.epoch + 1;
  return isRequested && (drainUntilMs === null || nowMs < drainUntilMs);
}

/** Returns the report that describes the route which the gateway currently applies. */
export function reportOf({ id, acted }: Following): GatewayReport {
  return { id, epoch: acted.epoch, state: acted.container === null ? 'closed' : 'open' };
}

function needsReport(state: Following): boolean {
  if (state.phase === 'ended' || state.lease === null || state.sending !== null) return false;
  const { epoch, state: routeState } = reportOf(state);
  return state.reported?.epoch !== epoch || state.reported.state !== routeState;
}
