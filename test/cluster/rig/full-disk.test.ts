/** A cluster whose share and state are on one small disk, which notebooks fill in several ways. Each test continues from the last. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test, type TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { freeMibAt } from '../../../src/util/files.ts';
import { command } from '../../../src/util/process.ts';
import type { JupyterClient } from '../../servers/hosts/site/jupyter-client.ts';
import { asRoot, asUser, docker, eventually, idOf, members } from './lifecycle/etcd-client.ts';
import { awaitWrites, createDisk, fillDisk, mountStateBeside, openJupyter, startBystander } from './storage-folder/disk.ts';
import { healthy, regent, removeCluster, startCluster } from './test-cluster.ts';

const cleanup = new AsyncDisposableStack();
let folder = '';
let jupyter: JupyterClient;
let assertUnharmed: () => Promise<void>;

const containerIds = async (): Promise<readonly string[]> => (await members()).map(idOf);

/** Shrinks the disk, so that a test need not write gigabytes. */
async function leaveFree(mib: number): Promise<void> {
  const padding = join(folder, 'padding');
  const sizeMib = Math.floor((statSync(padding, { throwIfNoEntry: false })?.size ?? 0) / 1024 ** 2) + freeMibAt(folder) - mib;
  // Deleting it first would end a block on the users' writes.
  await command('sh', ['-ec', 'truncate --size "$0" "$1"; fallocate --length "$0" "$1"', `${sizeMib}M`, padding]);
}

async function deleteInJupyter(path: string): Promise<void> {
  await jupyter.request('DELETE', `/api/contents/${path}`);
  await awaitWrites(false);
  await jupyter.save('draft.txt', 'after');
}

before(async () => {
  folder = await createDisk('6G', cleanup, '-N', '100000');
  cleanup.defer(removeCluster);
  await mountStateBeside(folder, cleanup);
  await startCluster([]);
  jupyter = cleanup.use(await openJupyter());
  assertUnharmed = await startBystander(jupyter, 300);
});
after(() => cleanup.disposeAsync());

