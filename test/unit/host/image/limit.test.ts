/** The limits of a container under the Mesos containerizer, on copies of the cgroup trees that Mesos creates. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { executorWrapper } from '../../../../src/host/apache-mesos.ts';
import { rootfsDirectory } from '../../../../src/host/image/image.ts';

const scratch = mkdtempSync(join(tmpdir(), 'regent-limit-'));
after(() => rmSync(scratch, { recursive: true }));

const scripts = join(rootfsDirectory, 'usr/lib/regent');
const limits = { REGENT_MEMORY_MIB: '4096', REGENT_MAX_PROCESSES: '1024', REGENT_SHM_MIB: '3840' };
const bytes = String(4 * 1024 ** 3);

function treeWith(files: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(scratch, 'cgroup-'));
  for (const [file, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), content);
  }
  return root;
}

const read = (root: string, file: string): string => readFileSync(join(root, file), 'utf8').trim();

/** Runs the image's script on these files, each without a limit, and returns their new contents. */
function limit(files: readonly string[], env: Readonly<Record<string, string>> = limits): Readonly<Record<string, string>> {
  const root = treeWith(Object.fromEntries(files.map((file) => [file, 'max'])));
  execFileSync('sh', [join(scripts, 'limit'), root, '7'], { env });
  return Object.fromEntries(files.map((file) => [file, read(root, file)]));
}

/** Runs the wrapper with a `mount` and an executor that print their arguments. */
function wrapExecutor(root: string, env: Readonly<Record<string, string>>) {
  const script = executorWrapper('echo executor').replaceAll('/sys/fs/cgroup', root).replace('/proc/self/cgroup', join(root, 'own'));
  const args = ['--user=root', '--rootfs=/root fs'];
  return spawnSync('sh', ['-c', `mount() { printf '%s|' "$@"; }\n${script}`, 'sh', ...args], { env, encoding: 'utf8' });
}

test('on cgroup v2, the container limits memory, swap and processes in its own cgroup', () => {
  const expected = { 'memory.max': bytes, 'memory.swap.max': '0', 'pids.max': '1024' };
  assert.deepEqual(limit(Object.keys(expected)), expected);
});

test('on cgroup v1, the container moves into a child cgroup with the memory limit, which Mesos does not watch', () => {
  const expected = {
    'memory/memory.limit_in_bytes': 'max',
    'memory/regent/memory.limit_in_bytes': bytes,
    'memory/regent/memory.memsw.limit_in_bytes': bytes,
    'memory/regent/memory.swappiness': '0',
    'memory/regent/cgroup.procs': '7',
    'pids/pids.max': '1024',
  };
  assert.deepEqual(limit(Object.keys(expected)), expected);
});

test('a missing controller is skipped, and under Docker nothing is written', () => {
  assert.deepEqual(limit(['pids.max']), { 'pids.max': '1024' });
  assert.deepEqual(limit(['pids.max', 'memory.max'], {}), { 'pids.max': 'max', 'memory.max': 'max' });
});

const ownCgroup = { 'cgroup.controllers': '', own: '0::/containers/id/leaf\n' };

test("on cgroup v2, the executor's wrapper limits the memory of any image, or fails the launch", () => {
  const task = { REGENT_MEMORY_MIB: '512' };
  const root = treeWith({ ...ownCgroup, 'containers/id/cgroup.subtree_control': '', 'containers/id/leaf/memory.max': 'max' });
  assert.equal(wrapExecutor(root, task).stdout, 'executor --user=root --rootfs=/root fs\n');
  assert.equal(read(root, 'containers/id/cgroup.subtree_control'), '+memory');
  assert.equal(read(root, 'containers/id/leaf/memory.max'), String(512 * 1024 ** 2));
  const { status, stdout } = wrapExecutor(treeWith(ownCgroup), task);
  assert.deepEqual([status === 0, stdout], [false, '']);
});

test("on cgroup v2, the executor's wrapper starts another framework's task, which may not write to its cgroup", () => {
  assert.equal(wrapExecutor(treeWith(ownCgroup), {}).stdout, 'executor --user=root --rootfs=/root fs\n');
});

test("the executor's wrapper resizes the container's /dev/shm", () => {
  const { stdout } = wrapExecutor(treeWith({}), limits);
  assert.equal(stdout, '-n|-o|remount,size=3840m|/root fs/dev/shm|executor --user=root --rootfs=/root fs\n');
});
