/** Measures Jupyter's downtime from the states of its route, for the inspector's incidents and the failover history. */

/** An outage is attributed only to an event within this time of it. */
export const attributionWindowMs = 15_000;

export interface RouteState {
  /** 0 if the daemon has not loaded the route yet. */
  readonly epoch: number;
  readonly container: string | null;
  /** Whether the routed container is believed to serve. */
  readonly isServed: boolean;
  /** Whether a gateway fails its probes. Probes alone miss a short failover, because the gateway queues requests during one. */
  readonly isRefusing: boolean;
}

export class DowntimeMeter {
  #epoch: number;
  #downSinceMs: number | null = null;
  /** Since when Jupyter's container has been unresponsive. That counts as downtime only if the route then changes. */
  #suspectSinceMs: number | null = null;

  constructor(epoch: number) {
    this.#epoch = epoch;
  }

  /** Records the route's state. If an outage has just ended, it returns the outage's start time, and otherwise `null`. */
  note({ epoch, container, isServed, isRefusing }: RouteState, atMs: number): number | null {
    if (epoch > this.#epoch) {
      this.#downSinceMs = Math.min(this.#downSinceMs ?? atMs, this.#suspectSinceMs ?? atMs);
      this.#epoch = epoch;
    }
    this.#suspectSinceMs = isServed ? null : (this.#suspectSinceMs ?? atMs);
    if (isRefusing || (epoch > 0 && container === null)) {
      this.#downSinceMs ??= atMs;
      return null;
    }
    const startMs = this.#downSinceMs;
    if (startMs === null) return null;
    this.#downSinceMs = this.#suspectSinceMs = null;
    return startMs;
  }

  /** The start of the ongoing outage, if there is one. */
  get downSinceMs(): number | null {
    return this.#downSinceMs;
  }
}
