import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBackupMs } from '../../../../src/domain/backup/backups.ts';
import { durationMs } from '../../../../src/domain/settings/units.ts';
import { parseTimeOfDay } from '../../../../src/domain/backup/time-of-day.ts';

/** When the backup after `last` is due, in UTC. */
function next(time: string, last: string, interval = '1d', now = last): string {
  const backup = { id: 'a', cluster: 'lab', clusterId: 'one', atMs: Date.parse(`${last}Z`), bytes: 1 };
  const dueMs = nextBackupMs(durationMs(interval) ?? NaN, Date.parse(`${now}Z`), backup, parseTimeOfDay(time) ?? assert.fail(time));
  return new Date(dueMs).toISOString().slice(0, 16);
}

function series(time: string, last: string, count: number, interval?: string): readonly string[] {
  return Array.from({ length: count }, () => (last = next(time, last, interval)));
}

test('the time is that of the named zone, and a manual backup does not move it', () => {
  assert.equal(next('02:30 UTC', '2027-01-10T02:29:59'), '2027-01-10T02:30');
  assert.equal(next('02:30 UTC', '2027-01-10T02:30'), '2027-01-11T02:30');
  assert.equal(next('02:30 asia/kolkata', '2027-01-10T15:00'), '2027-01-10T21:00');
  assert.equal(next('23:00 America/Los_Angeles', '2027-01-10T05:00'), '2027-01-10T07:00');
});

test('a time that daylight saving skips or repeats gives one backup on that day', () => {
  assert.deepEqual(series('02:30 Europe/Berlin', '2027-03-27T01:30', 2), ['2027-03-28T01:30', '2027-03-29T00:30']);
  assert.deepEqual(series('02:30 Europe/Berlin', '2027-10-30T00:30', 2), ['2027-10-31T00:30', '2027-11-01T01:30']);
  // This zone skips its midnight.
  assert.deepEqual(series('00:00 America/Havana', '2026-03-07T05:00', 2), ['2026-03-08T05:00', '2026-03-09T04:00']);
});

test('a shorter interval starts again at the time, and a longer one counts days', () => {
  assert.deepEqual(series('02:00 UTC', '2027-01-10T03:17', 3, '10h'), ['2027-01-10T12:00', '2027-01-10T22:00', '2027-01-11T02:00']);
  assert.deepEqual(series('04:00 Europe/Berlin', '2027-03-16T03:00:05', 2, '1w'), ['2027-03-23T03:00', '2027-03-30T02:00']);
});

test('missed times cause one backup at once, and then the schedule continues', () => {
  assert.equal(next('02:30 UTC', '2027-01-10T02:30', '1d', '2027-01-14T09:00'), '2027-01-14T09:00');
  assert.equal(next('02:30 UTC', '2027-01-14T09:00'), '2027-01-15T02:30');
});

test('a backup that a wrong clock dated in the future may be of any age, so the next is due at once', () => {
  assert.equal(next('02:30 UTC', '2037-01-01T00:00', '1d', '2027-01-10T09:00'), '2027-01-10T09:00');
});

test('a time or zone that could mean two things is invalid', () => {
  const zones = ['IST', 'CET', 'UTC+1', '+01:00', 'Etc/GMT+1', 'Etc/GMT-1', 'Europe/Nowhere', 'local'].map((zone) => `02:30 ${zone}`);
  for (const text of ['02:30', '2:30 UTC', '24:00 UTC', '02:60 UTC', '02.30 UTC', ...zones]) assert.equal(parseTimeOfDay(text), null, text);
});

test('a zone is valid exactly if the schedule can be computed in it, whichever zones Node knows', () => {
  for (const zone of ['US/Pacific-New', 'Canada/East-Saskatchewan']) assert.equal(parseTimeOfDay(`02:30 ${zone}`), null, zone);
  assert.equal(next('02:30 asia/kolkata', '2027-01-10T00:00'), '2027-01-10T21:00');
});
