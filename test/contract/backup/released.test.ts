/** Restores the backups that clusters of earlier releases took. See the fixtures' READMEs. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { accountsSecret } from '../../../src/adapters/backup/manifest.ts';
import { BackupRepository } from '../../../src/adapters/backup/repository.ts';
import { restoreShare } from '../../../src/adapters/backup/restore-share.ts';
import { settingsToRestore } from '../../../src/modes/local/restore/settings.ts';
import { checkPool } from '../../../src/modes/local/settings/settings.ts';
import { succeeds } from '../../../src/util/attempt.ts';
import { createOutput } from '../../../src/util/output.ts';
import savedBy070 from '../../fixtures/cluster-0.7.0/settings.json' with { type: 'json' };
import { newFolder } from './fixtures.ts';

// The backup has the first two among its settings. The next setting is retired, and so is the stored default of the last.
const {
  nodes: _nodes,
  'egress-mode': _egressMode,
  'etcd-fsync': _fsync,
  checkpoints: _checkpoints,
  ...defaultsOf070
} = savedBy070.defaults;

const releases = [
  { version: '0.6.0', id: 'ba6b7e0bdfe4', cluster: 'r060', defaults: {} },
  {
    version: '0.7.0',
    id: 'f02011ba1fef',
    cluster: 'r070',
    defaults: defaultsOf070,
    folderAccounts: { users: {}, groups: { 2100000100: 'users' } },
  },
  // It had the same defaults, and `share-cache: buffered`, which is retired.
  { version: '0.8.0', id: 'ed9380609af7', cluster: 'r080', defaults: defaultsOf070, folderAccounts: { users: {}, groups: {} } },
];

for (const { version, id, cluster, defaults, folderAccounts } of releases)
  test(`a backup of ${version} gives its settings, secrets, accounts, files and etcd keys`, async () => {
    const fixture = join(import.meta.dirname, `../../fixtures/cluster-${version}`);
    const readJson = (file: string) => JSON.parse(readFileSync(join(fixture, file), 'utf8'));
    const folder = newFolder();
    for (const name of ['backup', 'results']) execFileSync('tar', ['-xf', join(fixture, `${name}.tar.gz`), '-C', folder]);
    const repository = new BackupRepository({ location: join(folder, 'backups'), password: 'correct horse battery', variables: {} });
    const [backup = assert.fail('no backup')] = await repository.list();
    assert.partialDeepStrictEqual(backup, { id, cluster });

    const manifest = await repository.readManifest(backup);
    assert.partialDeepStrictEqual(manifest.settings, { ...readJson('settings.json').settings, 'egress-mode': 'routed' });
    const silent = createOutput({ json: false, quiet: true, redraw: false }, process.stdout, { write: () => true });
    // A restore keeps the pool only if nothing on this machine uses it.
    const pool = manifest.defaults?.['pool'];
    const isPoolFree = pool !== undefined && (await succeeds(Promise.try(checkPool, cluster, pool)));
    assert.deepEqual(await settingsToRestore({ name: cluster, manifest }, manifest.settings, {}, silent), {
      settings: manifest.settings,
      defaults: { ...defaults, ...(isPoolFree && { pool }) },
    });
    assert.deepEqual(manifest.folderAccounts, folderAccounts);
    assert.equal(manifest.keyFile, readFileSync(join(fixture, 'key'), 'base64'));
    assert.match(atob(manifest.settingFiles['notify'] ?? ''), /^webhook: /);
    assert.partialDeepStrictEqual(JSON.parse(manifest.secrets['user-secrets'] ?? '').secrets, readJson('secrets.json').secrets);
    assert.partialDeepStrictEqual(JSON.parse(manifest.secrets[accountsSecret] ?? ''), {
      keyId: readJson('etcd.json')[`/regent/${cluster}/~login-key`],
      accounts: [{ name: 'alice' }, { name: 'bob' }],
    });

    const share = newFolder();
    await restoreShare(share, backup.id, () => repository.readArchive(backup, manifest));
    assert.equal(readFileSync(join(share, 'home/kept.txt'), 'utf8'), 'home\n');
    execFileSync('diff', ['--recursive', join(folder, 'job-results'), join(share, 'notebooks/job-results')]);
    if (version !== '0.6.0') {
      const read = 'import os, sys; print(os.getxattr(sys.argv[1], "user.origin"))';
      assert.equal(String(execFileSync('python3', ['-c', read, join(share, 'notebooks/notes.txt')])), "b'survey'\n");
    }
    const snapshots = join(share, '.regent/snapshots');
    assert.ok(readdirSync(snapshots).some((file) => readFileSync(join(snapshots, file)).includes('app/key')));
  });
