/** A cluster whose backup repository and certificate are on mounts that hang, so that not even SIGKILL frees a caller. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { probeGateway } from '../../../src/adapters/readiness.ts';
import { makeCertificate } from '../../../src/adapters/tls/own-certificate.ts';
import { ApiClient } from '../../../src/api/client.ts';
import type { Backup, BackupResult } from '../../../src/domain/backup/backups.ts';
import { readClusterFiles, socketPath } from '../../../src/modes/local/access/cluster-files.ts';
import { servicesFolder } from '../../../src/modes/local/description.ts';
import { servicePid } from '../../../src/modes/local/host/services.ts';
import { command, tryCommand } from '../../../src/util/process.ts';
import { start } from '../../contract/servers.ts';
import { until, within } from '../../support/deadline.ts';
import { mountFrozen } from '../../support/hanging-mount.ts';
import { leftovers } from './leftovers.ts';
import { healthy, listen, main, name, regent, removeCluster, scratch, startCluster, tryRegent } from './test-cluster.ts';

const remote = join(scratch, 'remote');
const passwordFile = join(scratch, 'password');
const { cert, key } = makeCertificate(join(remote, 'tls'), name, ['127.0.0.1']);
const api = new ApiClient({ socket: socketPath(name) });
const mounts = new AsyncDisposableStack();
const optionsFor = (folder: string): readonly string[] => ['--repository', join(scratch, folder), '--password-file', passwordFile];
const backUp = async (...options: string[]): Promise<BackupResult> => JSON.parse(await regent('backup', '--json', ...options));
const listed = async (): Promise<readonly Backup[]> => JSON.parse(await regent('backup list', '--json')).backups;

before(async () => {
  writeFileSync(passwordFile, 'secret', { mode: 0o600 });
  const backups = ['--backup-repository', join(remote, 'backups'), '--backup-password-file', passwordFile, '--backup-keep', '1'];
  await startCluster([...backups, '--tls-cert', cert, '--tls-key', key]);
});
after(() => mounts.disposeAsync().then(removeCluster));

test('a manual backup displaces no scheduled one, and a command removes it', async () => {
  const scheduled = await until('the first backup is saved', async () => (await api.status()).backup?.lastSuccess, 60_000, 250);
  const manual = await backUp();
  assert.match(await regent('backup list'), new RegExp(`^${manual.id} .* manual\\n${scheduled.id} .* scheduled$`, 'm'));
  assert.match(await regent('backup remove', manual.id), /^Removed backup /);
  assert.deepEqual(await listed(), [scheduled]);
});

test('an interrupted backup that hangs does not block one to another repository', async () => {
  const location = join(scratch, 'stuck');
  mkdirSync(location);
  mounts.use(await mountFrozen(join(location, 'config')));
  const { pid } = await healthy();
  const client = start(process.execPath, [main, 'backup', '--name', name, ...optionsFor('stuck')]);
  const threads = async (): Promise<string> => (await tryCommand('ps', ['-L', '-o', 'comm=,wchan:30=', '--ppid', String(pid)])).stdout;
  await until('restic waits for the mount', async () => /^restic +(request_wait|fuse)/m.test(await threads()), 20_000, 250);
  client.child.kill('SIGINT');
  await client.ended;
  assert.deepEqual((await within('the next backup is saved', backUp(...optionsFor('other')), 45_000)).warnings, []);
  assert.match(await threads(), /^restic/m);
});

test('while the mount is frozen, only the backup fails, and Jupyter returns after its leader dies', async () => {
  const { pid, containers } = await healthy();
  const { cluster } = readClusterFiles(name);
  const leader = containers.find(({ etcdMember }) => etcdMember === 'leader')?.containerId ?? assert.fail('no leader');
  mounts.use(await mountFrozen(remote));
  process.kill(servicePid(servicesFolder(cluster), 'gateway') ?? assert.fail('no gateway'), 'SIGHUP');
  const backup = tryRegent('backup', '--json');
  const children = async (): Promise<string> => command('ps', ['-o', 'comm=', '--ppid', String(pid)]);
  await until('the backup waits for the mount', async () => (await children()).includes('realpath'), 20_000, 100);
  await command('docker', ['-H', cluster.dockerHost, 'kill', leader]);
  const hasMoved = async (): Promise<boolean> =>
    (await api.status()).containers.some(({ etcdMember, containerId }) => etcdMember === 'leader' && containerId !== leader);
  await until('Jupyter has moved', async () => (await hasMoved()) && (await probeGateway({ listen, tlsCert: cert })).ready, 30_000, 100);
  assert.equal(JSON.parse((await backup).stdout).error.code, 'REGENT_PATH_HANGS');
  assert.equal((await healthy([leader])).pid, pid);
});

test('the daemon exits and starts again, and `down` succeeds, although their programs still wait', async () => {
  const { pid } = await healthy();
  process.kill(pid, 'SIGTERM');
  await until('the daemon has exited', () => !existsSync(`/proc/${pid}`), 10_000, 100);
  assert.notEqual((await healthy()).pid, pid);
  await regent('down', '--purge');
  assert.deepEqual(await leftovers(name), []);
});
