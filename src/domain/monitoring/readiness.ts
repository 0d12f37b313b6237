/** Whether users can work: open Jupyter, run cells and save. A degraded or paused cluster can still be ready. */

/** Served by the gateway, which probes the same path of the routed Jupyter. */
export const readinessPath = '/.regent/ready';

/** Checks only what can differ between gateways: Jupyter must accept a connection, but need not answer. */
export const gatewayReadinessPath = `${readinessPath}?scope=gateway`;

/** How long the gateway waits for Jupyter. */
export const readinessTimeoutMs = 3_000;

/** How long the gateway repeats the result of a probe. */
export const readinessMaxAgeMs = 1_000;

const messages = {
  quorum_lost: 'etcd has lost its quorum',
  gateway_unreachable: 'the gateway is not responding',
  certificate_expired: "the gateway's TLS certificate has expired",
  no_route: 'the gateway has no route to Jupyter',
  no_accounts: 'logins are on, but the gateway has not received the accounts',
  jupyter_unresponsive: 'Jupyter is not responding',
  storage_unwritable: 'the shared storage is not writable',
  storage_not_shared: 'an agent does not have the shared storage',
} as const;

export type UnreadyReason = keyof typeof messages;
export const unreadyReasons = Object.keys(messages) as readonly UnreadyReason[];

export interface Readiness {
  readonly ready: boolean;
  readonly reason: UnreadyReason | null;
  readonly message: string;
}

export const ready: Readiness = { ready: true, reason: null, message: 'ready' };
export const unready = (reason: UnreadyReason): Readiness => ({ ready: false, reason, message: messages[reason] });

/**
 * Converts the result of a probe of Jupyter to a readiness.
 * @param status the HTTP status of Jupyter's answer to the probe; `null` if there was none
 */
export function readinessOfJupyter(status: number | null): Readiness {
  if (status === 507) return unready('storage_unwritable');
  // A 404 also shows that Jupyter responds.
  return status === 204 || status === 404 ? ready : unready('jupyter_unresponsive');
}
