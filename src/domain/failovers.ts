/** The failover history: one entry for each time that the route reopened after Jupyter had served. */

/** A `switchover` is a planned move, and a `restart` stays in the same container. */
export const failoverKinds = ['failover', 'switchover', 'restart'] as const;

export interface JupyterHost {
  readonly taskId: string;
  readonly agent: string | null;
}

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
}

export const historyCapacity = 50;

/** Adds entries to a history, oldest first. An entry replaces an earlier version of itself. */
export function withFailovers(history: readonly Failover[], added: readonly Failover[]): readonly Failover[] {
  const entries = new Map([...history, ...added].map((entry) => [`${entry.epoch} ${entry.atMs}`, entry]));
  return [...entries.values()].slice(-historyCapacity);
}

export function formatDowntime({ downtimeMs, isLowerBound }: Pick<Failover, 'downtimeMs' | 'isLowerBound'>): string {
  return `${isLowerBound ? 'at least ' : ''}${downtimeMs < 1_000 ? `${downtimeMs} ms` : `${(downtimeMs / 1_000).toFixed(1)} s`}`;
}
