import { UsageError } from '../domain/errors.ts';
import { durationMs } from '../domain/settings/units.ts';
import type { Options } from '../config/options.ts';

/** One deadline for all steps of a command. `timeoutMs` is the time that is left. */
export interface Countdown {
  readonly timeoutMs: number;
}

/** The value of `--timeout`, which is infinite without the option. A bare number means seconds. */
export function timeoutMsOf({ timeout }: Options): number {
  const totalMs = typeof timeout === 'string' ? durationMs(/^\d+$/.test(timeout) ? `${timeout}s` : timeout) : Infinity;
  if (totalMs === null || totalMs <= 0)
    throw new UsageError(`--timeout: "${String(timeout)}" is not allowed`, { next: 'Give a duration, such as 90s or 10m.' });
  return totalMs;
}

export const startCountdown = (options: Options): Countdown => countdownOf(timeoutMsOf(options));

export function countdownOf(totalMs: number): Countdown {
  const deadlineMs = performance.now() + totalMs;
  return {
    get timeoutMs() {
      return deadlineMs - performance.now();
    },
  };
}
