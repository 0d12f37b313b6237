/** Backup, purge and restore. These tests replace the cluster, so they run last. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { GatewayClient } from '../../../../src/adapters/gateway-client.ts';
import { ApiClient } from '../../../../src/api/client.ts';
import { keyPath, readClusterFiles, socketPath } from '../../../../src/modes/local/access/cluster-files.ts';
import type { Backup } from '../../../../src/domain/backup/backups.ts';
import { readDescription, clusterPaths } from '../../../../src/modes/local/description.ts';
import { command, tryCommand } from '../../../../src/util/process.ts';
import { start } from '../../../contract/servers.ts';
import { until } from '../../../support/deadline.ts';
import { healthy, listen, main, name, regent, scratch, tryRegent } from '../test-cluster.ts';
import { addJobForBackup, assertRestoredJobIsPaused } from './jobs.ts';

const password = 'correct horse battery staple';
const passwordFile = join(scratch, 'backup-password');
const repository = join(scratch, 'backups');
const sampleFiles = readFileSync(join(import.meta.dirname, '../../../contract/backup/sample-files.sh'), 'utf8');
const api = new ApiClient({ socket: socketPath(name) });
const hourMs = 3_600_000;
/** A full hour, long after these tests. */
const dueMs = (Math.floor(Date.now() / hourMs) + 12) * hourMs;

/** Creates the password file, and returns the options of `up`. */
export function backupOptions(location = repository): readonly string[] {
  writeFileSync(passwordFile, `${password}\n`, { mode: 0o600 });
  const time = `${new Date(dueMs + 8 * hourMs).toISOString().slice(11, 16)} Asia/Shanghai`;
  return ['--backup-repository', location, '--backup-password-file', passwordFile, '--backup-keep', '1', '--backup-time', time];
}

const docker = (...args: string[]) => command('docker', ['-H', readClusterFiles(name).cluster.dockerHost, ...args]);
const listed = async () => (JSON.parse(await regent('backup', 'list', '--json')).backups as Backup[]).map(({ id }) => id);
const lastSuccess = () => until('a backup is known', async () => (await api.status().catch(() => null))?.backup?.lastSuccess, 120_000, 250);

async function asUser(script: string, ...args: string[]): Promise<string> {
  const id = (await api.status()).containers[0]?.containerId ?? assert.fail('no container');
  return docker('exec', '-u', 'regent', '-w', '/shared/notebooks', id, 'bash', '-ec', script, 'bash', ...args);
}

async function contents() {
  const id = (await healthy()).containers[0]?.containerId ?? assert.fail('no container');
  const { settings } = readClusterFiles(name);
  return {
    files: await docker('exec', '-w', '/shared/notebooks', id, 'bash', '-c', sampleFiles, 'bash', 'list'),
    keys: await asUser('etcdctl get --hex --prefix backup/'),
    keyFile: readFileSync(keyPath(name), 'hex'),
    token: await regent('token'),
    certificate: settings['tls-cert'] === undefined ? null : readFileSync(settings['tls-cert'], 'utf8'),
    applied: (await api.status()).applied,
    settings: ['listen', 'standbys', 'backup-keep'].map((flag) => settings[flag]),
  };
}

/** Overwrites `draft.txt` and deletes the folder `gone` through Jupyter. */
async function createHistory(): Promise<void> {
  await healthy();
  await asUser('printf first > draft.txt; mkdir gone; printf deleted > gone/a');
  const outside = new GatewayClient(listen, readClusterFiles(name).settings['tls-cert']);
  const headers = { authorization: `token ${await regent('token')}` };
  const body = JSON.stringify({ type: 'file', format: 'text', content: 'second' });
  const saved = await outside.ask('/api/contents/draft.txt', { method: 'PUT', headers, body });
  assert.equal(saved.status, 200, await saved.text());
  assert.equal((await outside.ask('/api/contents/gone', { method: 'DELETE', headers })).status, 204);
  await outside.close();
}

