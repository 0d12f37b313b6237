import { syncBuiltinESMExports } from 'node:module';
import type { TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';

/**
 * Makes `setTimeout`, also that of node:timers/promises, and `performance.now` virtual for one test. `until` and `within` do not time out
 * meanwhile.
 *
 * @returns a function that advances the time in steps of 25 ms
 */
export function useVirtualTimers(t: TestContext, ...more: readonly 'setInterval'[]): (ms: number) => Promise<void> {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date', ...more], now: 1_000_000 });
  t.mock.method(performance, 'now', () => Date.now());
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.timers.reset();
    syncBuiltinESMExports();
  });
  return async (ms) => {
    await setImmediate();
    for (let passedMs = 0; passedMs < ms; passedMs += 25) {
      t.mock.timers.tick(25);
      await setImmediate();
    }
  };
}

/**
 * Holds back the global timers whose delay matches, while all others run in real time.
 *
 * @returns those that are pending; calling one fires it
 */
export function holdTimers(t: TestContext, isHeld: (delayMs: number) => boolean): ReadonlySet<() => void> {
  const pending = new Set<() => void>();
  const { setTimeout, clearTimeout } = globalThis;
  t.mock.method(globalThis, 'setTimeout', (callback: () => void, delayMs: number) => {
    if (!isHeld(delayMs)) return setTimeout(callback, delayMs);
    const fire = (): void => {
      if (pending.delete(fire)) callback();
    };
    pending.add(fire);
    return fire;
  });
  t.mock.method(globalThis, 'clearTimeout', (timer: never) => pending.delete(timer) || clearTimeout(timer));
  return pending;
}
