import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cron } from 'croner';
import { formatInstant } from '../../../../src/domain/jobs/job.ts';
import { migratedSchedule } from '../../../../src/domain/jobs/ledger.ts';
import { describeSchedule } from '../../../../src/domain/jobs/schedule-words.ts';
import { checkSchedule, lastDueMs, nextDueMs } from '../../../../src/domain/jobs/schedule.ts';

function times(schedule: string, timezone: string, after: string, count: number): string[] {
  let atMs = Date.parse(after);
  return Array.from({ length: count }, () => formatInstant((atMs = nextDueMs({ schedule, timezone }, atMs) ?? assert.fail())).slice(5, 16));
}

test('a schedule follows its time zone, and a day of the month or of the week suffices', () => {
  assert.deepEqual(times('0 6 * * 1-5', 'Asia/Shanghai', '2026-01-01T22:00Z', 2), ['01-04T22:00', '01-05T22:00']);
  assert.deepEqual(times('@daily', 'Asia/Kathmandu', '2026-01-01T00:00Z', 1), ['01-01T18:15']);
  assert.deepEqual(times('0 0 13 * FRI', 'UTC', '2026-01-03T00:00Z', 3), ['01-09T00:00', '01-13T00:00', '01-16T00:00']);
  assert.deepEqual(times('0 0 29 2 *', 'Europe/Berlin', '2026-01-01T00:00Z', 1), ['02-28T23:00']);
});

test('a fixed time that daylight saving skips runs once, at the change', () => {
  assert.deepEqual(times('30 2 * * *', 'Europe/Berlin', '2026-03-28T00:00Z', 3), ['03-28T01:30', '03-29T01:00', '03-30T00:30']);
  assert.deepEqual(times('0,30 2,3 * * *', 'Europe/Berlin', '2026-03-29T00:00Z', 3), ['03-29T01:00', '03-29T01:30', '03-30T00:00']);
  assert.deepEqual(times('30 23 * * *', 'America/Nuuk', '2026-03-28T12:00Z', 2), ['03-29T01:00', '03-30T00:30']);
});

test('a fixed time that daylight saving repeats runs only the first time, even if asked in between', () => {
  assert.deepEqual(times('30 2 * * *', 'Europe/Berlin', '2026-10-25T00:00Z', 2), ['10-25T00:30', '10-26T01:30']);
  assert.deepEqual(times('30 2 * * *', 'Europe/Berlin', '2026-10-25T01:10Z', 1), ['10-26T01:30']);
  assert.deepEqual(times('45 1 * * *', 'Australia/Lord_Howe', '2026-04-04T12:00Z', 2), ['04-04T14:45', '04-05T15:15']);
});

test('a wildcard schedule follows elapsed time through both changes', () => {
  for (const day of ['03-29', '10-25']) {
    const expected = ['00:30', '01:00', '01:30', '02:00'].map((time) => `${day}T${time}`);
    assert.deepEqual(times('*/30 * * * *', 'Europe/Berlin', `2026-${day}T00:00Z`, 4), expected);
    assert.deepEqual(times('@hourly', 'Europe/Berlin', `2026-${day}T00:00Z`, 2), [`${day}T01:00`, `${day}T02:00`]);
  }
});

test('the last due time is found across years', () => {
  const last = (schedule: string, until: string): string =>
    formatInstant(lastDueMs({ schedule, timezone: 'UTC' }, Date.parse('2026-01-01T00:00Z'), Date.parse(until)));
  assert.equal(last('* * * * *', '2090-05-05T05:05:59Z'), '2090-05-05T05:05:00Z');
  assert.equal(last('@monthly', '2031-03-01T00:00:00Z'), '2031-03-01T00:00:00Z');
  assert.equal(last('@yearly', '2026-12-31T23:59:59Z'), '2026-01-01T00:00:00Z');
});

