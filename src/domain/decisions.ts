import { eventKey, type RegentEvent } from './events/catalog.ts';
import type { Decision } from './status.ts';

/** Decisions kept for `status`. */
export const keptDecisions = 50;

/**
 * The decisions with one more, oldest first. A repeated decision is kept once, with its latest time and its count, so that it does not
 * push out the others.
 *
 * @param atMs milliseconds since the epoch
 */
export function recordEvent(decisions: readonly Decision[], event: RegentEvent, atMs: number): readonly Decision[] {
  const key = eventKey(event);
  const before = decisions.find((decision) => eventKey(decision) === key);
  // An event that a statechart emitted also has a `type`, which is not part of the log.
  const { code, severity, fields, sentence } = event;
  const now = { atMs, code, severity, fields, sentence, times: (before?.times ?? 0) + 1, firstMs: before?.firstMs ?? atMs } as Decision;
  return [...decisions.filter((decision) => decision !== before), now].slice(-keptDecisions);
}

/** The events that last occurred at or after a time, in milliseconds since the epoch. */
export function eventsSince(decisions: readonly Decision[], sinceMs: number): readonly Decision[] {
  return decisions.filter(({ atMs }) => atMs >= sinceMs);
}

/** One line: when in UTC, what, and how often since when. */
export function sayDecision({ atMs, code, sentence, times, firstMs }: Decision): string {
  return `${clock(atMs)}  ${code}: ${sentence}${times === 1 ? '' : ` (${times} times since ${clock(firstMs)})`}`;
}

/** The time of day in UTC, to the millisecond. */
function clock(ms: number): string {
  const part = (unitMs: number, of: number, digits = 2): string => String(Math.floor(ms / unitMs) % of).padStart(digits, '0');
  return `${part(3_600_000, 24)}:${part(60_000, 60)}:${part(1_000, 60)}.${part(1, 1_000, 3)}Z`;
}
