/** A wall-clock time in a named zone, so that hosts with different zones agree on it. */
import { instantOf, periodAt, zoneName } from '../time-zone.ts';

export interface TimeOfDay {
  /** `HH:MM` */
  readonly plainTime: string;
  readonly timeZone: string;
}

const dayMs = 86_400_000;

/**
 * Parses `02:30 Europe/Berlin`; `null` if the text is invalid. Abbreviations such as IST name several zones, and the sign of `Etc/GMT+1`
 * is inverted, so both are invalid.
 */
export function parseTimeOfDay(text: string): TimeOfDay | null {
  const [, plainTime, zone = ''] = /^((?:[01]\d|2[0-3]):[0-5]\d) (UTC|Etc\/UTC|(?!Etc\/)[a-z]+(?:\/[a-z_-]+)+)$/i.exec(text) ?? [];
  const timeZone = zoneName(zone);
  return plainTime === undefined || timeZone === null ? null : { plainTime, timeZone };
}

/**
 * The first time after `afterMs` of a schedule that starts again each day at `time`. An interval of a day or more counts whole calendar
 * days. A time that daylight saving skips occurs that much later, and one that it repeats occurs only the first time.
 */
export function nextOccurrenceMs(time: TimeOfDay, intervalMs: number, afterMs: number): number {
  const [hours = 0, minutes = 0] = time.plainTime.split(':').map(Number);
  const startOn = (day: number): number => instantOf(time.timeZone, day * dayMs + (hours * 60 + minutes) * 60_000);
  let day = Math.floor((afterMs + periodAt(time.timeZone, afterMs).offsetMs) / dayMs);
  while (startOn(day) > afterMs) day -= 1;
  if (intervalMs >= dayMs) return startOn(day + Math.floor(intervalMs / dayMs));
  return Math.min(afterMs + intervalMs - ((afterMs - startOn(day)) % intervalMs), startOn(day + 1));
}
