import { UsageError } from '../domain/errors.ts';
import { durationMs } from '../domain/settings/units.ts';
import type { Options } from './cluster-selection.ts';

/** One deadline for all steps of a command. `timeoutMs` is the time that is left. */
export interface Countdown {
  readonly timeoutMs: number;
}

/** Starts the countdown of `--timeout`, which is infinite without the option. A bare number means seconds. */
export function startCountdown({ timeout }: Options): Countdown {
  const totalMs = typeof timeout === 'string' ? durationMs(/^\d+$/.test(timeout) ? `${timeout}s` : timeout) : Infinity;
  if (totalMs === null || totalMs <= 0)
    throw new UsageError(`--timeout: "${String(timeout)}" is not allowed`, { next: 'Give a duration, such as 90s or 10m.' });
  const deadlineMs = performance.now() + totalMs;
  return {
    get timeoutMs() {
      return deadlineMs - performance.now();
    },
  };
}
