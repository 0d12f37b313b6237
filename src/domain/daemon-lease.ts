/** The lengths and margins of the lease that makes one daemon active. */

export interface LeaseTerms {
  readonly normalMs: number;
  /** The length of the lease under which a daemon becomes active. */
  readonly firstMs: number;
  /** The length of a lease that replaces one which expired during an overload; `null` if the daemon exits instead. */
  readonly regainedMs: number | null;
}

/**
 * With a standby, an early expiry costs little and a frozen daemon should be replaced soon, so the lease is the shortest that etcd grants.
 * Becoming active keeps a daemon so busy that, on a saturated host, it would miss those renewals. Without a standby, no daemon waits for
 * the lease, so a regained one can be long.
 */
export function leaseTerms(standbys: number, mayRegain: boolean): LeaseTerms {
  const terms =
    standbys > 0 ? { normalMs: 2_000, firstMs: 8_000, regainedMs: 8_000 } : { normalMs: 5_000, firstMs: 5_000, regainedMs: 60_000 };
  return mayRegain ? terms : { ...terms, regainedMs: null };
}

/** Times are on the daemon's monotonic clock, which keeps running while the process is frozen. */
export interface Lease {
  readonly id: string;
  readonly ttlMs: number;
  /** When its grant or its latest renewal was requested. */
  readonly askedMs: number;
  /** The earliest time at which it can expire. It counts from the request, because the response may have been delayed. */
  readonly untilMs: number;
}

/** The result of a request for a lease, and when it arrived. `lease` is `null` if the lease was refused or has expired. */
export interface LeaseResult {
  readonly lease: Lease | null;
  readonly atMs: number;
}

/** The last tenth of a lease is a margin for clock drift and requests in flight. */
export const trustedUntilMs = ({ untilMs, ttlMs }: Lease): number => untilMs - ttlMs / 10;
