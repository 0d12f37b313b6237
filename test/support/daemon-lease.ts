/** Runs the daemon lease's statechart on a store's lock, without the rest of a daemon. */
import { createActor, createMachine } from 'xstate';
import { defineLeaseActions, defineLeaseActors } from '../../src/actors/lease.actors.ts';
import type { LeaseTerms } from '../../src/domain/daemon-lease.ts';
import { daemonLeaseMachine } from '../../src/machines/lease/daemon-lease.machine.ts';
import type { DaemonLock } from '../../src/ports/daemon-lock.ts';
import type { PlaceClock } from '../../src/sim/network.ts';

export interface LeaseOptions extends Partial<LeaseTerms> {
  readonly clock?: PlaceClock;
  readonly isOverloaded?: boolean;
  readonly onDeposed?: (why: string) => void;
  readonly onRestored?: (keys: readonly string[]) => void;
  readonly onRegained?: () => void;
}

/** `acquired` rejects, and the statechart stops, if an attempt fails. */
export function runLease(lock: DaemonLock, options: LeaseOptions = {}) {
  const { normalMs = 5_000, firstMs = normalMs, regainedMs = firstMs, clock, isOverloaded = false } = options;
  const { promise: acquired, resolve, reject } = Promise.withResolvers<void>();
  // The statechart reports only an error's message, but tests check its code.
  const failing = (error: unknown): never => {
    reject(error);
    throw error;
  };
  const pause = (ms: number, signal: AbortSignal) =>
    new Promise((resolve) => {
      const timers = clock ?? globalThis;
      const cancel = (): void => timers.clearTimeout(timer);
      const timer = timers.setTimeout(() => resolve(signal.removeEventListener('abort', cancel)), ms);
      signal.addEventListener('abort', cancel);
    });
  const actors = defineLeaseActors(
    {
      ...lock,
      take: (lease) => lock.take(lease).catch(failing),
      awaitRelease: (signal) => lock.awaitRelease(signal).catch(failing),
    },
    pause,
  );
  const daemon = createMachine({
    invoke: {
      id: 'lease',
      src: daemonLeaseMachine.provide({ actors, actions: defineLeaseActions(lock) }),
      input: { normalMs, firstMs, regainedMs },
    },
    initial: 'running',
    states: { running: {}, failed: { type: 'final' } },
    on: {
      'lease.acquired': { actions: () => resolve() },
      'lease.failed': { target: '.failed', actions: ({ event }) => reject(new Error(event.why)) },
      'daemon.deposed': { actions: ({ event }) => options.onDeposed?.(event.why) },
      decision: {
        actions: ({ event }) => (event.code === 'store.keys_restored' ? options.onRestored?.(event.fields.paths) : options.onRegained?.()),
      },
    },
  });
  const actor = createActor(daemon, clock && { clock }).start();
  const setOverloaded = (isOverloaded: boolean): void => actor.getSnapshot().children.lease.send({ type: 'load.changed', isOverloaded });
  setOverloaded(isOverloaded);
  return { acquired, setOverloaded, stop: (): void => void actor.stop() };
}

/** As `runLease`. Closing the store then stops the statechart first, as a daemon does. */
export function runLeaseOf(store: { readonly lock: DaemonLock; close(): Promise<void> }, options?: LeaseOptions) {
  const lease = runLease(store.lock, options);
  const close = store.close.bind(store);
  store.close = () => (lease.stop(), close());
  return lease;
}

export const acquireLease: (...args: Parameters<typeof runLeaseOf>) => Promise<void> = (store, options) =>
  runLeaseOf(store, options).acquired;
