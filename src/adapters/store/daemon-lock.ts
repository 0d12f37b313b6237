/** The leased lock that makes one daemon active. */
import { randomUUID } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { createEtcdJsonClient, type EtcdJsonClient } from '../clients/etcd-json.ts';
import { RegentError } from '../../domain/errors.ts';
import { formats, withLogins } from '../../domain/formats.ts';
import type { ClusterStore } from '../../ports/cluster-store.ts';
import { tryRead } from '../../util/files.ts';
import { unchangedGuard, type StoreConnection } from './connection.ts';
import { parseHolder, readValue, type Holder } from './values.ts';

const retryMs = 50;
/** The interval at which a standby checks whether an active daemon on the same host is still alive. */
const holderCheckMs = 100;
/** A daemon that cannot regain its lease for this long is probably cut off, and must stop reporting its stale view. */
const regainMs = 60_000;

type Callbacks = Parameters<ClusterStore['takeCharge']>[0];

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
  const daemonId = randomUUID();
  /** The revision at which this daemon became active. Every daemon writes the format key then, so that key reveals a successor. */
  let activeSince: string | null = null;
  let renewal: NodeJS.Timeout | undefined;
  let expiryTimer: NodeJS.Timeout | undefined;

  async function tryAcquire(): Promise<boolean> {
    await checkFormat();
    const askedMs = performance.now();
    const lease = await etcd.grantLease(leaseTtlSeconds);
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
    hold({ createRevision: standing.createRevision, lease, holder }, askedMs, leaseTtlSeconds);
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

  /**
   * Resolves when the lock may be free: its key has changed, or the watch has failed. If the holder has died on this host, its lease is
   * revoked instead of being left to expire.
   */
  async function awaitRelease(signal: AbortSignal): Promise<void> {
    const { keys, revision } = await etcd.list(key.daemon);
    const [standing] = keys;
    if (standing === undefined) return;
    const holder = readValue(standing, parseHolder);
    const isLocal = holder.bootId === thisProcess().bootId;
    // A frozen process keeps its lease, because it may resume at any time and would trust the lease by its own clock.
    const holderCheck = setInterval(() => {
      if (isLocal && startTicksOf(holder.pid) !== holder.startTicks) void etcd.revokeLease(holder.lease).catch(() => undefined);
    }, holderCheckMs);
    try {
      await awaitChange(etcd, key.daemon, revision, signal);
    } finally {
      clearInterval(holderCheck);
    }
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
        Math.max(0, aliveUntilMs - performance.now()),
      );
    };
    let auditedRevision: string | undefined;
    const schedule = (client: EtcdJsonClient, delayMs: number): void => {
      clearTimeout(renewal);
      renewal = setTimeout(() => void renew(client), Math.max(0, delayMs));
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
        await awaitRelease(signal).catch(unreachable);
        // A failed watch returns at once, so pause to avoid a busy loop.
        await pause(retryMs, undefined, { signal });
      }
      // Clear the mirror: the previous daemon may have changed anything that was read before.
      mirror.recordRead([]);
      keepAlive(callbacks, audit);
    },

    // The last tenth of the lease is a margin for clock drift and requests in flight.
    isHeld: () => lock.charge !== null && performance.now() < aliveUntilMs - heldTtlSeconds * 100,

    async release() {
      activeSince = null;
      clearTimeout(renewal);
      clearTimeout(expiryTimer);
      const lease = lock.charge?.lease;
      lock.charge = null;
      if (lease !== undefined) await etcd.revokeLease(lease).catch(() => undefined);
    },
  };
  return lock;
}

/** Resolves when the key is written or deleted after that revision, when the watch fails, or on abort. */
function awaitChange(etcd: EtcdJsonClient, key: string, revision: string, signal: AbortSignal): Promise<void> {
  return new Promise<void>((resolve) => {
    const done = (): void => {
      watch.stop();
      signal.removeEventListener('abort', done);
      resolve();
    };
    const watch = etcd.watch(key, String(BigInt(revision) + 1n), done, done);
    signal.addEventListener('abort', done);
    if (signal.aborted) done();
  });
}

function thisProcess(): { pid: number; bootId: string; startTicks: string } {
  // The PID namespace is included, because a pid is meaningful only within it.
  const bootId = `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()} ${readlinkSync('/proc/self/ns/pid')}`;
  return { pid: process.pid, bootId, startTicks: startTicksOf(process.pid) ?? '' };
}

/** The process's start time (proc(5), /proc/pid/stat field 22); `null` if there is no such process. */
function startTicksOf(pid: number): string | null {
  const stat = tryRead(`/proc/${pid}/stat`);
  return stat?.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? null;
}
