/** Polling in real time. Each function makes at least one attempt, and never interrupts an attempt. */
import { setTimeout as delay } from 'node:timers/promises';

/** Repeats a probe until its result is accepted, or `timeoutMs` has passed. Resolves to the last result. */
export async function poll<T>(probe: () => T | Promise<T>, isDone: (result: T) => boolean, timeoutMs: number, intervalMs = 15): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const result = await probe();
    if (isDone(result) || performance.now() > deadlineMs) return result;
    await delay(intervalMs);
  }
}

/** Polls a condition. Resolves to false if it does not hold within `timeoutMs`. */
export function waitUntil(condition: () => Promise<boolean> | boolean, timeoutMs: number, intervalMs?: number): Promise<boolean> {
  return poll(condition, Boolean, timeoutMs, intervalMs);
}

/** Polls until `read` returns a value. Resolves to `null` if there is none within `timeoutMs`. */
export function waitForValue<T>(read: () => Promise<T | null>, timeoutMs: number, intervalMs?: number): Promise<T | null> {
  return poll(read, (value) => value !== null, timeoutMs, intervalMs);
}

/** Repeats an attempt until it succeeds. @throws the last error after `timeoutMs`, or at once an error that is not transient */
export async function retry<T>(
  attempt: () => Promise<T>,
  timeoutMs: number,
  intervalMs: number,
  isTransient: (error: unknown) => boolean = () => true,
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!isTransient(error) || performance.now() > deadlineMs) throw error;
    }
    await delay(intervalMs);
  }
}

/** Resolves to `null` on timeout. The work is not cancelled. */
export function withTimeout<T>(work: Promise<T>, ms: number): Promise<T | null> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<null>((resolve) => (timer = setTimeout(() => resolve(null), ms)));
  return Promise.race([work, timeout]).finally(() => clearTimeout(timer));
}
