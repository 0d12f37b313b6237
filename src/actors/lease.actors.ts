/** The effects of the daemon lease's statechart. They add the times of each request and response, because a statechart has no clock. */
import { fromCallback, type AnyEventObject } from 'xstate';
import type { Lease, LeaseResult } from '../domain/daemon-lease.ts';
import type { DaemonLock } from '../ports/daemon-lock.ts';
import { effect } from './effect.ts';
import type { Pause } from './etcd.actors.ts';

export function defineLeaseActors(lock: DaemonLock, pause: Pause) {
  // Rounding down is safe, and keeps the recorded times short.
  const now = (): number => Math.floor(lock.now());
  const withNewLease = (use: (lease: string) => Promise<boolean>) =>
    effect<LeaseResult, { ttlMs: number }>(async ({ ttlMs }, signal) => {
      const askedMs = now();
      const id = await lock.grant(ttlMs);
      signal.throwIfAborted();
      return { lease: (await use(id)) ? { id, ttlMs, askedMs, untilMs: askedMs + ttlMs } : null, atMs: now() };
    });
  const renew = async (lease: Lease, timeoutMs?: number): Promise<LeaseResult> => {
    const askedMs = now();
    const ttlMs = await lock.renew(lease.id, timeoutMs);
    return { lease: ttlMs === 0 ? null : { ...lease, askedMs, untilMs: askedMs + ttlMs }, atMs: now() };
  };
  return {
    acquireLease: withNewLease((lease) => lock.take(lease)),
    regainLease: withNewLease((lease) => lock.retake(lease)),
    grantLease: withNewLease(() => Promise.resolve(true)),
    renewLease: effect<LeaseResult, { lease: Lease; timeoutMs: number }>(({ lease, timeoutMs }) => renew(lease, timeoutMs)),
    /** Renews until a request fails. One actor for all renewals keeps the inspector's feed and the stored incidents small. */
    keepAlive: fromCallback<AnyEventObject, { lease: Lease; everyMs: number }, AnyEventObject>(({ input, sendBack }) => {
      const controller = new AbortController();
      const repeat = async (): Promise<void> => {
        for (let lease: Lease | null = input.lease; lease !== null;) {
          await pause(Math.max(0, lease.askedMs + input.everyMs - now()), controller.signal);
          controller.signal.throwIfAborted();
          const output = await renew(lease);
          sendBack({ type: 'renewal.answered', output });
          ({ lease } = output);
        }
      };
      repeat().catch(() => sendBack({ type: 'renewal.failed' }));
      return () => controller.abort();
    }),
    attachLock: effect<void, { id: string }>(({ id }) => lock.attach(id)),
    awaitRelease: effect<void, undefined>((_, signal) => lock.awaitRelease(signal)),
    watchLock: fromCallback<AnyEventObject, undefined, AnyEventObject>(({ sendBack }) =>
      lock.listen({
        onLost: (why) => sendBack({ type: 'lock.lost', why }),
        onRestored: (paths) => sendBack({ type: 'keys.restored', paths }),
      }),
    ),
  };
}

export function defineLeaseActions(lock: DaemonLock) {
  return {
    holdLock: (_: unknown, { id, untilMs }: { id: string; untilMs: number }): void => lock.hold(id, untilMs),
    dropLock: (): void => lock.drop(),
  };
}
