import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createEtcdJsonClient } from '../../../../src/adapters/clients/etcd-json.ts';
import { command } from '../../../../src/util/process.ts';
import { regent } from '../../../support/api/processes.ts';
import { until } from '../../../support/deadline.ts';
import { apiListen, config, daemon, name, scratch, site, startDaemon } from './cluster.ts';

/** Backs up the cluster, deletes its share, secrets, key file and configuration, and restores it. */
export async function restoresAfterLoss(): Promise<void> {
  const shell = (line: string): Promise<string> => regent('ssh', '--config', config, `${name}-0`, line);
  const read = () => Promise.all([shell('sha256sum /shared/notebooks/kept; etcdctl get kept'), regent('token', '--config', config)]);
  await shell('head -c 100000 /dev/urandom > /shared/notebooks/kept && etcdctl put kept yes');
  const expected = await read();
  await regent('apply', '--name', name, '--kernels', 'spread');
  const passwordFile = join(scratch, 'backup-password');
  writeFileSync(passwordFile, 'secret', { mode: 0o600 });
  const repository = ['--repository', join(scratch, 'backups'), '--password-file', passwordFile];
  const credentials = join(scratch, 'backup-client.pem');
  await regent('credentials', '--config', config, credentials);
  const remotely = regent('backup', '--endpoint', `https://${apiListen}`, '--credentials', credentials, '--json', ...repository);
  await assert.rejects(remotely, /only to the configured repository/);
  await regent('backup', '--config', config, ...repository);

  await regent('down', '--config', config);
  await daemon().exited;
  await until('the containers are gone', async () => (await command('docker', ['-H', site().dockerHost, 'ps', '-q'])) === '', 60_000, 250);
  const share = join(site().agents[0]?.storageDir ?? assert.fail('no agent'), 'share');
  await command('find', [share, '-mindepth', '1', '-delete']);
  const etcd = createEtcdJsonClient(site().infraEtcd);
  const deletions = (await etcd.list(`/regent/${name}/secrets/`)).keys.map(({ key }) => ({ delete: key }));
  await etcd.transaction([], deletions);
  for (const file of [config, join(scratch, 'key')]) rmSync(file);

  await regent('restore', ...repository, '--share', share, '--config-dir', join(scratch, 'restored'));
  copyFileSync(join(scratch, 'restored/regent.yaml'), config);
  assert.match(readFileSync(config, 'utf8'), /^kernels: spread$/m);
  await startDaemon();
  assert.deepEqual(await read(), expected);
}
