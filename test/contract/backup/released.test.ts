/** Restores the backup that a cluster of 0.6.0 took. See the fixture's README. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { accountsSecret } from '../../../src/adapters/backup/manifest.ts';
import { BackupRepository } from '../../../src/adapters/backup/repository.ts';
import { restoreShare } from '../../../src/adapters/backup/restore-share.ts';
import { settingsToRestore } from '../../../src/targets/local/restore/settings.ts';
import { createOutput } from '../../../src/util/output.ts';
import { newFolder } from './fixtures.ts';

const fixture = join(import.meta.dirname, '../../fixtures/cluster-0.6.0');
const readJson = (file: string) => JSON.parse(readFileSync(join(fixture, file), 'utf8'));

test('a backup of 0.6.0 gives its settings, secrets, accounts, files and etcd keys', async () => {
  const folder = newFolder();
  for (const name of ['backup', 'results']) execFileSync('tar', ['-xf', join(fixture, `${name}.tar.gz`), '-C', folder]);
  const repository = new BackupRepository({ location: join(folder, 'backups'), password: 'correct horse battery', variables: {} });
  const [backup = assert.fail('no backup')] = await repository.list();
  assert.partialDeepStrictEqual(backup, { id: 'ba6b7e0bdfe4', cluster: 'r060' });

  const manifest = await repository.readManifest(backup);
  assert.partialDeepStrictEqual(manifest.settings, { ...readJson('settings.json').settings, 'egress-mode': 'routed' });
  const silent = createOutput({ json: false, quiet: true, redraw: false }, process.stdout, { write: () => true });
  assert.deepEqual(await settingsToRestore({ name: 'r060', manifest }, manifest.settings, {}, silent), {
    settings: manifest.settings,
    defaults: { 'share-cache': 'off' },
  });
  assert.equal(manifest.keyFile, readFileSync(join(fixture, 'key'), 'base64'));
  assert.match(atob(manifest.settingFiles['notify'] ?? ''), /^webhook: /);
  assert.partialDeepStrictEqual(JSON.parse(manifest.secrets['user-secrets'] ?? '').secrets, readJson('secrets.json').secrets);
  assert.partialDeepStrictEqual(JSON.parse(manifest.secrets[accountsSecret] ?? ''), {
    keyId: readJson('etcd.json')['/regent/r060/~login-key'],
    accounts: [{ name: 'alice' }, { name: 'bob' }],
  });

  const share = newFolder();
  await restoreShare(share, backup.id, () => repository.readArchive(backup, manifest));
  assert.equal(readFileSync(join(share, 'home/kept.txt'), 'utf8'), 'home\n');
  execFileSync('diff', ['--recursive', join(folder, 'job-results'), join(share, 'notebooks/job-results')]);
  const snapshots = join(share, '.regent/snapshots');
  assert.ok(readdirSync(snapshots).some((file) => readFileSync(join(snapshots, file)).includes('app/key')));
});
