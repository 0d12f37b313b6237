/** A schedule in words. They are built from the values that the parsed pattern matches, so they cannot disagree with the due times. */
import { CronPattern } from 'croner';
import { joined } from '../words.ts';
import { needsBothDays, patternOf, type Schedule } from './schedule.ts';

const weekdays = ['Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday', 'Sunday'];
const months = 'January February March April May June July August September October November December'.split(' ');
/** Croner's flag for a weekday that matches only in the last week of a month. */
const lastWeekOnly = 32;
const maxListedTimes = 6;

const indexesOf = (flags: readonly unknown[]): readonly number[] => flags.flatMap((flag, k) => (flag ? k : []));
const clock = (minutes = 0): string => [Math.floor(minutes / 60), minutes % 60].map((part) => String(part).padStart(2, '0')).join(':');

/** Lists ascending values, with three or more consecutive ones as a range. */
function listed(values: readonly number[], nameOf: (value: number) => string | undefined = String): string {
  const runs = Map.groupBy(values, (value, k) => value - k).values();
  const names = [...runs].map((run) => run.map((value) => nameOf(value) ?? ''));
  return joined(names.flatMap((run) => (run.length < 3 ? run : `${run[0]} through ${run.at(-1)}`)));
}

const numbered = (unit: string, values: readonly number[]): string => `${unit}${values.length === 1 ? '' : 's'} ${listed(values)}`;

function timeWords(pattern: CronPattern): string {
  const minutes = indexesOf(pattern.minute);
  const hours = indexesOf(pattern.hour);
  const times = hours.flatMap((hour) => minutes.map((minute) => hour * 60 + minute));
  if (times.length <= maxListedTimes) return `At ${joined(times.map(clock))}`;
  const [first = 0, second = 0] = times;
  const step = second - first;
  // A step that does not divide its range, such as 7 minutes, leaves a shorter gap at the end.
  if (times.some((time, k) => time !== first + k * step))
    return `At ${numbered('minute', minutes)} of ${hours.length === 24 ? 'every hour' : numbered('hour', hours)}`;
  const interval = (step % 60 === 0 ? `${step / 60} hours` : `${step} minutes`).replace(/^1 (\w+)s$/, '$1');
  const isAllDay = first === 0 && times.length * step === 24 * 60;
  return isAllDay ? `Every ${interval}` : `Every ${interval} from ${clock(first)} to ${clock(times.at(-1))}`;
}

/** Describes the days of the month that match; `null` if all do. */
function dateWords({ day, lastDayOfMonth, lastWeekday, nearestWeekdays }: CronPattern): string | null {
  if (day.every(Boolean)) return null;
  const dates = [
    ...(day.some(Boolean) ? [numbered('day', indexesOf([0, ...day]))] : []),
    ...indexesOf(nearestWeekdays).map((k) => `the weekday nearest to day ${k + 1}`),
    ...(lastWeekday ? ['the last weekday'] : []),
    ...(lastDayOfMonth ? ['the last day'] : []),
  ];
  return `${joined(dates)} of the month`;
}

/** Describes the days of the week that match; `null` if all do. */
function weekdayWords({ dayOfWeek }: CronPattern): string | null {
  const flags = weekdays.map((_, k) => dayOfWeek[(k + 1) % 7]);
  const weekly = indexesOf(flags.map((flag) => flag !== 0 && flag !== lastWeekOnly));
  const monthly = weekdays.filter((_, k) => flags[k] === lastWeekOnly).map((name) => `the last ${name} of the month`);
  return weekly.length === 7 ? null : joined([listed(weekly, (k) => weekdays[k]), ...monthly].filter(Boolean));
}

function dayWords(pattern: CronPattern, needsBoth: boolean): string {
  const dates = dateWords(pattern);
  const days = weekdayWords(pattern);
  if (dates !== null && days !== null) return `on ${dates}${needsBoth ? ', but only' : ' or'} on ${days}`;
  const only = dates ?? days;
  if (only === null || !needsBoth) return 'every day';
  return /^\w+ through \w+$/.test(only) ? only : `on ${only}`;
}

export function describeSchedule(job: Schedule): string {
  if (job.schedule === null) return 'On request only';
  const pattern = new CronPattern(patternOf(job.schedule));
  const days = dayWords(pattern, needsBothDays(job));
  const season = pattern.month.every(Boolean) ? '' : `, only in ${listed(indexesOf(pattern.month), (k) => months[k])}`;
  return `${timeWords(pattern)}, ${days}${season} (${job.timezone})`;
}
