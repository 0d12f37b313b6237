/** A cluster whose notebooks are a folder of the host. The last test purges it. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { readClusterFiles } from '../../../../src/modes/local/access/cluster-files.ts';
import { isMountPoint } from '../../../../src/modes/local/host/mounts.ts';
import { notebookMountOf } from '../../../../src/modes/local/notebook-dir/mount.ts';
import { agentFolders } from '../../../../src/modes/local/agents/agent-mounts.ts';
import { command } from '../../../../src/util/process.ts';
import { until } from '../../../support/deadline.ts';
import { JupyterClient } from '../../../servers/hosts/site/jupyter-client.ts';
import { writeNotebook } from '../../../support/job-notebooks.ts';
import { slow } from '../../../support/tags.ts';
import { healthy, listen, name, regent, tryRegent } from '../test-cluster.ts';
import { createOwner, owner } from './file-operations/owner.ts';

const { uid, gid } = owner;
// /tmp may be a tmpfs, which has idmapped mounts only from Linux 6.3 on.
const parent = mkdtempSync('/var/tmp/regent-test-');
process.on('exit', () => rmSync(parent, { recursive: true, force: true }));
const folder = join(parent, `my 笔记, "a": it's $x`);

function createFolder(path: string): string {
  mkdirSync(path, { mode: 0o700 });
  chownSync(path, uid, gid);
  return path;
}

/** Creates the folder and its owner. The options name the folder through a symbolic link. */
export function notebookDirOptions(): readonly string[] {
  createOwner();
  chmodSync(parent, 0o711);
  symlinkSync(createFolder(folder), join(parent, 'link'));
  writeFileSync(join(parent, 'outside.txt'), 'secret');
  return ['--notebook-dir', join(parent, 'link')];
}

const ownerOf = (path: string): readonly number[] => [statSync(path).uid, statSync(path).gid];
const listing = (path: string): Promise<string> =>
  command('sh', ['-c', 'cd "$0" && find . -mindepth 1 -printf "%p %y %U:%G %m %l\\n" -type f -exec cksum {} + | sort', path]);

async function inContainer(script: string, position = 0): Promise<string> {
  const id = (await healthy()).containers[position]?.containerId ?? assert.fail('no container');
  const { dockerHost } = readClusterFiles(name).cluster;
  return (await command('docker', ['-H', dockerHost, 'exec', '-u', 'regent', id, 'sh', '-ec', `cd /shared/notebooks; ${script}`])).trim();
}

const openJupyter = async (): Promise<JupyterClient> => JupyterClient.open(process.pid, `http://${listen}/?token=${await regent('token')}`);

