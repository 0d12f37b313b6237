/** `regent restore --share`, with a real infra etcd, on a machine that has none of the original files. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { configuredAccess } from '../../../src/adapters/backup/access.ts';
import { readHostFiles } from '../../../src/adapters/backup/host-files.ts';
import { BackupRepository } from '../../../src/adapters/backup/repository.ts';
import { exportSecrets } from '../../../src/adapters/backup/stored-secrets.ts';
import { createClusterStore } from '../../../src/adapters/store/cluster-store.ts';
import { gatherSettings } from '../../../src/config/sources.ts';
import { tryCommand } from '../../../src/util/process.ts';
import { TestEtcd } from '../servers.ts';
import { archiveOf, cluster, newFolder, sampleFiles } from './fixtures.ts';

const main = join(import.meta.dirname, '../../../src/bin/regent.ts');

test('a restore for run writes the share, the secrets and a configuration, under another name and only once', async () => {
  const { url } = await TestEtcd.start();
  const [lost, original, share, configDir, location] = [newFolder(), newFolder(), newFolder(), newFolder(), newFolder()];
  const [keyFile, mesosSecretFile, backupPasswordFile] = [join(lost, 'key'), join(lost, 'mesos'), join(lost, 'password')];
  writeFileSync(mesosSecretFile, 'mesos secret', { mode: 0o600 });
  writeFileSync(backupPasswordFile, 'secret\n', { mode: 0o600 });
  const options = { name: 'lab', nodes: '5', infraEtcd: url, mesosSecretFile, backupRepository: location, backupPasswordFile };
  const settings = { ...gatherSettings(options, {}), keyFile };
  const tokenOf = (clusterName: string, file: string, created: string): Promise<string> =>
    createClusterStore({ endpoints: [url], clusterName, keyFile: file }).secret('jupyter-token', () => Promise.resolve(created.repeat(64)));
  const token = await tokenOf('lab', keyFile, 'a');
  const access = await configuredAccess(settings);
  const state = {
    ...(await readHostFiles(settings, assert.fail)),
    secrets: await exportSecrets({ servers: [url], clusterName: 'lab', keyFile }),
  };
  sampleFiles('create', original);
  await new BackupRepository(access).save(
    cluster,
    () => [archiveOf(original)],
    () => Promise.resolve(state),
  );
  rmSync(lost, { recursive: true });

  const args = ['--repository', location, '--from', 'lab', '--name', 'copy', '--mem', '700', '--share', share, '--config-dir', configDir];
  const restore = (...flags: string[]) =>
    tryCommand(process.execPath, [main, 'restore', ...flags, ...args], {
      env: { ...process.env, RESTIC_PASSWORD: 'secret' },
      timeoutMs: 240_000,
    });
  const { exitCode, stdout, stderr } = await restore('--json');
  assert.equal(exitCode, 0, stderr);
  const restored = gatherSettings({ config: JSON.parse(stdout).config }, {});
  assert.deepEqual([restored.name, restored.nodes, restored.mem], ['copy', 5, 700]);
  assert.match(readFileSync(join(configDir, 'regent.yaml'), 'utf8'), /^egress: none$/m, '`run` would default to direct');
  assert.equal(readFileSync(restored.mesosSecretFile ?? '', 'utf8'), 'mesos secret');
  assert.equal(statSync(restored.mesosSecretFile ?? '').mode & 0o777, 0o600);
  assert.equal(readFileSync(restored.keyFile ?? '', 'base64'), state.keyFile);
  assert.deepEqual(await configuredAccess(restored), access);
  assert.equal(await tokenOf('copy', restored.keyFile ?? '', 'b'), token);
  assert.equal(sampleFiles('list', share), sampleFiles('list', original));
  assert.equal(JSON.parse((await restore('--json')).stdout).error.code, 'REGENT_CLUSTER_EXISTS');
  assert.doesNotMatch((await restore()).stderr, /restoring backup/);
});

test("a restore for run keeps the storage of a cluster of run, but not a local cluster's folder", async () => {
  const { url } = await TestEtcd.start();
  for (const [deployment, expected] of [
    ['run', '/srv/old'],
    ['up', undefined],
  ] as const) {
    const [lost, original, location] = [newFolder(), newFolder(), newFolder()];
    const [keyFile, backupPasswordFile] = [join(lost, 'key'), join(lost, 'password')];
    writeFileSync(backupPasswordFile, 'secret\n', { mode: 0o600 });
    const options = { name: 'lab', infraEtcd: url, storage: '/srv/old', backupRepository: location, backupPasswordFile };
    const settings = { ...gatherSettings(options, {}), keyFile };
    await createClusterStore({ endpoints: [url], clusterName: `old-${deployment}`, keyFile }).secret('jupyter-token', async () =>
      'a'.repeat(64),
    );
    const state = { ...(await readHostFiles(settings, assert.fail)), deployment, secrets: {} };
    sampleFiles('create', original);
    await new BackupRepository(await configuredAccess(settings)).save(
      cluster,
      () => [archiveOf(original)],
      () => Promise.resolve(state),
    );
    const source = ['--repository', location, '--password-file', backupPasswordFile, '--from', 'lab'];
    const target = ['--name', `new-${deployment}`, '--share', newFolder(), '--config-dir', newFolder()];
    const { exitCode, stdout, stderr } = await tryCommand(process.execPath, [main, 'restore', '--json', ...source, ...target], {
      timeoutMs: 240_000,
    });
    assert.equal(exitCode, 0, stdout + stderr);
    assert.equal(gatherSettings({ config: JSON.parse(stdout).config }, {}).storage, expected);
  }
});

test('a restore warns of a backup that is dated in the future, and prefers one that was taken after it', async (t) => {
  const { url } = await TestEtcd.start();
  const [lost, original, location] = [newFolder(), newFolder(), newFolder()];
  const [keyFile, backupPasswordFile] = [join(lost, 'key'), join(lost, 'password')];
  writeFileSync(backupPasswordFile, 'secret\n', { mode: 0o600 });
  const settings = { ...gatherSettings({ name: 'lab', infraEtcd: url, backupRepository: location, backupPasswordFile }, {}), keyFile };
  await createClusterStore({ endpoints: [url], clusterName: 'lab', keyFile }).secret('jupyter-token', async () => 'a'.repeat(64));
  const state = { ...(await readHostFiles(settings, assert.fail)), secrets: {} };
  sampleFiles('create', original);
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 365 * 86_400_000 });
  const save = async () =>
    new BackupRepository(await configuredAccess(settings)).save(
      cluster,
      () => [archiveOf(original)],
      () => Promise.resolve(state),
    );
  const { id } = await save();
  t.mock.timers.reset();

  const restore = async (name: string, ...wanted: string[]) => {
    const source = ['--repository', location, '--password-file', backupPasswordFile, '--from', 'lab'];
    const target = ['--name', name, '--share', newFolder(), '--config-dir', newFolder()];
    const result = await tryCommand(process.execPath, [main, 'restore', ...wanted, ...source, ...target], { timeoutMs: 240_000 });
    assert.equal(result.exitCode, 0, result.stderr);
    return result.stderr;
  };
  assert.match(await restore('latest'), new RegExp(`backup ${id} .* is dated in the future`));
  assert.doesNotMatch(await restore('by-id', id), /future/);
  const corrected = await save();
  assert.match(await restore('corrected'), new RegExp(`backup ${id} .* out of order[^]*restoring backup ${corrected.id}`));
});
