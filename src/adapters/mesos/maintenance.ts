/** Defers inverse offers until shortly before their scheduled maintenance begins (Mesos, "Maintenance Primitives"). */
import type { InverseOffer, SchedulerEvent, Unavailability } from '../../protocols/mesos/generated/messages.ts';

/** Containers leave an agent only this long before its maintenance, because a schedule may cover each agent in turn, a week ahead. */
const leaveBeforeMs = 10 * 60_000;
const maxTimerMs = 2 ** 31 - 1;

/** The milliseconds until containers must leave the agent; zero or negative if they must leave now. */
export function msUntilEvacuation({ start }: Unavailability, nowMs: number): number {
  return Number(start.nanoseconds) / 1e6 - leaveBeforeMs - nowMs;
}

export interface InverseOfferScheduler {
  /** Call this with every event of the subscription. */
  hear(event: SchedulerEvent): void;
  /** Call this when the subscription ends. Mesos resends the outstanding inverse offers on the next one. */
  forget(): void;
}

/** @param announce called for each inverse offer when its maintenance is near, and again when that starts, unless it was rescinded */
export function deferInverseOffers(announce: (offer: InverseOffer, hasStarted: boolean) => void): InverseOfferScheduler {
  const waiting = new Map<string, NodeJS.Timeout>();
  const consider = (offer: InverseOffer, hasStarted = false): void => {
    const leftMs = msUntilEvacuation(offer.unavailability, Date.now()) + (hasStarted ? leaveBeforeMs : 0);
    waiting.delete(offer.id.value);
    if (leftMs > 0)
      return void waiting.set(offer.id.value, setTimeout(() => consider(offer, hasStarted), Math.min(leftMs, maxTimerMs)).unref());
    announce(offer, hasStarted);
    if (!hasStarted) consider(offer, true);
  };
  return {
    hear({ inverse_offers, rescind_inverse_offer: rescinded }) {
      for (const offer of inverse_offers?.inverse_offers ?? []) consider(offer);
      if (rescinded === undefined) return;
      clearTimeout(waiting.get(rescinded.inverse_offer_id.value));
      waiting.delete(rescinded.inverse_offer_id.value);
    },
    forget() {
      for (const timer of waiting.values()) clearTimeout(timer);
      waiting.clear();
    },
  };
}
