/** Decides whether a host may hold the floating address. */
import { setTimeout as delay } from 'node:timers/promises';
import { readinessMaxAgeMs } from '../../../../domain/monitoring/readiness.ts';

export type GatewayState = 'ready' | 'unready' | 'down';

export interface Eligibility {
  readonly isEligible: boolean;
  /** Since when clients would have been better served by another host. */
  readonly worseSinceMs: number | null;
}

/** Gateways learn a new route at slightly different times, and one slow probe proves nothing. */
const graceMs = 2_000;

/**
 * Decides whether this host may hold the floating address. During a failover all gateways are unready and hold their requests, so the
 * address stays. An unready host that reaches no other gateway gives it up, because the majority on the other side of a partition claims it
 * too.
 */
export function nextEligibility(previous: Eligibility, own: GatewayState, peers: readonly GatewayState[], nowMs: number): Eligibility {
  const isWorse = own === 'down' || (own === 'unready' && (peers.includes('ready') || !peers.includes('unready')));
  if (!isWorse) return { isEligible: true, worseSinceMs: null };
  const worseSinceMs = previous.worseSinceMs ?? nowMs;
  return { isEligible: previous.isEligible && nowMs - worseSinceMs < graceMs, worseSinceMs };
}

/**
 * Probes the peers if this host's gateway is unready, and returns all states. All gateways probe the same Jupyter. A ready peer may only
 * mean that a failover has just ended, so the own gateway is probed again.
 */
export async function compareWithPeers(
  own: GatewayState,
  probeOwn: () => Promise<GatewayState>,
  probePeers: () => Promise<readonly GatewayState[]>,
): Promise<{ readonly own: GatewayState; readonly peers: readonly GatewayState[] }> {
  const peers = own === 'unready' ? await probePeers() : [];
  if (!peers.includes('ready')) return { own, peers };
  // Until then, the gateway would repeat its failure. The margin covers a timer that fires early.
  await delay(readinessMaxAgeMs + 50);
  return { own: await probeOwn(), peers };
}
