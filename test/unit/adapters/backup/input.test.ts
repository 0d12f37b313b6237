// @tags linux
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkAccess, type RepositoryAccess } from '../../../../src/adapters/backup/access.ts';
import { parseManifest } from '../../../../src/adapters/backup/manifest.ts';
import { UsageError } from '../../../../src/domain/errors.ts';

const variables = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key' };
const check = (changes: Partial<RepositoryAccess>) => checkAccess({ location: '/mnt/backups', password: 'p', variables, ...changes });

test('folders, SFTP and S3 are accepted', async () => {
  const locations = [
    '/var/lib/regent-backups',
    'sftp:nas:backups',
    'sftp://me@[::1]:22//srv',
    's3:s3.example.org/b',
    's3:http://a:9000/b/c',
  ];
  for (const location of locations) assert.equal((await check({ location })).location, location);
});

test('invalid locations and credentials are refused without being quoted', async () => {
  const locations = ['', 'rclone:x', 's3:https://id:SECRET@a/b', 'sftp:me:SECRET@nas:/b', 'sftp://me:SECRET@nas/b', 'sftp:-v:b', 's3:host'];
  const invalid: Partial<RepositoryAccess>[] = [
    ...locations.map((location) => ({ location })),
    { password: '' },
    { password: 'SECRET\0' },
    { variables: { RESTIC_PASSWORD_COMMAND: 'SECRET' } },
    { variables: { SSH_IDENTITY_FILE: '/my key' } },
    { location: 's3:a/b', variables: {} },
  ];
  for (const changes of invalid)
    await assert.rejects(check(changes), (error) => error instanceof UsageError && !/\bSECRET\b/.test(error.message));
});

test('a repository that a purge would delete is refused, also behind a link', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-backup-'));
  t.after(() => rmSync(folder, { recursive: true }));
  symlinkSync('/var/lib', join(folder, 'link'));
  for (const location of ['/var/lib/regent/a/b', '/mnt/../var/log/regent/a', '/run/regent', join(folder, 'link/regent/a/b')])
    await assert.rejects(check({ location }), /down --purge/);
});

test('a manifest of format 1 opens, and a newer or damaged one is refused', () => {
  const records = { secrets: {}, settings: { nodes: '3' }, settingFiles: {}, addresses: {}, tlsFiles: {} };
  const manifest = { format: 1, regentVersion: '0.3.0', repository: '/b', archiveSha256: '0', deployment: 'up', keyFile: '', ...records };
  const parse = (changes: object) => parseManifest(JSON.stringify({ ...manifest, ...changes }), 'a');
  assert.deepEqual(parse({}), manifest);
  assert.throws(() => parse({ format: 2 }), { code: 'REGENT_UNKNOWN_FORMAT' });
  for (const changes of [{ keyFile: null }, { tlsFiles: { '../key': '' } }])
    assert.throws(() => parse(changes), { code: 'REGENT_BACKUP_DAMAGED' });
});
