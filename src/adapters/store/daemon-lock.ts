/** The leased lock that makes one daemon active. */
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { createEtcdJsonClient, type EtcdJsonClient } from '../clients/etcd-json.ts';
import { RegentError } from '../../domain/errors.ts';
import { formats, withLogins } from '../../domain/formats.ts';
import type { ClusterStore } from '../../ports/cluster-store.ts';
import { unchangedGuard, type StoreConnection } from './connection.ts';
import { awaitRelease, thisProcess } from './lock-holder.ts';
import type { Holder } from './values.ts';

const retryMs = 50;
/** A longer first lease is exchanged after this many punctual renewals in a row. */
const settledAfterRenewals = 10;
/** A daemon that cannot regain its lease for this long is probably cut off, and must stop reporting its stale view. */
const regainMs = 60_000;

type Callbacks = Parameters<ClusterStore['acquireLease']>[0];

interface HeldLock {
  readonly createRevision: string;
  readonly lease: string;
  /** The value of the daemon's key. */
  readonly holder: string;
}

export interface DaemonLock {
  /** `null` unless this daemon is active. */
  charge: HeldLock | null;
  /** Whether the lease has expired, and this daemon may still become active again. */
  isRegaining: boolean;
  /** Gives up the lock and notifies the caller of `acquire`. */
  lose: (why: string) => void;
  onRestored: (keys: readonly string[]) => void;
  /** @throws {RegentError} `REGENT_DEPOSED` unless this daemon is active */
  readonly require: () => HeldLock;
  /** `audit` runs after each renewal, unless the store is unchanged since it last succeeded. */
  readonly acquire: (options: Callbacks, audit: () => Promise<void>) => Promise<void>;
  readonly isHeld: () => boolean;
  readonly release: () => Promise<void>;
}

