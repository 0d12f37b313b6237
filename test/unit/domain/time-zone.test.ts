import assert from 'node:assert/strict';
import { test } from 'node:test';
import moment from 'moment-timezone';
import { instantOf, periodAt, zoneName } from '../../../src/domain/time-zone.ts';

const hourMs = 3_600_000;

test("every zone has the periods that the package's own code reads from its data", () => {
  for (const name of moment.tz.names()) {
    const { untils, offsets } = moment.tz.zone(name) ?? assert.fail(name);
    for (const year of [1920, 1990, 2027, 2600]) {
      const atMs = Date.UTC(year, 6);
      const k = untils.findIndex((endMs) => atMs < endMs);
      assert.deepEqual(periodAt(name, atMs), { offsetMs: 0 - Math.round((offsets[k] ?? NaN) * 60_000), endMs: untils[k] }, name);
    }
  }
});

test('every zone that Node lists is known', () => {
  for (const name of Intl.supportedValuesOf('timeZone')) assert.equal(zoneName(name), name);
});

test('Vancouver has no winter time after 2026, whatever data Node has', () => {
  assert.equal(periodAt('America/Vancouver', Date.UTC(2027, 0)).offsetMs, -7 * hourMs);
});

test('names get their proper spelling, aliases stay, and offsets are zones', () => {
  assert.deepEqual(['asia/calcutta', 'utc', '-0530', '+01'].map(zoneName), ['Asia/Calcutta', 'UTC', '-05:30', '+01:00']);
  assert.deepEqual(periodAt('-05:30', 0), { offsetMs: -5.5 * hourMs, endMs: Infinity });
  for (const text of ['', 'IST', 'Europe_Berlin', '+24:00']) {
    assert.equal(zoneName(text), null);
    assert.throws(() => periodAt(text, 0), /is not a time zone/);
  }
});

test('a skipped time is later by the gap, and a repeated time is the first', () => {
  assert.equal(instantOf('Europe/Berlin', Date.parse('2026-03-29T02:30Z')), Date.parse('2026-03-29T03:30+02:00'));
  assert.equal(instantOf('Europe/Berlin', Date.parse('2026-10-25T02:30Z')), Date.parse('2026-10-25T02:30+02:00'));
});