export function notebookDirTests(): void {
  before(async () => {
    const script = 'mkdir data; echo 1 > data/a.csv; printf host > notes.txt; touch -d 2020-01-01 .probe-mine; ln -s "$1" out';
    await command('sh', ['-ec', `cd "$0"; ${script}; chown -hR ${uid}:${gid} .`, folder, join(parent, 'outside.txt')]);
  });

  test('Jupyter works in the folder as its owner, through a failover', async () => {
    await using jupyter = await openJupyter();
    assert.equal(await jupyter.read('notes.txt'), 'host');
    await jupyter.save('notes.txt', 'first');
    await jupyter.save('notes.txt', 'second');
    await jupyter.request('DELETE', '/api/contents/data');
    assert.equal(existsSync(join(folder, 'data')), false);
    const git = 'git init -q; git add notes.txt; git -c user.name=a -c user.email=a@example.org commit -qm notes';
    assert.equal(await inContainer(`${git}; test ! -e out; test ! -e ../outside.txt; cat notes.txt`, 1), 'second');
    assert.match(await inContainer('grep " /mnt/regent/notebook-dir " /proc/self/mountinfo'), /nosuid,nodev/);

    const status = await healthy();
    const leader = status.containers.find(({ taskId }) => taskId === status.leader)?.containerId ?? assert.fail('no leader');
    await command('docker', ['-H', readClusterFiles(name).cluster.dockerHost, 'kill', leader]);
    await healthy([leader]);
    const { id } = JSON.parse(String(await jupyter.request('POST', '/api/kernels', { path: '' })));
    assert.equal(await jupyter.runInKernel(id, 'import shutil; print(shutil.copy("notes.txt", "copy.txt"))'), 'copy.txt\n');
    await regent('versions', 'restore', 'data');
    const { versions } = JSON.parse(await regent('versions', 'list', 'notes.txt', '--json'));
    assert.deepEqual(versions.map(({ bytes }: { bytes: number }) => bytes).toSorted(), ['host'.length, 'first'.length]);
    await regent('verify');

    const expected = { 'notes.txt': 'second', 'copy.txt': 'second', 'data/a.csv': '1\n', '.probe-mine': '' };
    for (const [file, content] of Object.entries(expected))
      assert.deepEqual([readFileSync(join(folder, file), 'utf8'), ...ownerOf(join(folder, file))], [content, uid, gid], file);
    assert.deepEqual(ownerOf(join(folder, '.git/HEAD')), [uid, gid]);
    assert.deepEqual(readdirSync(folder).toSorted(), ['.git', '.probe-mine', 'copy.txt', 'data', 'notes.txt', 'out']);
  });

  test('a job runs in the folder, given the path that a kernel shows, and its result belongs to the owner', slow, async () => {
    await inContainer(writeNotebook('report.ipynb', 'print(open("notes.txt").read())'));
    await regent('jobs add', `${await inContainer('pwd -P')}/report.ipynb`, '--schedule', '0 0 1 1 *');
    await regent('jobs run', 'report');
    // A run has its result's path from the start, before the file exists.
    const ended = async () => JSON.parse(await regent('jobs show', 'report', '--json')).job.runs.find(({ endedMs }) => endedMs !== null);
    const run = await until('the run ends', ended, 60_000, 500);
    assert.equal(run.status, 'succeeded', run.reason);
    const result = join(folder, run.result);
    assert.deepEqual([JSON.parse(readFileSync(result, 'utf8')).cells[0].outputs[0].text].flat(), ['second\n']);
    assert.deepEqual(ownerOf(result), [uid, gid]);
  });

  test('the folder outlasts a remount of the share, and its own mount is repaired', slow, async () => {
    const { cluster } = readClusterFiles(name);
    await using jupyter = await openJupyter();
    const { id } = JSON.parse(String(await jupyter.request('POST', '/api/kernels', { path: '' })));
    await jupyter.runInKernel(id, 'file = open("open.txt", "w", buffering=1)');
    for (const agent of cluster.agents) await command('umount', ['--lazy', agentFolders(cluster, agent).share]);
    await until(
      'the share is back',
      () =>
        inContainer('touch /shared/home/x').then(
          () => true,
          () => false,
        ),
      60_000,
      250,
    );
    assert.equal(await jupyter.runInKernel(id, 'print("still open", file=file); print(42)'), '42\n');
    assert.equal(readFileSync(join(folder, 'open.txt'), 'utf8'), 'still open\n');
    await jupyter.stopKernel(id);

    const mounts = cluster.agents.map(notebookMountOf);
    await command('umount', ['-l', ...mounts]);
    await until('the folder is mounted again', () => mounts.every(isMountPoint), 60_000, 250);
    assert.equal(await inContainer('cat notes.txt', 1), 'second');
  });

  test('a running cluster refuses another folder, and reports that its own was replaced', slow, async () => {
    assert.match((await tryRegent('up', '--notebook-dir', createFolder(join(parent, 'other')))).stderr, /--notebook-dir: .* runs with/);
    renameSync(folder, `${folder}.moved`);
    const { stdout, stderr } = await tryRegent('status');
    renameSync(`${folder}.moved`, folder);
    assert.match(stdout + stderr, /was moved, replaced or unmounted/);
  });

  test('dropping and setting the folder loses no file, and says where they are', slow, async () => {
    const files = await listing(folder);
    await regent('down');
    const { stderr } = await tryRegent('up', '--unset', 'notebook-dir');
    assert.match(stderr, /now shows the share. Your files in ".*" stay there.*any jobs keep their paths/s);
    assert.equal(await inContainer('test ! -e notes.txt; echo shared > on-share.txt; pwd -P'), '/mnt/regent/share/notebooks');
    await regent('down');
    assert.match((await tryRegent('up', '--notebook-dir', folder)).stderr, /kept in \/shared\/notebooks-on-share/);
    assert.equal(await inContainer('cat /shared/notebooks-on-share/on-share.txt notes.txt'), 'shared\nsecond');
    assert.equal(await listing(folder), files);
  });

  test('a backup has the folder, and is restored only into an empty one', slow, async () => {
    writeFileSync(join(parent, 'password'), 'password', { mode: 0o600 });
    const repository = ['--repository', join(parent, 'backups'), '--password-file', join(parent, 'password')];
    await inContainer('echo home > /shared/home/kept.txt');
    const inside = await tryRegent('backup', ...repository.with(1, join(folder, 'backups')));
    assert.deepEqual([/contains the repository/.test(inside.stderr), existsSync(join(folder, 'backups'))], [true, false]);
    await regent('backup', ...repository);
    await regent('down', '--purge');
    const files = await listing(folder);
    assert.match((await tryRegent('restore', ...repository, '--notebook-dir', folder)).stderr, /is not empty/);
    assert.equal(await listing(folder), files);
    renameSync(folder, `${folder}.old`);
    await regent('restore', ...repository, '--notebook-dir', createFolder(folder));
    assert.equal(await listing(folder), files);
    assert.equal(await inContainer('cat /shared/home/kept.txt notes.txt'), 'home\nsecond');
  });

  test('a purge leaves the folder unchanged', async () => {
    const files = await listing(folder);
    assert.match(await regent('down', '--purge'), /stay as they are/);
    assert.equal(await listing(folder), files);
    assert.equal(statSync(folder).mode & 0o777, 0o700);
  });
}
