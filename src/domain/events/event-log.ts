import { eventKey, type RegentEvent } from './catalog.ts';
import type { EventLogEntry } from '../monitoring/status.ts';

/** The number of event log entries kept for `status`. */
export const eventLogCapacity = 50;

/**
 * Appends an event to the event log, which is ordered oldest first. A repeated event keeps one entry, with its latest time and a count, so
 * that it does not push out the others.
 *
 * @param atMs milliseconds since the epoch
 */
export function recordEvent(entries: readonly EventLogEntry[], event: RegentEvent, atMs: number): readonly EventLogEntry[] {
  const key = eventKey(event);
  const before = entries.find((entry) => eventKey(entry) === key);
  // An event that a statechart emitted also has a `type`, which is not part of the log.
  const { code, severity, fields, sentence } = event;
  const now = {
    atMs,
    code,
    severity,
    fields,
    sentence,
    times: (before?.times ?? 0) + 1,
    firstMs: before?.firstMs ?? atMs,
  } as EventLogEntry;
  return [...entries.filter((entry) => entry !== before), now].slice(-eventLogCapacity);
}

/** The events that last occurred at or after a time, in milliseconds since the epoch. */
export function eventsSince(entries: readonly EventLogEntry[], sinceMs: number): readonly EventLogEntry[] {
  return entries.filter(({ atMs }) => atMs >= sinceMs);
}

/** Formats an entry as one line: UTC time, code, message and, if it was repeated, the count and the first occurrence. */
export function formatEventLogEntry({ atMs, code, sentence, times, firstMs }: EventLogEntry): string {
  return `${formatUtcTime(atMs)}  ${code}: ${sentence}${times === 1 ? '' : ` (${times} times since ${formatUtcTime(firstMs)})`}`;
}

/** The time of day in UTC, to the millisecond. */
function formatUtcTime(ms: number): string {
  const part = (unitMs: number, modulus: number, digits = 2): string => String(Math.floor(ms / unitMs) % modulus).padStart(digits, '0');
  return `${part(3_600_000, 24)}:${part(60_000, 60)}:${part(1_000, 60)}.${part(1, 1_000, 3)}Z`;
}
