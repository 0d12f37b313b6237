/** The only metrics that cannot be computed at scrape time. */
import type { DaemonContext } from '../context.ts';

export interface Counters {
  /** By event code. */
  readonly events: ReadonlyMap<string, number>;
  readonly failovers: number;
}

export function startCounters(daemon: DaemonContext): Counters {
  const counters = { events: new Map<string, number>(), failovers: 0 };
  daemon.onEvent(({ code }) => counters.events.set(code, (counters.events.get(code) ?? 0) + 1));
  let routed: string | null = null;
  daemon.actor.subscribe({
    next: ({ context: { exposed } }) => {
      if (exposed.container === null) return;
      if (routed !== null && routed !== exposed.container) counters.failovers += 1;
      routed = exposed.container;
    },
    // The daemon's own subscription handles it. Without this callback, XState would rethrow it.
    error: () => undefined,
  });
  return counters;
}
