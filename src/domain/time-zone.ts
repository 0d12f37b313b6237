/**
 * Time zones, from the copy of the IANA database in moment-timezone. Node's own copy can be many months old, and some builds of Node have
 * no Temporal.
 *
 * A wall-clock time is given as the milliseconds at which UTC shows the same date and time.
 */
import { zoneDatabase } from '../util/zone-database.ts';

/** A span of time in which a zone has one offset from UTC. */
export interface Period {
  readonly offsetMs: number;
  /** The start of the next period, or `Infinity`. */
  readonly endMs: number;
}

const minuteMs = 60_000;
const fixedOffset = /^([+-])([01]\d|2[0-3])(?::?([0-5]\d))?$/;
const periodsByZone = new Map<string, readonly Period[]>();

/** Returns the database's spelling of a name, or an offset as `+HH:MM`; `null` for any other text. An alias is not replaced. */
export function zoneName(text: string): string | null {
  const [, sign, hours, minutes = '00'] = fixedOffset.exec(text) ?? [];
  if (sign !== undefined) return `${sign}${hours}:${minutes}`.replace('-00:00', '+00:00');
  const name = zoneDatabase().zone(text)?.name;
  // The library also takes `_` for `/`.
  return name?.toLowerCase() === text.toLowerCase() ? name : null;
}

/** Returns the period that contains an instant. @throws {RangeError} if the zone is unknown */
export const periodAt = (zone: string, atMs: number): Period => firstPeriod(zone, ({ endMs }) => atMs < endMs);

/** Returns the instant of a wall-clock time. A repeated time counts the first time, and a skipped one is later by the length of the gap. */
export function instantOf(zone: string, wallMs: number): number {
  const applies = ({ offsetMs, endMs }: Period, next?: Period): boolean => wallMs < endMs + Math.max(offsetMs, next?.offsetMs ?? 0);
  return wallMs - firstPeriod(zone, applies).offsetMs;
}

function firstPeriod(zone: string, matches: (period: Period, next?: Period) => boolean): Period {
  const periods = periodsByZone.getOrInsertComputed(zone, readPeriods);
  const period = periods.find((each, k) => matches(each, periods[k + 1]));
  if (period === undefined) throw new RangeError('invalid time');
  return period;
}

function readPeriods(zone: string): readonly Period[] {
  const [, sign, hours, minutes = '00'] = fixedOffset.exec(zone) ?? [];
  if (sign !== undefined) return [{ offsetMs: Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes)) * minuteMs, endMs: Infinity }];
  const found = zoneDatabase().zone(zoneName(zone) ?? '');
  if (found === null) throw new RangeError(`"${zone}" is not a time zone`);
  // The library's offsets are minutes west of UTC.
  return found.untils.map((endMs, k) => ({ offsetMs: 0 - Math.round((found.offsets[k] ?? NaN) * minuteMs), endMs }));
}
