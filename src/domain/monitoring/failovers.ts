/** The failover history: one entry for each time that the route reopened after Jupyter had served. */

/** A `switchover` is a planned move, and a `restart` stays in the same container. */
export const failoverKinds = ['failover', 'switchover', 'restart'] as const;

export interface JupyterHost {
  readonly taskId: string;
  readonly agent: string | null;
}

/** What a failover waits for, in the usual order. */
export const failoverPhases = ['election', 'fencing', 'jupyter', 'route'] as const;
export type FailoverPhase = (typeof failoverPhases)[number];

/** The parts of a downtime, which add up to it. A phase that occurs several times has their sum. */
export type Phases = { readonly [Phase in FailoverPhase as `${Phase}Ms`]: number };

export interface Failover {
  /** The start of the downtime, in milliseconds since the epoch. */
  readonly atMs: number;
  readonly kind: (typeof failoverKinds)[number];
  readonly from: JupyterHost;
  readonly to: JupyterHost;
  /** The epoch of the reopened route. */
  readonly epoch: number;
  readonly cause: string;
  /** The code of the event that `cause` quotes; `null` if no event explains the outage. */
  readonly causeCode: string | null;
  readonly downtimeMs: number;
  /** Set if the outage began while no daemon watched: before a takeover, or during a pause. */
  readonly isLowerBound: boolean;
  /**
   * An upper bound of the time that the fault went unnoticed: from the last successful probe until `atMs`. It is not part of the downtime.
   * `null` if this daemon made no such probe. Like `phases`, it may be absent from a stored entry.
   */
  readonly detectionMs?: number | null;
  readonly phases?: Phases;
}

/** Identifies an entry across its versions. */
export const keyOfFailover = ({ epoch, atMs }: Failover): string => `${epoch} ${atMs}`;

export const historyCapacity = 50;

/** Adds entries to a history, oldest first. An entry replaces an earlier version of itself. */
export function withFailovers(history: readonly Failover[], added: readonly Failover[], capacity = historyCapacity): readonly Failover[] {
  const entries = new Map([...history, ...added].map((entry) => [keyOfFailover(entry), entry]));
  return [...entries.values()].slice(-capacity);
}

export type Downtime = Pick<Failover, 'downtimeMs' | 'isLowerBound'>;

const formatMs = (ms: number): string => (ms < 1_000 ? `${ms} ms` : `${(ms / 1_000).toFixed(1)} s`);

export const formatDowntime = ({ downtimeMs, isLowerBound }: Downtime, format = formatMs): string =>
  (isLowerBound ? 'at least ' : '') + format(downtimeMs);
