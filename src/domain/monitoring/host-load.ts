/** Tells an overloaded host from one that is merely busy. */

/** Counters that only grow, in milliseconds. */
export interface LoadCounters {
  /** The monotonic clock. */
  readonly atMs: number;
  /** How long the daemon has run, and how long it was runnable without a CPU. */
  readonly cpuRunMs: number;
  readonly cpuWaitMs: number;
  /** How long all of the host's active processes were waiting for I/O at once. */
  readonly diskWaitMs: number;
}

export interface Pressure {
  readonly resource: 'cpu' | 'disk';
  readonly waitMsPerS: number;
  /** Severe pressure begins an overload. Any pressure prolongs one. */
  readonly isSevere: boolean;
}

/** On a busy host, a process waits a few times as long as it runs. Only the wait beyond that counts. */
const ordinaryWaitPerRun = 4;
const thresholdsMsPerS = { severeCpu: 500, cpu: 200, disk: 800 };

/** The pressure between two readings, or `null` if it is too low to explain a timeout. */
export function pressureBetween(before: LoadCounters, after: LoadCounters): Pressure | null {
  const rate = (counter: keyof LoadCounters): number =>
    Math.min(1_000, Math.round((1_000 * (after[counter] - before[counter])) / (after.atMs - before.atMs)));
  if (rate('diskWaitMs') >= thresholdsMsPerS.disk) return { resource: 'disk', waitMsPerS: rate('diskWaitMs'), isSevere: true };
  const excess = rate('cpuWaitMs') - ordinaryWaitPerRun * rate('cpuRunMs');
  return excess >= thresholdsMsPerS.cpu
    ? { resource: 'cpu', waitMsPerS: rate('cpuWaitMs'), isSevere: excess >= thresholdsMsPerS.severeCpu }
    : null;
}

/** Returns the length that a timeout has under the present load. */
export type Stretch = (ms: number) => number;
export const unstretched: Stretch = (ms) => ms;

/** The factor by which timeouts and poll intervals are stretched. The `load` statechart sets it, and actors and adapters read it. */
export class Slowdown {
  factor = 1;

  readonly stretch: Stretch = (ms) => ms * this.factor;
}
