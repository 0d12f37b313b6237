/** Polling in real time. Each function makes at least one attempt, and never interrupts an attempt. */
import { setTimeout as delay } from 'node:timers/promises';

/** Polls a condition. Resolves to false if it does not hold within `timeoutMs`. */
export async function waitUntil(condition: () => Promise<boolean> | boolean, timeoutMs: number, intervalMs = 15): Promise<boolean> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    if (await condition()) return true;
    if (performance.now() > deadlineMs) return false;
    await delay(intervalMs);
  }
}

/** Polls until `read` returns a value. Resolves to `null` if there is none within `timeoutMs`. */
export async function waitForValue<T>(read: () => Promise<T | null>, timeoutMs: number, intervalMs?: number): Promise<T | null> {
  let value: T | null = null;
  await waitUntil(async () => (value = await read()) !== null, timeoutMs, intervalMs);
  return value;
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
