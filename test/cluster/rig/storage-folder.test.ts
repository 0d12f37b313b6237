/** A cluster with `--storage`, whose folder is on the same small disk as its state. Each test continues from the last. */
import assert from 'node:assert/strict';
import { existsSync, renameSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { clusterPaths } from '../../../src/modes/local/description.ts';
import { command } from '../../../src/util/process.ts';
import { followTutorial } from '../../browser/follow-tutorial.ts';
import { runAsReader } from '../../browser/tutorial-steps.ts';
import { openBrowser } from '../../browser/visitor.ts';
import { writeNotebook } from '../../support/job-notebooks.ts';
import { slow } from '../../support/tags.ts';
import { asUser, eventually, members } from './lifecycle/etcd-client.ts';
import { notebookDirOptions } from './operations/notebook-dir.ts';
import { createDisk, mountStateBeside, openJupyter } from './storage-folder/disk.ts';
import { healthy, name, regent, removeCluster, scratch, startCluster, tryRegent } from './test-cluster.ts';

const cleanup = new AsyncDisposableStack();
const { run } = clusterPaths(name);
let folder = '';

async function assertDataKept(): Promise<void> {
  assert.equal(await asUser('cat /shared/home/kept.txt; etcdctl get --print-value-only app/key'), 'home\nvalue');
}

before(async () => {
  // The last test needs three stores of 4 GiB, and 3 GiB beside them.
  folder = await createDisk('20G', cleanup);
  cleanup.defer(removeCluster);
  await mountStateBeside(folder, cleanup);
  await startCluster(['--storage', folder, '--kernels', 'spread']);
  await asUser('echo home >/shared/home/kept.txt; etcdctl put app/key value');
});
after(() => cleanup.disposeAsync());

test('the tutorial works', slow, async (t) => {
  await regent('apply', '--kernels', 'leader');
  t.after(() => regent('apply', '--kernels', 'spread'));
  await using browser = await openBrowser();
  await followTutorial(browser, JSON.parse(await regent('up', '--json')), (line) => runAsReader(name, line));
});

test('a job runs, and a save keeps the earlier version', async () => {
  await asUser(writeNotebook('nightly.ipynb', 'print(6 * 7)'));
  await regent('jobs add', 'nightly.ipynb');
  await regent('jobs run', 'nightly');
  await eventually('the run succeeds', async () => /succeeded/.exec(await regent('jobs list')));
  await using jupyter = await openJupyter();
  for (const content of ['first', 'second']) await jupyter.save('kept.txt', content);
  assert.match(await regent('versions diff', 'kept.txt'), /^-first$.*^\+second$/ms);
});

test('a removed mount returns to the running containers', async () => {
  const share = join(run, 'agents', (await members())[0]?.agent ?? '', 'storage/share');
  await command('umount', ['--lazy', share]);
  await eventually('the share is mounted', async () => existsSync(join(share, 'home')) || null);
  assert.match(await asUser('grep " /mnt/regent/share " /proc/mounts'), /rw,nosuid,nodev/);
  await assertDataKept();
});

test('chaos mix loses nothing, and refuses to kill a replica', slow, async (t) => {
  await healthy();
  const result = JSON.parse(await regent('chaos', 'mix', '--count', '6', '--seed', '4', '--json'));
  t.diagnostic(JSON.stringify(result));
  assert.equal(result.faults.length, 6);
  assert.match(result.refused.join(), /no replica/);
});

test('a drain waits until the share has room for a 96 MB array, and gives it up only at the timeout', async (t) => {
  await using jupyter = await openJupyter();
  const kernel = await jupyter.startKernel();
  const run = (code: string) => eventually('the kernel answers', () => jupyter.runInKernel(kernel, code).catch(() => null));
  // Otherwise the array would be saved before the share is full.
  await run('%unload_ext regent');
  await run('import numpy; big = numpy.random.rand(12_000_000); total = big.sum()');
  const filler = join(folder, 'filler');
  t.after(() => rmSync(filler, { force: true }));
  /** Leaves 40 MB beyond the 1 GiB that checkpoints keep free, and drains the kernel's agent. */
  async function drainWithoutRoom(...options: readonly string[]) {
    const { bavail, bsize } = statfsSync(folder);
    await command('fallocate', ['--length', String(bavail * bsize - 2 ** 30 - 40e6), filler]);
    const findHost = async () => (await healthy()).containers.find(({ kernels }) => kernels?.some(({ id }) => id === kernel)) ?? null;
    const agent = (await eventually('the status shows the kernel', findHost)).agent ?? '';
    const result = await tryRegent('drain', agent, '--json', ...options);
    await regent('undrain', agent);
    return result;
  }

  const draining = drainWithoutRoom();
  const waiting = eventually('the status shows the wait', async () => /^Kernels .* \d+ MiB.*/m.exec(await regent('status')));
  t.diagnostic(String(await Promise.race([waiting, draining.then(({ stderr }) => assert.fail(`the drain did not wait: ${stderr}`))])));
  assert.match(await run('import time; time.sleep(12); print("not interrupted")'), /not interrupted/);
  rmSync(filler);
  const { exitCode, stdout, stderr } = await draining;
  t.diagnostic(stderr);
  assert.match(stderr, /waiting for about \d+ MiB more free space on the share/);
  assert.deepEqual([exitCode, JSON.parse(stdout).lostVariables], [0, []]);
  assert.match(await run('print(big.sum() == total)'), /^True$/m);

  await run('big = numpy.random.rand(24_000_000)');
  const late = await drainWithoutRoom('--timeout', '40s');
  t.diagnostic(late.stdout + late.stderr);
  assert.ok(JSON.parse(late.stdout).tookMs > 40_000);
  assert.equal(late.exitCode, 0);
  assert.partialDeepStrictEqual(JSON.parse(late.stdout).lostVariables, [{ name: 'big', reason: 'not enough free space on the share' }]);
  await jupyter.stopKernel(kernel);
});

test('a start refuses a missing folder, and with --reset and notebook-dir finds the files again', async () => {
  await regent('down');
  renameSync(join(folder, 'share'), join(folder, 'away'));
  assert.match((await tryRegent('up')).stderr, /held the files of the cluster .* but is missing/);
  renameSync(join(folder, 'away'), join(folder, 'share'));
  const options = notebookDirOptions();
  await startCluster(options);
  await assertDataKept();
  await using jupyter = await openJupyter();
  await jupyter.save('own.txt', 'own');
  assert.ok(existsSync(join(options[1] ?? '', 'own.txt')));
});

test('a new cluster takes over the files of a purged one, with an empty etcd', slow, async () => {
  await regent('down', '--purge');
  await startCluster(['--storage', folder]);
  assert.equal(await asUser('cat /shared/home/kept.txt; etcdctl get app/key'), 'home');
});

test('the cluster moves to CephFS by backup and restore, but not in place', slow, async () => {
  assert.match((await tryRegent('up', '--unset', 'storage')).stderr, /cannot change in place.*backup.*down.*restore --name NEW --from/s);
  writeFileSync(join(scratch, 'password'), 'correct horse battery', { mode: 0o600 });
  const repository = ['--repository', join(scratch, 'backups'), '--password-file', join(scratch, 'password')];
  await asUser('etcdctl put app/key value');
  await regent('backup', ...repository);
  await regent('down', '--purge');
  assert.match((await tryRegent('restore', ...repository)).stderr, /already has data.*--unset storage/s);
  await regent('restore', ...repository, '--storage', 'replicated', '--storage-size', '4G');
  await assertDataKept();
  assert.partialDeepStrictEqual(JSON.parse(await regent('status', '--json')).share, { copies: 3, folder: null, title: 'CephFS' });
});
