import type { ContainerReport, ContainerReports } from '../containers/container-reports.ts';
import { chooseOffers, fits, type AgentPenalty, type Need, type PlacementOffer } from './placement.ts';
import { loadOf } from './spreading.ts';

/** The outcome of matching Mesos offers to pending containers. Each offer is either used or declined. */
export interface OfferAssignment {
  readonly chosen: readonly { readonly slot: number; readonly offer: PlacementOffer }[];
  /** Ids of the offers that are too small for a container, or have an obstacle. */
  readonly tooSmall: readonly string[];
  /** Ids of the offers that are large enough, but not needed. */
  readonly idle: readonly string[];
  /** Why containers wait although there were offers; empty otherwise. It compares the needed and the offered resources. */
  readonly shortage: string;
  /** Whether `shortage` names obstacles instead, without which an offer would do. */
  readonly isObstructed: boolean;
}

/** Assigns an offer to each container in the `wanted` phase, as far as the offers suffice. */
export function assignOffers(
  reports: ContainerReports,
  need: Need,
  offers: readonly PlacementOffer[],
  distrust?: AgentPenalty,
): OfferAssignment {
  const waiting = Object.values(reports).filter(({ phase }) => phase === 'wanted');
  const offered = chooseOffers(offers, need, loadOf(reports), waiting.length, distrust);
  const chosen = waiting.slice(0, offered.length).flatMap(({ slot }, k) => (offered[k] === undefined ? [] : [{ slot, offer: offered[k] }]));
  const taken = new Set(offered);
  const left = offers.filter((offer) => !taken.has(offer));
  const missing = waiting.length - chosen.length;
  const tooSmall = left.filter((offer) => !fits(offer, need)).map(({ offerId }) => offerId);
  const spare = left.filter((offer) => fits(offer, need)).map(({ offerId }) => offerId);
  const obstacles = missing === 0 ? [] : left.flatMap(({ obstacle, ...offer }) => (fits(offer, need) ? (obstacle ?? []) : []));
  const waiters = missing === 1 ? '1 container waits' : `${missing} containers wait`;
  const describe = (): string =>
    obstacles.length > 0 ? `${waiters}: ${[...new Set(obstacles)].join('; ')}` : `${waiters} for ${shortfallOf(missing, need, left)}`;
  return {
    chosen,
    tooSmall,
    idle: missing === 0 ? spare : [],
    shortage: missing > 0 && tooSmall.length > 0 ? describe() : '',
    isObstructed: obstacles.length > 0,
  };
}

/** Marks the chosen containers as `launching` before they report it themselves, so that none is assigned a second offer. */
export function afterAssignment(reports: ContainerReports, chosen: OfferAssignment['chosen']): ContainerReports {
  const launching: Record<number, ContainerReport> = {};
  for (const { slot, offer } of chosen) {
    const report = reports[slot];
    if (report !== undefined) launching[slot] = { ...report, phase: 'launching', agentId: offer.agentId, hostname: offer.hostname };
  }
  return { ...reports, ...launching };
}

function shortfallOf(missing: number, need: Need, left: readonly PlacementOffer[]): string {
  const quantity = (millis: number): string => String(millis / 1000);
  const figures = left.map(
    ({ hostname, cpusMillis, memMillis }) => `${hostname} has ${quantity(cpusMillis)} CPUs and ${quantity(memMillis)} MiB`,
  );
  return `${quantity(need.cpusMillis)} CPUs and ${quantity(need.memMillis)} MiB${missing === 1 ? '' : ' each'}: ${figures.join(', ')}`;
}