export function backupTests(): void {
  test('the schedule takes the first backup, and a restarted daemon waits for the set time', async () => {
    const first = await lastSuccess();
    const { pid } = await healthy();
    process.kill(pid, 'SIGKILL');
    const planned = async () => {
      const status = await api.status().catch(() => null);
      return status?.pid !== pid && status?.backup?.nextAtMs != null ? status.backup : null;
    };
    const backup = await until('another daemon plans the next backup', planned, 60_000, 250);
    assert.deepEqual([backup.lastSuccess, backup.nextAtMs], [first, dueMs]);
  });

  test('a backup whose container is killed midway fails, and the earlier one stays', async () => {
    const { containers } = await healthy();
    const earlier = await lastSuccess();
    // Reading this takes far longer than the test waits. tar would not read a file without any data.
    await asUser('echo data >endless; truncate -s 1T endless');
    const running = tryRegent('backup', '--json');
    const findReader = async () => {
      for (const { containerId } of containers) if ((await docker('top', containerId ?? '')).includes('tar --create')) return containerId;
      return null;
    };
    const reader = await until('a container reads the share', findReader, 60_000, 250);
    assert.ok(!(await command('ps', ['-ww', '-o', 'args', '--ppid', String((await api.status()).pid)])).includes(password));
    await docker('kill', reader);
    assert.equal(JSON.parse((await running).stdout).error.code, 'REGENT_BACKUP_INCOMPLETE');
    const { backup } = await healthy([reader]);
    await asUser('rm endless');
    assert.deepEqual([backup?.lastSuccess, backup?.lastFailure?.code], [earlier, 'REGENT_BACKUP_INCOMPLETE']);
    assert.deepEqual(await listed(), [earlier.id]);
  });

  test('`versions` compares an overwritten file and lists a deleted folder', async () => {
    await createHistory();
    assert.match(await regent('versions', 'diff', 'draft.txt'), /^-first$.*^\+second$/ms);
    assert.match(await regent('versions'), /deleted .* gone\//);
  });

  test('a restore does not overwrite the cluster', async () => {
    const { stdout } = await tryRegent('restore', '--repository', repository, '--password-file', passwordFile, '--json');
    assert.equal(JSON.parse(stdout).error.code, 'REGENT_CLUSTER_EXISTS');
  });

  test('after a purge, an interrupted and repeated restore returns the same files, keys, token and settings', async () => {
    await asUser(sampleFiles, 'create');
    await asUser('etcdctl put backup/text hello; head -c 5000 /dev/urandom | etcdctl put backup/binary');
    await addJobForBackup();
    const expected = await contents();
    const scheduled = await listed();
    const saved = JSON.parse(await regent('backup', '--json')) as Backup;
    assert.deepEqual(await listed(), [saved.id, ...scheduled]);
    await regent('backup', 'remove', ...scheduled);
    assert.deepEqual(await listed(), [saved.id]);
    assert.ok(!JSON.stringify(await api.status()).includes(password));
    assert.equal((await tryCommand('grep', ['-rF', '-f', passwordFile, clusterPaths(name).log])).exitCode, 1);

    await regent('down', '--purge');
    const moved = join(scratch, 'moved backups');
    renameSync(repository, moved);
    for (const file of [passwordFile, join(scratch, 'requirements.txt')]) rmSync(file, { force: true });
    const restore = () =>
      start(process.execPath, [main, 'restore', '--repository', moved], { env: { ...process.env, RESTIC_PASSWORD: password } });

    const interrupted = restore();
    const isExtracting = () =>
      existsSync(join(readDescription(name)?.agents[0]?.storageDir ?? scratch, 'share/.regent/restore/incoming/notebooks'));
    await until('the restore writes files', () => isExtracting() || interrupted.child.exitCode !== null, 300_000, 20);
    interrupted.child.kill('SIGKILL');
    assert.equal(await interrupted.ended, 'SIGKILL', interrupted.output());
    assert.equal(JSON.parse((await tryRegent('up', '--json')).stdout).error?.code, 'REGENT_RESTORE_UNFINISHED');
    const repeated = restore();
    assert.equal(await repeated.ended, 0, repeated.output());

    assert.deepEqual(await contents(), expected);
    assert.match(repeated.output(), /jobs are paused/);
    await assertRestoredJobIsPaused();
    const outside = new GatewayClient(listen, readClusterFiles(name).settings['tls-cert']);
    const response = await outside.ask('/files/sample/two%20words', { headers: { authorization: `token ${expected.token}` } });
    assert.equal(await response.text(), 'two words\n');
    await outside.close();
    const next = JSON.parse(await regent('backup', '--json')) as Backup;
    assert.deepEqual([next.clusterId, (await api.status()).backup?.repository], [saved.clusterId, moved]);
  });

  test('the restored cluster has the earlier versions and deleted folders', async () => {
    const { versions } = JSON.parse(await regent('versions', 'list', 'draft.txt', '--json')) as { versions: { id: string }[] };
    await regent('versions', 'restore', 'draft.txt', versions[0]?.id ?? assert.fail('no version'));
    await regent('versions', 'restore', 'gone');
    assert.equal(await asUser('cat draft.txt gone/a'), 'firstdeleted');
  });
}
