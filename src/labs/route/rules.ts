/** The production functions that the lab's nodes use. A mutant replaces one of them. */
import { initialFollowerState, follow, isOverdue, trustMarginMs } from '../../domain/jupyter/route-follower.ts';
import { isClosureConfirmed, mayReplace, parseRoute } from '../../domain/jupyter/jupyter-route.ts';
import { isProofFor } from '../../domain/jupyter/lease-proof.ts';

/** The length of the serving lease in time steps. */
export const servingSteps = 2;

export const shippedRules = {
  follow,
  isOverdue,
  isClosureConfirmed,
  mayReplace,
  /** Whether a gateway in failsafe mode uses a new connection (src/gateway/proxy.ts). */
  admitsConnection: (...args: Parameters<typeof isProofFor>): boolean => isProofFor(...args),
  /** Number of time steps that the daemon waits for a Jupyter that does not confirm its stop. */
  fencingSteps: servingSteps as number,
  /** The condition on a daemon's write: that daemon must be the active one. */
  mayWrite: (daemon: string, inCharge: string | null): boolean => daemon === inCharge,
  /** Whether reading the route also rewrites it, which blocks timed-out writes (`readRoute` in src/adapters/store/route-store.ts). */
  isSettledByReading: true as boolean,
  /** Whether a daemon may act on containers. It must not if its lease may have expired (src/actors/fence.ts). */
  mayAct: (isSure: boolean): boolean => isSure,
};
export type Rules = typeof shippedRules;

/** One time step is the margin by which a gateway distrusts its lease before expiry. All shorter delays fall within a step. */
export const stepMs = trustMarginMs;
/** The shortest usable lease: after the margin is subtracted, a gateway trusts it for one step from its request. */
export const leaseSteps = 2;
export const leaseTtlMs = leaseSteps * stepMs;

export const newFollowing = (id: string): ReturnType<typeof initialFollowerState> => initialFollowerState(id, leaseTtlMs, 0, parseRoute);
