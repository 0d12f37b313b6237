/**
 * A Jupyter's statement that its container holds the serving lease. `lease/proof.py` is the container's side.
 *
 * Addresses are reused, so each new connection needs a further proof before it carries a request. A gateway in failsafe mode closes its
 * route while there is no proof, as when Jupyter's process is frozen for about 2 s. One that restarts during the outage has no route.
 */
import { parseObject, type JupyterRoute } from './jupyter-route.ts';
import { servingLeaseMs } from './serving-lease.ts';

export const leaseProofPath = '/.regent/lease';
/** A proof that took longer than this would expire about when it arrives. */
export const leaseProofTimeoutMs = 2_500;

export interface LeaseProof {
  /** The task id. Unlike an address, it is never reused. */
  readonly container: string;
  /** What was left of the lease when Jupyter responded. */
  readonly remainingMs: number;
}

/** Parses a lease proof. Returns `null` if the text is not a valid proof, such as an error page. */
export function parseLeaseProof(text: string): LeaseProof | null {
  const { container, remainingMs } = parseObject(text);
  if (typeof container !== 'string' || typeof remainingMs !== 'number') return null;
  return remainingMs > 0 && remainingMs <= servingLeaseMs ? { container, remainingMs } : null;
}

export function isProofFor(route: Pick<JupyterRoute, 'container'>, proof: LeaseProof | null): proof is LeaseProof {
  return proof !== null && proof.container === route.container;
}
