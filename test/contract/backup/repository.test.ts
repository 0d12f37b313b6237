/** Backups in a folder, with the real restic. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { BackupRepository } from '../../../src/adapters/backup/repository.ts';
import { restic } from '../../../src/adapters/backup/restic.ts';
import { RegentError } from '../../../src/domain/errors.ts';
import { chooseBackup } from '../../../src/operations/backup/choose-backup.ts';
import { until } from '../../support/deadline.ts';
import { cluster, emptyState, newFolder } from './fixtures.ts';

const access = { location: join(newFolder(), 'new repository'), password: `it's "$secret"`, variables: {} };
const env = { PATH: process.env['PATH'], RESTIC_REPOSITORY: access.location, RESTIC_PASSWORD: access.password };
const repository = new BackupRepository(access);
const bytes = randomBytes(1_000_000);
const entries = (folder: string): readonly string[] => readdirSync(join(access.location, folder));
const scheduled = { isScheduled: true };
const first = await repository.save(cluster, () => [bytes], emptyState, scheduled);

test('an archive with another checksum than its manifest is reported as damaged', async () => {
  const manifest = await repository.readManifest(first);
  await assert.rejects(buffer(repository.readArchive(first, { ...manifest, archiveSha256: '0' })), { code: 'REGENT_BACKUP_DAMAGED' });
});

test('a backup that fails in the archive or before the manifest is not listed', async () => {
  function* truncated(): Generator<Buffer> {
    yield bytes;
    throw new Error('container lost');
  }
  await assert.rejects(repository.save(cluster, truncated, emptyState), /container lost/);
  const lostStore = (): Promise<never> => Promise.reject(new Error('store lost'));
  await assert.rejects(
    repository.save(cluster, () => [bytes], lostStore),
    /store lost/,
  );
  assert.deepEqual(await repository.list(), [first]);
});

test("retention removes a stale lock, expired backups and failed ones, but not the user's own snapshots", async () => {
  execFileSync('restic', ['--no-cache', 'backup', '--stdin', '--tag=regent'], { env, input: 'mine' });
  const latest = await repository.save(cluster, () => [bytes], emptyState, scheduled);
  const locks = entries('locks');
  const killed = spawn('restic', ['--no-cache', 'backup', '--stdin'], { env });
  await until('restic holds a lock', () => entries('locks').some((lock) => lock.length === 64 && !locks.includes(lock)));
  killed.kill('SIGKILL');
  await once(killed, 'close');

  assert.deepEqual(await repository.expire(latest, '1'), [first.id]);
  assert.deepEqual([entries('snapshots').length, entries('locks')], [3, []]);
  assert.ok(bytes.equals(await buffer(repository.readArchive(latest, await repository.readManifest(latest)))));
});

test('a restore and retention take the last complete backup as the newest, whatever the clock did or has failed since', async (t) => {
  const own = new BackupRepository({ ...access, location: newFolder() });
  const nowMs = Date.now();
  const save = (days: number, readState = emptyState) => {
    t.mock.method(Date, 'now', () => nowMs + days * 86_400_000);
    return own.save(cluster, () => [Buffer.from(`day ${days}`)], readState, scheduled);
  };
  const ahead = await save(400);
  const partial = save(401, () => Promise.reject(new Error('store lost')));
  await assert.rejects(partial, /store lost/);
  const newest = await save(-400);
  t.mock.method(Date, 'now', () => nowMs + 500 * 86_400_000);
  assert.deepEqual(chooseBackup(await own.list(), undefined, undefined), newest);
  assert.deepEqual(await own.expire(newest, '1'), [ahead.id]);
  assert.deepEqual(await own.list(), [newest]);
  assert.equal(String(await buffer(own.readArchive(newest, await own.readManifest(newest)))), 'day -400');
});

test('a manual backup neither expires nor displaces a scheduled one, and only its own cluster removes it', async () => {
  const own = new BackupRepository({ ...access, location: newFolder() });
  const save = (options = {}) => own.save(cluster, () => [Buffer.from('files')], emptyState, options);
  const [earlier, manual] = [await save(scheduled), await save()];
  assert.deepEqual(await own.expire(manual, '1'), []);
  const latest = await save(scheduled);
  assert.deepEqual(await own.expire(latest, '1'), [earlier.id]);
  await assert.rejects(own.remove(manual.id, { ...cluster, clusterId: 'bb' }), { code: 'REGENT_NO_BACKUP' });
  await assert.rejects(own.remove(manual.id.slice(0, 6)), { code: 'REGENT_NO_BACKUP' });
  assert.deepEqual(await own.remove(manual.id, cluster), manual);
  assert.deepEqual(await own.list(), [latest]);
});

test('a stale file handle starts the archive over', async () => {
  let attempts = 0;
  function* staleOnce(): Generator<Buffer> {
    yield bytes.subarray(0, 1000);
    if (attempts++ === 0) throw new RegentError('REGENT_BACKUP_STALE_FILE', 'stale');
    yield bytes.subarray(1000);
  }
  const backup = await repository.save(cluster, staleOnce, emptyState);
  assert.ok(bytes.equals(await buffer(repository.readArchive(backup, await repository.readManifest(backup)))));
});

test('a wrong password, a missing repository and a folder with other files each have their own error', async () => {
  const save = (changes: object) => new BackupRepository({ ...access, ...changes }).save(cluster, () => [bytes], emptyState);
  await assert.rejects(save({ password: 'wrong' }), { code: 'REGENT_BACKUP_PASSWORD' });
  const location = newFolder();
  mkdirSync(join(location, 'photos'));
  const missing = new BackupRepository({ ...access, location });
  await assert.rejects(
    missing.save(cluster, () => [bytes], emptyState, { mustExist: true }),
    { code: 'REGENT_NO_REPOSITORY' },
  );
  await assert.rejects(save({ location }), { code: 'REGENT_USAGE' });
  assert.deepEqual(readdirSync(location), ['photos']);
});

test('a source that hangs is given up', async () => {
  async function* input(signal: AbortSignal): AsyncGenerator<Buffer> {
    await once(signal, 'abort');
    yield bytes;
  }
  await assert.rejects(buffer(restic(access, ['backup', '--stdin'], { input, idleTimeoutMs: 100 })), /no progress/);
});
