/**
 * Time zones, from the copy of the IANA database in moment-timezone. Node's own copy can be many months old, and some builds of Node have
 * no Temporal. Only the package's data is loaded, because its code would slow down the start of every command.
 *
 * A wall-clock time is given as the milliseconds at which UTC shows the same date and time.
 */
import database from 'moment-timezone/data/packed/latest.json' with { type: 'json' };

/** A span of time in which a zone has one offset from UTC. */
export interface Period {
  readonly offsetMs: number;
  /** The start of the next period, or `Infinity`. */
  readonly endMs: number;
}

const minuteMs = 60_000;
const fixedOffset = /^([+-])([01]\d|2[0-3])(?::?([0-5]\d))?$/;
const base60Digits = '0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWX';
const periodsByZone = new Map<string, readonly Period[]>();

/** Returns the database's spelling of a name, or an offset as `+HH:MM`; `null` for any other text. An alias is not replaced. */
export function zoneName(text: string): string | null {
  const [, sign, hours, minutes = '00'] = fixedOffset.exec(text) ?? [];
  if (sign !== undefined) return `${sign}${hours}:${minutes}`.replace('-00:00', '+00:00');
  const names = [...database.zones.map((zone) => zone.split('|', 1)[0]), ...database.links.map((link) => link.split('|')[1])];
  return names.find((name) => name?.toLowerCase() === text.toLowerCase()) ?? null;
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

/** Decodes the package's documented format: `name|abbreviations|minutes west of UTC|an index per period|minutes between the ends`. */
function readPeriods(zone: string): readonly Period[] {
  const [, sign, hours, minutes = '00'] = fixedOffset.exec(zone) ?? [];
  if (sign !== undefined) return [{ offsetMs: Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes)) * minuteMs, endMs: Infinity }];
  const name = zoneName(zone);
  const target = database.links.find((link) => link.endsWith(`|${name}`))?.split('|')[0] ?? name;
  const packed = database.zones.find((each) => each.startsWith(`${target}|`));
  if (packed === undefined) throw new RangeError(`"${zone}" is not a time zone`);
  const [, , west = '', indices = '', lengths = ''] = packed.split('|');
  const westMs = west.split(' ').map(decodeMinutes);
  const lengthsMs = lengths === '' ? [] : lengths.split(' ').map(decodeMinutes);
  let endMs = 0;
  return Array.from(indices, (index, k) => {
    endMs += lengthsMs[k] ?? Infinity;
    return { offsetMs: 0 - (westMs[base60Digits.indexOf(index)] ?? NaN), endMs };
  });
}

/** Converts minutes in base 60 to milliseconds. */
function decodeMinutes(text: string): number {
  const digits = Array.from(text.replaceAll(/[-.]/g, ''), (digit) => base60Digits.indexOf(digit));
  const minutes = digits.reduce((sum, digit) => sum * 60 + digit, 0) / 60 ** (text.split('.')[1]?.length ?? 0);
  return Math.round((text.startsWith('-') ? -minutes : minutes) * minuteMs);
}
