import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseBackup } from '../../../../src/operations/backup/choose-backup.ts';
import { expiredBackups, type Backup } from '../../../../src/domain/backup/backups.ts';

const backup = (id: string, day: number, cluster = 'lab', clusterId = 'one'): Backup => ({
  id,
  cluster,
  clusterId,
  atMs: day * 86_400_000,
  bytes: 1,
  isScheduled: true,
});
const own = [backup('a3', 9), backup('a2', 5), backup('a1', 1)];
const otherName = backup('b1', 2, 'other');
const sameName = backup('c1', 3, 'lab', 'two');

test("retention counts only the cluster's own backups, and keeps the new one even if the clock went back", () => {
  const expired = (keep: string, latest = backup('new', 10)) =>
    expiredBackups([...own, otherName, sameName, latest], latest, keep).map(({ id }) => id);
  assert.deepEqual(expired('2'), ['a2', 'a1']);
  assert.deepEqual(expired('4d'), ['a1']);
  assert.deepEqual(expired('5d'), []);
  assert.deepEqual(expired('1d'), ['a1']);
  assert.deepEqual(expired('2w', backup('new', 100)), []);
  assert.deepEqual(expired('all'), []);
  assert.deepEqual(expired('1', backup('new', 0)), ['a3', 'a2', 'a1']);
});

test('a restore takes the latest backup, unless that could belong to another cluster', () => {
  assert.equal(chooseBackup(own, undefined, undefined).id, 'a3');
  assert.equal(chooseBackup([...own, otherName], 'other', undefined).id, 'b1');
  assert.equal(chooseBackup([...own, sameName], 'lab', 'latest').id, 'a3');
  assert.equal(chooseBackup([...own, sameName], undefined, 'c').id, 'c1');
  assert.throws(() => chooseBackup([...own, otherName], undefined, 'latest'), {
    code: 'REGENT_USAGE',
    next: /a3 of lab \(1970-01-10T00:00:00Z, 0.0 MiB\)\n.*b1 of other/,
  });
  assert.throws(() => chooseBackup([...own, sameName], 'lab', undefined), { code: 'REGENT_USAGE' });
  assert.throws(() => chooseBackup(own, undefined, 'a'), { code: 'REGENT_USAGE' });
  for (const id of ['', 'f']) assert.throws(() => chooseBackup(own, undefined, id), { code: 'REGENT_NO_BACKUP' });
});

test('backups that a wrong clock dated in the future do not displace those taken since', () => {
  const latest = backup('new', 10);
  const expired = (keep: string) => expiredBackups([backup('f1', 400), backup('f2', 401), ...own], latest, keep).map(({ id }) => id);
  assert.deepEqual(expired('3'), ['a1', 'f2', 'f1']);
  assert.deepEqual(expired('1d'), ['a1']);
});

test('a clock that jumps ahead makes backups expire no sooner than a correct one', () => {
  for (const aheadDays of [0, 29, 4000]) {
    let kept: readonly Backup[] = [];
    for (let day = 1; day <= 90; day += 1) {
      const latest = backup(String(day), day + (day > 40 ? aheadDays : 0));
      const expired = expiredBackups(kept, latest, '30d');
      kept = [latest, ...kept.filter((each) => !expired.includes(each))];
      assert.equal(kept.length, Math.min(day, 32), `day ${day}, ${aheadDays} days ahead`);
    }
  }
});

test('manual backups, and those of releases that recorded no kind, neither expire nor count', () => {
  const { isScheduled: _, ...unknown } = backup('u', 8);
  const manual = { ...backup('m', 9.5), isScheduled: false };
  const expired = (latest: Backup) => expiredBackups([manual, unknown, ...own], latest, '3').map(({ id }) => id);
  assert.deepEqual(expired(backup('new', 10)), ['a1']);
  assert.deepEqual(expired({ ...backup('new', 10), isScheduled: false }), []);
});
