/**
 * The serving lease. One key in the cluster etcd names the container whose Jupyter may serve. Each container polls it with linearizable
 * reads, which need a quorum, and kills its own Jupyter if none succeeds in time. An unreachable Jupyter has therefore stopped a fixed time
 * after its lease was revoked. The container's side is `regent_right.py`, which is tested with the same cases as `servesUntilMs`.
 */

/** The key that holds the task id of the container whose Jupyter may serve, if there is one. */
export const servingLeaseKey = '/regent/serves';

/** How long Jupyter may serve after its container's last successful read. This exceeds an etcd election on a busy machine. */
export const servingLeaseMs = 3_000;

/** The interval between a container's reads of the key. */
export const servingLeasePollMs = 500;

/** How long after a revocation the old Jupyter has certainly stopped. The margin covers 4 % of clock drift and the time to kill it. */
export const fencingDelayMs = servingLeaseMs * 1.05;

/** The holder of the serving lease, and the etcd revision at which it was granted. */
export interface ServingLease {
  /** A task id; `null` if no container holds the lease. */
  readonly holder: string | null;
  readonly revision: string;
}

/**
 * Returns until when a container's Jupyter may serve, by the container's own clock.
 *
 * @param untilMs the deadline before this read
 * @param askedMs when the read was sent; the lease counts from then, because the response may have been delayed
 * @param holder the result of the linearizable read; `undefined` if it failed
 */
export function servesUntilMs(untilMs: number, askedMs: number, holder: string | null | undefined, own: string): number {
  if (holder === undefined) return untilMs;
  return holder === own ? askedMs + servingLeaseMs : askedMs;
}