describe('a cell fills the container', () => {
  // The writers slow down on a nearly full disk, so that even a busy machine stops them before their files would have to be deleted.
  const prelude = `import itertools, os, shutil, subprocess, tempfile, time; y = 7
def chunk(size=1 << 20):
  if shutil.disk_usage("/tmp").free < 1 << 30: time.sleep(size / 5e7)
  return bytes(size)
`;
  const writers = {
    'one large file': 'with open("/tmp/fill", "wb") as file:\n  while True: file.write(chunk())',
    'many small files':
      'os.mkdir("/tmp/fill")\nfor k in itertools.count():\n  with open(f"/tmp/fill/{k}", "wb") as file: file.write(chunk(99999))',
    'an unlinked file': 'file = tempfile.TemporaryFile(dir="/var/tmp")\nwhile True: file.write(chunk())',
    'child processes': 'while True: subprocess.run("cat >>/tmp/fill", shell=True, input=chunk(1 << 24))',
  };
  let ids: readonly string[] = [];
  let reports = 0;

  before(async () => {
    ids = await containerIds();
  });

  /** Starts a kernel, on a disk that is 576 MiB short of the guard's threshold. */
  async function startWriter(t: TestContext): Promise<string> {
    await leaveFree(1600);
    const kernel = await jupyter.startKernel();
    t.after(async () => {
      await jupyter.stopKernel(kernel);
      await asRoot('rm -rf /tmp/fill', ids[0]);
    });
    return kernel;
  }

  /** Checks that the operator is told, and that nothing else has changed. */
  async function assertReported(action: RegExp): Promise<void> {
    reports += 1;
    await eventually('the history names the disk', async () => {
      return (await regent('history')).match(/disk space left: .* filled it/g)?.length === reports || null;
    });
    const latest = (await regent('status')).match(/disk space left: .*/g)?.at(-1) ?? '';
    // `status` counts equal events in one line.
    assert.match(latest.replace(/ \(\d+ times since \S+\)$/, ''), action);
    await assertUnharmed();
    assert.deepEqual(await containerIds(), ids);
  }

  for (const [what, code] of Object.entries(writers))
    test(`with ${what}: it is interrupted, and keeps its variables and files`, async (t) => {
      const kernel = await startWriter(t);
      assert.match(await jupyter.runInKernel(kernel, prelude + code), /The disk is nearly full/);
      await assertReported(/; stopped a kernel$/);
      assert.ok(freeMibAt(folder) < 1024);
      assert.equal(await jupyter.runInKernel(kernel, 'print(y)'), '7\n');
    });

  test('and ignores the interrupt: its kernel is killed', async (t) => {
    const kernel = await startWriter(t);
    const ignore = 'import signal; signal.signal(signal.SIGINT, signal.SIG_IGN)\n';
    void jupyter.runInKernel(kernel, prelude + ignore + writers['one large file']).catch(String);
    await assertReported(/; stopped a kernel$/);
    assert.match(await regent('status'), /kernel of .* was killed/);
  });

  test('to the last byte at once: that file is deleted, and its next cell says so', async (t) => {
    const kernel = await startWriter(t);
    await jupyter.runInKernel(kernel, `${prelude}subprocess.run(["fallocate", "--length", "1590M", "/tmp/fill"])`);
    await assertReported(/; deleted its 1590 MiB$/);
    await awaitWrites(false);
    assert.match(await jupyter.runInKernel(kernel, 'print(y, os.path.exists("/tmp/fill"))', true), /Regent deleted .*\/tmp\/fill\n7 False/);
  });

  test('and its supervisor has given up: the container is evicted, and the history names the disk', async () => {
    await leaveFree(1200);
    const [, follower = ''] = ids;
    await asRoot('rm /run/regent/kernels/disk-guarded; fallocate --length 400M /var/fill', follower);
    await healthy([follower]);
    assert.match(await regent('history'), /it filled its agent's disk/);
    await assertUnharmed();
  });
});

describe('a notebook fills the share', () => {
  before(() => leaveFree(1100));

  test("at full speed: its writes and its children's fail, and no container or kernel is killed", async () => {
    const ids = await containerIds();
    const kernel = await jupyter.startKernel();
    const output = await jupyter.runInKernel(kernel, 'with open("filler", "wb") as file:\n  while True: file.write(bytes(1 << 20))');
    assert.match(output, /No space left on device|The disk is full/);
    await awaitWrites(true);
    const child = 'import subprocess; print(subprocess.run(["dd", "if=/dev/zero", "of=more"], capture_output=True).returncode)';
    assert.equal(await jupyter.runInKernel(kernel, child), '1\n');
    // The guard checks every 5 s, and must not take the bystander's file for the cause.
    await delay(12_000);
    await deleteInJupyter('filler');
    assert.equal(await jupyter.runInKernel(kernel, 'print(open("more", "w").write("x"))'), '1\n');
    await assertUnharmed();
    assert.deepEqual(await containerIds(), ids);
  });

  test('with small files until no inode is left: the cluster gets its own', async () => {
    const code =
      'import itertools, os\nos.mkdir("small")\nfor k in itertools.count():\n  with open(f"small/{k}", "w") as file: file.write("x")';
    assert.match(await jupyter.runCell(code), /No space left on device|The disk is full/);
    await eventually('the status asks for fewer files', async () => /Delete at least \d+ files/.exec(await regent('status')));
    assert.ok(statfsSync(folder).ffree > 1_000);
    await deleteInJupyter('small');
  });

  test('beside a data folder on another disk: only the writer fails, and it can still overwrite a file there', async (t) => {
    const other = mkdtempSync('/srv/regent-test-');
    t.after(() => regent('apply', '--unset', 'data').finally(() => rmSync(other, { recursive: true })));
    await command('sh', ['-ec', 'cd "$0"; echo old >results; chmod 755 .; chown -R 41234:41234 .', other]);
    await regent('apply', '--data', `${other}:rw`);
    await eventually('the folder is shown', () => asUser(`cat ${other}/results`).catch(() => null));
    const kernel = await jupyter.startKernel();
    const fill = 'import time\nwith open("filler", "wb") as file:\n  while True: file.write(bytes(1 << 20)); time.sleep(0.002)';
    assert.match(await jupyter.runInKernel(kernel, fill), /The disk is full/);
    await awaitWrites(true);
    assert.ok(freeMibAt(folder) > 512, 'the cluster has its reserve');
    await jupyter.runInKernel(kernel, `with open("${other}/results", "w") as file: file.write("new")`);
    await asUser(`echo er >>${other}/results`);
    assert.equal(readFileSync(join(other, 'results'), 'utf8'), 'newer\n');
    await deleteInJupyter('filler');
  });

  test('and the cluster replaces its leader, stops and starts on the full disk', async () => {
    await asUser('etcdctl put app/key value');
    // The leader's death must not free enough space to end the block.
    await asRoot('truncate --size 0 /tmp/kept');
    await fillDisk(jupyter);
    await leaveFree(500);
    const [leader = ''] = await containerIds();
    await docker('kill', leader);
    await healthy([leader]);
    await awaitWrites(true);
    await jupyter.assertCellRuns();
    await regent('down');
    await regent('up');
    await awaitWrites(true);
    assert.equal(await asUser('etcdctl get --print-value-only app/key'), 'value');
    assert.equal(await jupyter.read('draft.txt'), 'before');
    await deleteInJupyter('filler');
    await regent('verify');
  });
});
