/**
 * Due times. Croner matches the pattern against wall-clock time, and the zone's offsets are applied here: its own conversion drops a fixed
 * time from a gap that ends at midnight.
 */
import { Cron } from 'croner';
import { UsageError, errorMessageOf } from '../errors.ts';
import { instantOf, periodAt, zoneName } from '../time-zone.ts';
import type { JobDefinition } from './job.ts';

export type Schedule = Pick<JobDefinition, 'schedule' | 'timezone'>;

const nicknames = new Map([
  ['@hourly', '0 * * * *'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@weekly', '0 0 * * 0'],
  ['@monthly', '0 0 1 * *'],
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
]);
const example = { next: 'Give minute, hour, day of month, month and day of week, as in "0 6 * * 1-5", or a name such as @daily.' };

export const patternOf = (schedule: string): string => nicknames.get(schedule.toLowerCase()) ?? schedule;

/** Whether a day must match both day fields instead of either. In Vixie cron it must if one starts with `*`. */
export function needsBothDays({ schedule }: Schedule): boolean {
  const [, , date = '', , weekday = ''] = patternOf(schedule ?? '').split(' ');
  return [date, weekday].some((field) => field.startsWith('*'));
}

const cronOf = (schedule: string, domAndDow = false): Cron => new Cron(patternOf(schedule), { utcOffset: 0, mode: '5-part', domAndDow });

/** The time zone database's spelling of a name. @throws {UsageError} */
export function zoneNamed(name: string): string {
  const zone = zoneName(name);
  if (zone === null) throw new UsageError(`"${name}" is not a time zone`, { next: 'Use a name such as UTC or Europe/Berlin.' });
  return zone;
}

/**
 * Validates a cron schedule and its time zone.
 * @throws {UsageError} unless `nextDueMs` can use the schedule
 */
export function checkSchedule({ schedule, timezone }: Schedule): void {
  zoneNamed(timezone);
  if (schedule === null) return;
  // Croner would take a text with a colon for a date, and "?" for the current time. With "#" its search can be slow.
  if (!/^[\w*,/-]+( [\w*,/-]+){4}$/.test(patternOf(schedule))) throw new UsageError(`"${schedule}" is not a cron schedule`, example);
  try {
    cronOf(schedule);
  } catch (error) {
    throw new UsageError(`invalid schedule "${schedule}": ${errorMessageOf(error).replace('CronPattern: ', '')}`, example);
  }
}

/**
 * The first due time after `afterMs`; `null` if there is none. As in Vixie cron, a schedule is fixed unless its minute or hour starts with
 * `*`. A fixed time that daylight saving skips is due at the change, and one that it repeats is due only the first time.
 */
export function nextDueMs(job: Schedule, afterMs: number): number | null {
  const { schedule, timezone } = job;
  if (schedule === null) return null;
  const cron = cronOf(schedule, needsBothDays(job));
  const isFixed = !/^(\S+ )?\*/.test(patternOf(schedule));
  for (let fromMs = afterMs, period = periodAt(timezone, afterMs); ;) {
    // oxlint-disable-next-line no-restricted-globals -- the library takes a Date, and this one does not read the clock
    const wallMs = cron.nextRun(new Date(fromMs + period.offsetMs))?.getTime();
    if (wallMs === undefined) return null;
    const dueMs = wallMs - period.offsetMs;
    if (dueMs >= period.endMs) {
      const next = periodAt(timezone, period.endMs);
      if (isFixed && wallMs < period.endMs + next.offsetMs) return period.endMs;
      fromMs = period.endMs - 1;
      period = next;
    } else if (isFixed && instantOf(timezone, wallMs) < dueMs) fromMs = dueMs;
    else return dueMs;
  }
}

/** The last due time up to `untilMs`, given an earlier one. A bisection, because a clock step can put years between them. */
export function lastDueMs(schedule: Schedule, knownMs: number, untilMs: number): number {
  let foundMs = knownMs;
  let endMs = untilMs;
  for (;;) {
    if ((nextDueMs(schedule, foundMs) ?? Infinity) > endMs) return foundMs;
    const middleMs = Math.floor((foundMs + endMs) / 2);
    const laterMs = nextDueMs(schedule, middleMs) ?? Infinity;
    if (laterMs <= endMs) foundMs = laterMs;
    else endMs = middleMs;
  }
}
