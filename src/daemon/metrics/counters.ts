/** The only metrics that cannot be computed at scrape time. */
import type { EventCode } from '../../domain/events/catalog.ts';
import type { DaemonContext } from '../context.ts';
import { onSnapshot } from '../cluster-logic.ts';

export class Counters {
  /** By event code. */
  readonly events = new Map<string, number>();
  failovers = 0;
  switchovers = 0;
  #routed: string | null = null;
  #wasTransferring = false;
  #isMovePlanned = false;

  observeEvent(code: EventCode): void {
    this.events.set(code, (this.events.get(code) ?? 0) + 1);
    if (code === 'leader.transfer_failed') this.#isMovePlanned = false;
  }

  /** @param isTransferring whether maintenance is transferring the leadership, which can end before or after the route has moved */
  observeRoute(routed: string | null, isTransferring: boolean): void {
    if (routed !== null && routed !== this.#routed) {
      if (this.#routed !== null) this[this.#isMovePlanned ? 'switchovers' : 'failovers'] += 1;
      this.#routed = routed;
      this.#isMovePlanned = false;
    }
    if (isTransferring && !this.#wasTransferring) this.#isMovePlanned = true;
    this.#wasTransferring = isTransferring;
  }
}

export function startCounters(daemon: DaemonContext): Counters {
  const counters = new Counters();
  daemon.onEvent(({ code }) => counters.observeEvent(code));
  onSnapshot(daemon.actor, (snapshot) => {
    const routed = snapshot.context.route.container;
    counters.observeRoute(routed, snapshot.hasTag('transferringLeadership'));
  });
  return counters;
}
