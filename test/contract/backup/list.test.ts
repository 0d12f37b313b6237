import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { BackupRepository } from '../../../src/adapters/backup/repository.ts';
import { clusterPaths } from '../../../src/modes/local/description.ts';
import { emptySavedSettings, writeSavedSettings } from '../../../src/modes/local/settings/saved-settings.ts';
import { assertRefused, regent } from '../../support/api/processes.ts';
import { cluster, newFolder, emptyState } from './fixtures.ts';

test('without a daemon, backups are listed from the configuration file or the saved settings', async (t) => {
  const name = `list${process.pid.toString(36)}`;
  const [folder, location] = [newFolder(), newFolder()];
  const [config, passwordFile] = [join(folder, 'regent.yaml'), join(folder, 'password')];
  writeFileSync(passwordFile, 'secret', { mode: 0o600 });
  const settings = { 'backup-repository': location, 'backup-password-file': passwordFile };
  const repository = new BackupRepository({ location, password: 'secret', variables: {} });
  const backups = [await repository.save(cluster, () => [Buffer.from('files')], emptyState)];
  const list = async (...args: string[]): Promise<unknown> => JSON.parse(await regent('backup', 'list', '--json', ...args));

  for (const selection of [{ name }, { socket: join(folder, 'absent.sock') }]) {
    writeFileSync(config, JSON.stringify({ ...selection, ...settings }));
    assert.deepEqual(await list('--config', config), { backups });
  }
  await assertRefused(['backup', 'list', '--name', name], 1, /not running[^]*--repository/);

  const paths = clusterPaths(name);
  t.after(() => rmSync(paths.state, { recursive: true, force: true }));
  mkdirSync(paths.state, { recursive: true });
  writeSavedSettings(paths, { ...emptySavedSettings, settings });
  assert.deepEqual(await list('--name', name), { backups });
});
