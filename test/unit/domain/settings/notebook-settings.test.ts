import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gatherSettings } from '../../../../src/config/sources.ts';

const read = (options: Record<string, string>) => gatherSettings(options, {});

test('a time zone gets the spelling of the database, and what libc would misread is refused', () => {
  assert.deepEqual(
    ['asia/kolkata', 'utc', 'US/Pacific'].map((timezone) => read({ timezone }).timezone),
    ['Asia/Kolkata', 'UTC', 'US/Pacific'],
  );
  for (const timezone of ['Mars/Olympus', 'UTC+8', '+08:00', 'PST', '../etc/passwd', 'UTC\nA=b'])
    assert.throws(() => read({ timezone }), { next: /a named time zone/ }, timezone);
});

test('versions-size takes units and off', () => {
  assert.deepEqual(
    ['2G', '0', 'off'].map((size) => read({ versionsSize: size }).versionsSize),
    [2048, 0, 0],
  );
});