export function createDaemonLock({
  endpoints,
  etcd,
  key,
  leaseTtlSeconds,
  firstTtlSeconds,
  regainedTtlSeconds,
  mirror,
  hasLogins,
  checkFormat,
  unreachable,
}: StoreConnection): DaemonLock {
  /** A renewal that takes longer than this is not cancelled, because it may only be slow. Attempts with this timeout run alongside it. */
  const slowMs = (leaseTtlSeconds * 1000) / 5;
  const shortTimeoutClient = createEtcdJsonClient(endpoints, slowMs);
  /** The earliest time at which the lease can expire, on the monotonic clock, which keeps running while this process is frozen. */
  let aliveUntilMs = 0;
  let heldTtlSeconds = leaseTtlSeconds;
  /** The first lease, for as long as the key may be attached to it instead of to its successor. */
  let outgoing: { readonly lease: string; readonly untilMs: number } | null = null;
  const heldUntilMs = (): number => Math.min(aliveUntilMs, outgoing?.untilMs ?? Infinity);
  const daemonId = randomUUID();
  /** The revision at which this daemon became active. Every daemon writes the format key then, so that key reveals a successor. */
  let activeSince: string | null = null;
  let renewal: NodeJS.Timeout | undefined;
  let expiryTimer: NodeJS.Timeout | undefined;

  async function tryAcquire(): Promise<boolean> {
    await checkFormat();
    const askedMs = performance.now();
    const lease = await etcd.grantLease(firstTtlSeconds);
    const holder = JSON.stringify({ daemonId, ...thisProcess(), lease } satisfies Holder);
    const taken = await etcd.transaction(
      [{ key: key.daemon, absent: true }],
      [
        { put: key.daemon, value: holder, lease },
        { put: key.format, value: hasLogins ? withLogins(formats.store) : String(formats.store) },
      ],
    );
    if (!taken) {
      await etcd.revokeLease(lease).catch(() => undefined);
      return false;
    }
    // Read the key back: this process may have stalled since the write, and another daemon may have taken over.
    const standing = await etcd.get(key.daemon);
    if (standing?.value !== holder) return false;
    activeSince = taken;
    hold({ createRevision: standing.createRevision, lease, holder }, askedMs, firstTtlSeconds);
    return true;
  }

  function hold(held: HeldLock, askedMs: number, ttlSeconds: number): void {
    lock.charge = held;
    lock.isRegaining = false;
    aliveUntilMs = askedMs + ttlSeconds * 1000;
    heldTtlSeconds = ttlSeconds;
  }

  /** Takes the lock under a new lease, unless another daemon has been active. The lease of a failed attempt is left to expire. */
  async function tryRegain(): Promise<'regained' | 'superseded' | 'failed'> {
    const standing = await etcd.get(key.daemon);
    if (activeSince === null || standing?.value.includes(daemonId) === false) return 'superseded';
    // The second guard keeps a delayed attempt from attaching the key to a lease that is not renewed.
    const guards = [{ key: key.format, modRevision: activeSince }, unchangedGuard(key.daemon, standing)];
    const askedMs = performance.now();
    const lease = await etcd.grantLease(regainedTtlSeconds);
    const holder = JSON.stringify({ daemonId, ...thisProcess(), lease } satisfies Holder);
    const revision = await etcd.transaction(guards, [{ put: key.daemon, value: holder, lease }]);
    if (revision === null) return (await etcd.get(key.format))?.modRevision === activeSince ? 'failed' : 'superseded';
    outgoing = null;
    hold({ createRevision: standing?.createRevision ?? revision, lease, holder }, askedMs, regainedTtlSeconds);
    return 'regained';
  }

  async function regain(why: string, callbacks: Callbacks, audit: () => Promise<void>): Promise<void> {
    const deadlineMs = performance.now() + regainMs;
    lock.isRegaining = true;
    while (callbacks.mayRegain?.() === true && performance.now() < deadlineMs) {
      const outcome = await tryRegain().catch(() => 'failed');
      // The lock was released during the attempt.
      if (activeSince === null) return lock.release();
      if (outcome === 'superseded') break;
      if (outcome === 'regained') {
        keepAlive(callbacks, audit);
        return callbacks.onRegained?.();
      }
      await pause(slowMs);
    }
    lock.isRegaining = false;
    callbacks.onDeposed(why);
  }

  /** Switches to a lease of the usual length. The key still has to be attached to it. */
  async function beginExchange(first: string): Promise<void> {
    const askedMs = performance.now();
    const lease = await etcd.grantLease(leaseTtlSeconds);
    if (lock.charge?.lease !== first || performance.now() - askedMs > slowMs) return;
    outgoing = { lease: first, untilMs: aliveUntilMs };
    hold({ ...lock.charge, lease }, askedMs, leaseTtlSeconds);
  }

  /** Attaches the key to the current lease. Its value stays the same, so that a concurrent audit recognizes it. */
  async function finishExchange(): Promise<void> {
    const { lease, holder } = lock.require();
    const standing = await etcd.get(key.daemon);
    if (standing?.value !== holder) return;
    const revision = await etcd.transaction([unchangedGuard(key.daemon, standing)], [{ put: key.daemon, value: holder, lease }]);
    if (revision !== null && lock.charge?.lease === lease) outgoing = null;
  }

  function keepAlive(callbacks: Callbacks, audit: () => Promise<void>): void {
    const everyMs = (leaseTtlSeconds * 1000) / 3;
    const lose = (why: string, onLost = callbacks.onDeposed): void => {
      if (lock.charge === null) return;
      lock.charge = null;
      clearTimeout(renewal);
      clearTimeout(expiryTimer);
      onLost(why);
    };
    const expire = (why: string): void => lose(why, () => void regain(why, callbacks, audit));
    lock.lose = lose;
    // This timer is independent of renewals, because the lease expires even while one is in flight.
    const armExpiry = (): void => {
      clearTimeout(expiryTimer);
      expiryTimer = setTimeout(
        () => expire('the lease was not renewed in time: the infra etcd did not respond, or this process stalled'),
        Math.max(0, heldUntilMs() - performance.now()),
      );
    };
    let auditedRevision: string | undefined;
    const schedule = (client: EtcdJsonClient, delayMs: number): void => {
      clearTimeout(renewal);
      renewal = setTimeout(() => void renew(client), Math.max(0, delayMs));
    };
    let punctualRenewals = 0;
    /** Exchanges the first lease once this process keeps up with the renewals that the shorter one needs. */
    const shorten = async (lease: string, sinceRenewalMs: number): Promise<void> => {
      if (outgoing !== null) return finishExchange();
      if (firstTtlSeconds === leaseTtlSeconds || heldTtlSeconds !== firstTtlSeconds) return undefined;
      punctualRenewals = sinceRenewalMs < everyMs + slowMs ? punctualRenewals + 1 : 0;
      if (punctualRenewals < settledAfterRenewals) return undefined;
      await beginExchange(lease);
      if (outgoing === null || lock.charge === null) return undefined;
      armExpiry();
      return schedule(etcd, 0);
    };
    const renew = async (client: EtcdJsonClient): Promise<void> => {
      const lease = lock.charge?.lease;
      if (lease === undefined) return;
      const askedMs = performance.now();
      const knownUntilMs = aliveUntilMs;
      if (client === etcd) schedule(shortTimeoutClient, (heldTtlSeconds * 1000) / 5);
      const { ttlSeconds: ttl, revision } = await client.keepAlive(lease).catch(() => ({ ttlSeconds: null, revision: undefined }));
      if (lock.charge?.lease !== lease) return;
      if (ttl === 0) {
        expire('the lease expired');
        return;
      }
      if (ttl !== null) {
        aliveUntilMs = Math.max(aliveUntilMs, askedMs + ttl * 1000);
        armExpiry();
        schedule(etcd, askedMs + everyMs - performance.now());
        shorten(lease, performance.now() - (knownUntilMs - heldTtlSeconds * 1000)).catch(() => undefined);
        if (revision === undefined || revision !== auditedRevision)
          audit().then(
            () => (auditedRevision = revision),
            () => undefined,
          );
      } else if (aliveUntilMs === knownUntilMs) schedule(shortTimeoutClient, everyMs / 8);
    };
    armExpiry();
    schedule(etcd, aliveUntilMs - heldTtlSeconds * 1000 + everyMs - performance.now());
  }

  const lock: DaemonLock = {
    charge: null,
    isRegaining: false,
    lose: () => undefined,
    onRestored: () => undefined,

    require() {
      if (lock.charge === null) throw new RegentError('REGENT_DEPOSED', 'this daemon is not active');
      return lock.charge;
    },

    async acquire(callbacks, audit) {
      const { signal, onRestored = () => undefined } = callbacks;
      lock.onRestored = onRestored;
      while (!(await tryAcquire().catch(unreachable))) {
        await awaitRelease(etcd, key.daemon, signal).catch(unreachable);
        // A failed watch returns at once, so pause to avoid a busy loop.
        await pause(retryMs, undefined, { signal });
      }
      // Clear the mirror: the previous daemon may have changed anything that was read before.
      mirror.recordRead([]);
      keepAlive(callbacks, audit);
    },

    // The last tenth of the lease is a margin for clock drift and requests in flight.
    isHeld: () => lock.charge !== null && performance.now() < heldUntilMs() - heldTtlSeconds * 100,

    async release() {
      activeSince = null;
      clearTimeout(renewal);
      clearTimeout(expiryTimer);
      const leases = [lock.charge?.lease, outgoing?.lease].filter((lease) => lease !== undefined);
      lock.charge = null;
      outgoing = null;
      await Promise.allSettled(leases.map((lease) => etcd.revokeLease(lease)));
    },
  };
  return lock;
}