test('an invalid schedule or zone is refused, and an impossible date is never due', () => {
  const invalid = [
    '* * * *',
    '* * * * * *',
    '60 * * * *',
    '*/0 * * * *',
    '5-1 * * * *',
    '@reboot',
    '2030-01-01T00:00:00',
    '? * * * *',
    'a b c d e',
  ];
  for (const schedule of invalid) assert.throws(() => checkSchedule({ schedule, timezone: 'UTC' }), { code: 'REGENT_USAGE' }, schedule);
  assert.throws(() => checkSchedule({ schedule: null, timezone: 'Mars/Olympus' }), /not a time zone/);
  for (const schedule of ['0 0 30 2 *', '0 0 31 4,6 *']) assert.equal(nextDueMs({ schedule, timezone: 'Europe/Berlin' }, 1.8e12), null);
});

test('the days are those of Vixie cron, and a job of 0.5.0 keeps those of that release', () => {
  type Fields = Record<string, (value: number) => boolean>;
  const common: Fields = { '*': () => true, '*/1': () => true, '*,1': () => true, '1,*': () => true, '1-5': (n) => n >= 1 && n <= 5 };
  const dates: Fields = { ...common, '1-31': () => true, '*/10': (n) => n % 10 === 1, '2,*/30': (n) => n <= 2 || n === 31 };
  const weekdays: Fields = { ...common, '0-7': () => true, '*/2': (n) => n % 2 === 0, '7': (n) => n === 0, 'sat-SUN': (n) => n % 6 === 0 };
  const days = Array.from({ length: 365 }, (_, k) => new Date(Date.UTC(2026, 0, 1 + k)));
  for (const [date, hasDate] of Object.entries(dates))
    for (const [weekday, hasWeekday] of Object.entries(weekdays)) {
      const job = { schedule: `0 0 ${date} * ${weekday}`, timezone: 'UTC' };
      const needed = date.startsWith('*') || weekday.startsWith('*') ? 2 : 1;
      const due = days.filter((day) => Number(hasDate(day.getUTCDate())) + Number(hasWeekday(day.getUTCDay())) >= needed);
      const migrated = { ...job, schedule: migratedSchedule(job) };
      assert.equal(migratedSchedule(migrated), migrated.schedule);
      assert.equal(migratedSchedule({ ...job, rulesVersion: 2 }), job.schedule);
      assert.equal(describeSchedule(job).includes('every day'), due.length === days.length, job.schedule);
      for (const from of days.slice(0, 8)) {
        assert.equal(nextDueMs(job, +from), due.find((day) => day > from)?.getTime(), job.schedule);
        assert.equal(nextDueMs(migrated, +from), new Cron(job.schedule, { utcOffset: 0 }).nextRun(from)?.getTime(), job.schedule);
      }
    }
});

test('the words state exactly the times that match', () => {
  const cases = {
    '0 6 * * 1-5': 'At 06:00, Monday through Friday',
    '0 6 */1 * 1': 'At 06:00, on Monday',
    '0 6 1-31 * 1': 'At 06:00, every day',
    '0 6 1,15 * 6,7': 'At 06:00, on days 1 and 15 of the month or on Saturday and Sunday',
    '0 6 */10 * mon': 'At 06:00, on days 1, 11, 21 and 31 of the month, but only on Monday',
    '0 6 L,15W */5 *': 'At 06:00, on the weekday nearest to day 15 and the last day of the month, only in January, June and November',
    '0 6 * 1-3 5L': 'At 06:00, on the last Friday of the month, only in January through March',
    '* * * * *': 'Every minute, every day',
    '@hourly': 'Every hour, every day',
    '*/45 * * * *': 'At minutes 0 and 45 of every hour, every day',
    '0 */7 * * *': 'At 00:00, 07:00, 14:00 and 21:00, every day',
    '30 */2 * * *': 'Every 2 hours from 00:30 to 22:30, every day',
    '*/15 9-17 * * *': 'Every 15 minutes from 09:00 to 17:45, every day',
    '0-10 8,20 * * *': 'At minutes 0 through 10 of hours 8 and 20, every day',
  };
  for (const [schedule, words] of Object.entries(cases)) assert.equal(describeSchedule({ schedule, timezone: 'UTC' }), `${words} (UTC)`);
});
