// @tags parallel
/** Data folders on real mounts, without a cluster: refusals, permissions, sockets, submounts, and mounts that hang or vanish. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, test } from 'node:test';
import { readSettings } from '../../../src/domain/settings.ts';
import { dataProblems, dataProgram, isSettled, recordedFolders, recordFile } from '../../../src/storage/data-folders/folder.ts';
import { chooseDataFolders } from '../../../src/storage/data-folders/choose.ts';
import { mountPointsUnder, mounts, removeFolder, unmountUnder } from '../../../src/modes/local/host/mounts.ts';
import { replaceFile } from '../../../src/util/files.ts';
import { installationRoot } from '../../../src/util/installation.ts';
import { command } from '../../../src/util/process.ts';
import { until } from '../../support/deadline.ts';
import { mountHanging } from '../../support/hanging-mount.ts';
import { ci, slow } from '../../support/tags.ts';

let work = '';
let service: ChildProcess | undefined;
let mocks: readonly string[] = [];
const home = () => ({ state: work, run: join(work, 'run') });
const view = (path = ''): string => join(work, 'run/server/data', work, path);
const sh = (script: string): Promise<string> => command('sh', ['-ec', `umask 022; cd ${work}; ${script}`]);
const asUser = (script: string, folder = view()): Promise<string> =>
  command('setpriv', ['--reuid=1000', '--regid=1000', '--clear-groups', 'sh', '-ec', `cd ${folder}; ${script}`]);
const python = (code: string): string => `/usr/bin/python3 -c '${code}'`;
const reported = (pattern: RegExp) => until(`the service reports ${pattern}`, () => pattern.test(dataProblems(home()).join('\n')), 45_000);

beforeEach(async () => {
  mocks = [];
  work = mkdtempSync('/var/tmp/regent-test-');
  // One storage folder is mounted as on a local cluster, and one as on a server.
  await sh(`chmod 755 .; mkdir -p run/local run/server; mount -o bind,ro run/local run/local; mount -t tmpfs -o ro,mode=755 test run/server
    for each in run/*; do mount --make-private $each; mount --make-shared $each; done`);
});
afterEach(async () => {
  await stop();
  await unmountUnder(work);
  rmSync(work, { recursive: true });
});

async function stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
  if (service?.kill(signal) === true) await once(service, 'exit');
  service = undefined;
}

function choose(entries: readonly string[], values = {}) {
  const data = entries.map((entry) => (entry.startsWith('/') ? entry : join(work, entry))).join(',');
  return chooseDataFolders(readSettings([{ place: String, values: { ...values, data } }]), recordedFolders(home()));
}

async function show(...entries: readonly string[]): Promise<void> {
  replaceFile(recordFile(home()), JSON.stringify(await choose(entries)));
  const [program = '', ...args] = dataProgram(installationRoot, home(), [join(work, 'run/local'), join(work, 'run/server')]).command;
  service ??= spawn(
    program,
    args.toSpliced(
      args.findIndex((arg) => arg.endsWith('.py')),
      0,
      ...mocks,
    ),
    { stdio: ['ignore', 'ignore', 'inherit'] },
  );
  await until('the folders are settled', () => isSettled(home()), 20_000, 100);
}

test('unsuitable folders are refused', async () => {
  await sh('mkdir -p a/b kernel/proc; mkdir -m 700 private; ln -s /etc link; touch a/key; mount -t proc proc kernel/proc');
  const cases: readonly [readonly string[], RegExp, object?][] = [
    [['link'], /data: "\/etc" is a system folder/],
    [['/root'], /whole home/],
    [[installationRoot], /Regent's own files|settings or keys/],
    [['kernel'], /proc" is a system folder/],
    [['missing'], /does not exist/],
    [['private'], /not readable for an anonymous user/],
    [['a:rw'], /not writable for an anonymous user/],
    [['a', 'a/b'], /overlaps/],
    [['a'], /contains the mesos-ca/, { 'mesos-ca': join(work, 'a/key') }],
    [['a/b'], /overlaps notebook-dir/, { 'notebook-dir': join(work, 'a') }],
  ];
  for (const [entries, reason, values] of cases) await assert.rejects(choose(entries, values), reason);
});

test("the folder's account applies, and never the host's uid 1000 or root", async () => {
  await sh(`mkdir roots own team out; chown 41234:41234 own; chown 41234:41235 team out; chmod 750 own team out
    for folder in roots own team out; do for ids in 0:0 1000:1000 41234:0 0:41235; do
      echo x > $folder/$ids; chown $ids $folder/$ids; chmod 660 $folder/$ids; done; echo x > $folder/all; chmod 666 $folder/all; done`);
  await show('roots', 'own', 'team', 'out:rw');
  assert.deepEqual(dataProblems(home()), []);
  const readable = 'out/0:41235 out/41234:0 out/all own/41234:0 own/all roots/all team/0:41235 team/all';
  assert.equal(await asUser('echo $(grep -ls x */*)'), `${readable}\n`);
  assert.notEqual(mounts().find(({ path }) => path === view('roots'))?.type, 'fuse.regent-data');
  await assert.rejects(asUser('echo y > roots/all'), /Read-only/);
  await assert.rejects(sh(`cat ${view('out/0:0')}`), /Permission denied/);
  for (const ids of ['0:0', '1000:1000']) await assert.rejects(asUser(`echo y > out/${ids}`), /Permission denied/);
  await asUser('echo new > out/new; mkdir out/sub; mv out/new out/sub; ln -s sub/new out/link; cat out/link');
  assert.equal(await sh('stat -c %u:%g out/sub/new; cat out/link'), '41234:41235\nnew\n');
  await sh('echo old > out/sub/new');
  await until("the host's change is visible", async () => (await asUser('cat out/link')) === 'old\n', 10_000);

  await show('out');
  await assert.rejects(asUser('mkdir out/other'), /Read-only/);
  await assert.rejects(asUser('ls roots'), /Permission denied/);
});

test("on a local disk, a container's root neither opens another account's file nor creates one", ci, async () => {
  await sh(`mkdir out; chown 41234:41234 out; cd out; touch own; chown 41234:41234 own
    for ids in 0:0 0:41234 41236:41234; do echo x > $ids; chown $ids $ids; chmod 600 $ids; done`);
  await show('out:rw');
  assert.notEqual(mounts().find(({ path }) => path === view('out'))?.type, 'fuse.regent-data');
  for (const ids of ['0:0', '0:41234', '41236:41234'])
    for (const action of ['cat', 'chmod 4777', 'chown 0:0']) await assert.rejects(sh(`${action} ${view(`out/${ids}`)}`), action);
  for (const ids of ['0', ':0', '41236', ':41236']) await assert.rejects(sh(`chown ${ids} ${view('out/own')}`), ids);
  await sh(`touch ${view('out/new')} || true`);
  assert.equal(await sh('find out -name new -o -name own | xargs stat -c %u:%g | uniq'), '41234:41234\n');
});

test("in a team's writable folder, notebooks change the members' files, and root has no more than the team", async () => {
  await sh(`mkdir team roots; chown 41234:41235 team; chown 0:41235 roots; chmod 2770 team roots
    for each in team roots; do (cd $each; mkdir -m 2770 sub; touch sub/file private; chmod 660 sub/file; chmod 600 private
      chown -R 41236 sub private); done`);
  await show('team:rw', 'roots:rw');
  for (const folder of ['team', 'roots']) {
    await asUser(`cd ${folder}/sub; echo y > file; touch new; rm file`);
    await assert.rejects(sh(`cat ${view(`${folder}/private`)}`), /Permission denied/);
    await assert.rejects(sh(`chown 0 ${view(`${folder}/sub/new`)}`), /not permitted/);
  }
});

test('a process that is in a folder cannot write there once the folder is read-only or removed', ci, async () => {
  await sh('mkdir a b; chown 41234:41234 a b');
  await show('a:rw', 'b:rw');
  const writers = ['a', 'b'].map((folder) => {
    const script = `cd ${view(folder)}; touch before; echo ready; read line; touch after`;
    const user = ['setpriv', '--reuid=1000', '--regid=1000', '--clear-groups'];
    return spawn('unshare', ['--mount', '--propagation=slave', ...user, 'sh', '-ec', script]);
  });
  try {
    await Promise.all(writers.map(({ stdout }) => once(stdout, 'data')));
    await show('a');
  } finally {
    for (const { stdin } of writers) stdin.end('\n');
    await Promise.all(writers.map((writer) => once(writer, 'exit')));
  }
  assert.equal(await sh('touch b/host; echo a/* b/*'), 'a/before b/before b/host\n');
});

test("on a network mount, not even a container's root has more than the folder's account", async () => {
  mocks = [join(import.meta.dirname, 'mock_network_mounts.py')];
  await sh('mkdir out; mount -t tmpfs -o uid=41234 nas:/out out; echo x > out/private; chmod 660 out/private');
  await show('out:rw');
  await assert.rejects(sh(`cat ${view('out/private')}`), /Permission denied/);
});

test('no socket can be reached, although the same user reaches it on the host', async () => {
  await sh('mkdir ro rw');
  await using _first = createServer((socket) => socket.destroy()).listen(join(work, 'ro/socket'));
  await using _second = createServer((socket) => socket.destroy()).listen(join(work, 'rw/socket'));
  await sh('chown -R 1000:1000 ro rw; chmod 777 ro/socket rw/socket');
  await show('ro', 'rw:rw');
  for (const folder of ['ro', 'rw']) {
    const connect = `ls ${folder}/socket; /usr/bin/python3 -c 'import socket; socket.socket(socket.AF_UNIX).connect("${folder}/socket")'`;
    await asUser(connect, work);
    await assert.rejects(asUser(connect), /PermissionError|ConnectionRefusedError/);
  }
});

test("another account's socket cannot be reached in a writable folder, even if Regent does not detect it", ci, async () => {
  await sh('mkdir rw; chown 41234:41234 rw; ln -s rw link');
  await using _server = createServer((socket) => socket.destroy()).listen({ path: join(work, 'link/socket'), writableAll: true });
  await show('rw:rw');
  const connect = python('import socket; socket.socket(socket.AF_UNIX).connect("rw/socket")');
  await asUser(connect, work);
  await assert.rejects(asUser(connect), /PermissionError/);
});

test('a socket that appears later in a writable folder becomes unreachable', async () => {
  await sh('mkdir rw; chown 1000:1000 rw');
  await show('rw:rw');
  await using _server = createServer((socket) => socket.destroy()).listen({ path: join(work, 'rw/socket'), writableAll: true });
  const connect = python('import socket; socket.socket(socket.AF_UNIX).connect("rw/socket")');
  await until('it is refused', async () => (await asUser(connect).catch(String)).includes('ConnectionRefusedError'), 20_000, 200);
});

const insertRow = (folder: string, timeoutSeconds: number): string =>
  python(`import sqlite3; db = sqlite3.connect("${folder}/a.db", ${timeoutSeconds}); db.execute("insert into t values (2)"); db.commit()`);

test("a notebook waits for the host's SQLite lock in a writable folder, and no row is lost", ci, async () => {
  await sh('mkdir delete wal; touch delete/a.db wal/a.db; chown -R 41234:41234 delete wal');
  await show('delete:rw', 'wal:rw');
  for (const mode of ['delete', 'wal']) {
    using host = new DatabaseSync(join(work, mode, 'a.db'));
    host.exec(`pragma journal_mode = ${mode}; create table t (n); begin exclusive; insert into t values (1)`);
    await assert.rejects(asUser(insertRow(mode, 0.2)), /database is locked/);
    const waiting = asUser(insertRow(mode, 20));
    host.exec('commit');
    await waiting;
    assert.equal(host.prepare('select group_concat(n) as rows from t').get()?.['rows'], '1,2');
  }
});

test('on a writable network mount, a lock either excludes the host or fails', ci, async () => {
  mocks = [join(import.meta.dirname, 'mock_network_mounts.py')];
  await sh('mkdir rw ro; mount -t tmpfs nas:/rw rw; mount -t tmpfs nas:/ro ro');
  await sh(`for each in rw ro; do (cd $each; ${python('import sqlite3; sqlite3.connect("a.db").execute("create table t (n)")')}); done`);
  await sh('echo 1 > rw/count; chown -R 41234:41234 rw');
  await show('rw:rw', 'ro');
  await assert.rejects(asUser(insertRow('rw', 5)), /disk I\/O error/);
  await assert.rejects(asUser('flock rw/count true'), /not supported/);
  assert.equal(await sh(`flock rw/count flock -n ${view('rw/count')} echo granted || echo refused`), 'refused\n');
  assert.equal(await sh(`flock -n ${view('rw/count')} flock -n rw/count echo granted || echo refused`), 'refused\n');
  assert.equal(await sh(`cat ${view('rw/count')}; echo 2 > rw/count; cat ${view('rw/count')}`), '1\n2\n');
  assert.equal(await asUser(python('import sqlite3; print(*sqlite3.connect("ro/a.db").execute("select count(*) from t"))')), '(0,)\n');
});

test('a subfolder that becomes a link while it is open does not lead out of the folder', async () => {
  await sh('mkdir -p rw/sub outside; echo secret > outside/file; chown -R 41234:41234 rw outside');
  await show('rw:rw');
  await assert.rejects(sh(`cd ${view('rw/sub')}; ls; rmdir ${work}/rw/sub; ln -s ${work}/outside ${work}/rw/sub; cat file`), /cat: file/);
  assert.equal(await sh('cat rw/sub/file'), 'secret\n');
});

test('submounts are shown read-only, a later one is reported, and a purge leaves them and all files', async () => {
  await sh(`mkdir top; mount -t tmpfs test top; mount --make-shared top; cd top; mkdir -p ro/sub ro/late rw/sub; chown 41234 rw
    for each in ro rw; do mount -t tmpfs test $each/sub; echo $each > $each/sub/file; done`);
  await show('top/ro', 'top/rw:rw');
  assert.equal(await asUser('cat top/*/sub/file'), 'ro\nrw\n');
  await assert.rejects(asUser('touch top/ro/sub/new'), /Read-only/);
  await sh('mount -t tmpfs test top/ro/late; touch top/ro/late/file');
  await reported(/gained or lost the mount ".*late"/);
  assert.equal(await asUser('ls top/ro/late'), '');
  await show('top/ro', 'top/rw:rw');
  assert.equal(await asUser('ls top/ro/late'), 'file\n');
  await stop('SIGKILL');
  await removeFolder(join(work, 'run'));
  assert.equal(await sh('cat top/*/sub/file'), 'ro\nrw\n');
});

test('a later network mount is reported, unless the kernel crosses into it by itself', ci, async () => {
  mocks = [join(import.meta.dirname, 'mock_network_mounts.py')];
  await sh(`mkdir -p disk/nfs other/cifs remote; mount -t tmpfs nas:/export remote; mkdir remote/crossed remote/manual; chown 41234 disk`);
  await show('disk:rw', 'other', 'remote');
  await sh(`mount -t tmpfs nas:/export/crossed remote/crossed; mount -t tmpfs nas:/elsewhere remote/manual
    mount -t tmpfs nas:/export disk/nfs; mount -t tmpfs //nas/team other/cifs; touch disk/nfs/file`);
  await reported(/gained or lost the mount ".*nfs".*\n.*mount ".*cifs".*\n.*mount ".*manual"/);
  await show('disk:rw', 'other', 'remote');
  assert.deepEqual([dataProblems(home()), await asUser('ls disk/nfs')], [[], 'file\n']);
  await sh('mount -t tmpfs nas:/new disk/nfs; touch disk/nfs/new');
  await until('an exchanged mount is shown', async () => (await asUser('ls disk/nfs').catch(String)) === 'new\n', 20_000, 200);
});

test('a folder without access is refused with advice that fits its file system', async () => {
  await sh(`mkdir mnt; mount -t tmpfs -o mode=755 mocked mnt; cd mnt; mkdir -p team/data open; mkdir -m 700 closed
    chown -R 41234:41235 team; chmod 2770 team team/data`);
  /** Checks a folder with another type in the mount table. Root lacks its right to pass permissions, as under `root_squash`. */
  const check = async (path: string, type: string, options = 'rw'): Promise<string> => {
    const script = `sed 's/tmpfs mocked .*/${type} server ${options}/' /proc/$$/mountinfo >${work}/table
      mount --bind ${work}/table /proc/$$/mountinfo; exec setpriv --bounding-set=-dac_override,-dac_read_search --inh-caps=-all "$@"`;
    const program = [process.execPath, join(installationRoot, 'src/storage/data-folders/check-main.ts')];
    const input = JSON.stringify({ entry: join(work, 'mnt', path), settings: readSettings([]) });
    const { message = 'accepted', next = '' } = JSON.parse(
      await command('unshare', ['-m', 'sh', '-ec', script, 'sh', ...program], { input }),
    );
    return `${message}. ${next}`;
  };
  await sh('ln -s team/data mnt/link');
  for (const [expected, path, type, options] of [
    [/root may not enter ".*mnt\/team".*root_squash.*chmod o\+x/, 'team/data', 'nfs4'],
    [/root may not enter ".*mnt\/team".*root_squash/, 'link', 'nfs'],
    [/^accepted/, 'team:rw', 'nfs4'],
    [/mounted read-only/, 'team:rw', 'nfs4', 'ro'],
    [/not writable.*on the NFS server/, 'open:rw', 'nfs4'],
    [/not readable.*Kerberos/, 'closed', 'nfs4', 'rw,sec=krb5p'],
    [/not writable.*uid=/, 'open:rw', 'cifs'],
    [/not readable.*without multiuser/, 'closed', 'smb3', 'rw,multiuser'],
    [/not writable.*uid=/, 'open:rw', 'exfat'],
    [/allow_other/, 'team/data', 'fuse.sshfs'],
    [/does not exist\. Check the path, or mount it\.$/, 'missing', 'nfs4'],
  ] as const)
    assert.match(await check(path, type, options), expected);
  await sh('chmod o+x mnt/team');
  assert.match(await check('team/data:rw', 'nfs4'), /^accepted/, 'the advice works');
});

test('a mount that vanishes is reported, takes no writes, and returns by itself, but an exchanged folder does not', async () => {
  const mount = 'mount -t tmpfs -o uid=41234 test disk';
  await sh(`mkdir disk plain other; chown 41234 disk; ${mount}`);
  await show('disk:rw', 'plain');
  await sh('umount -l disk; rmdir plain; ln -s other plain');
  await reported(/disk" .* not mounted\n.*plain" .* another folder/);
  await show('disk:rw', 'plain');
  await assert.rejects(asUser('touch disk/file'), /Permission denied/);
  await sh(`${mount}; echo back > disk/file`);
  await reported(/^.*plain" .* another folder.*$/);
  assert.equal(await asUser('cat disk/file'), 'back\n');
  await assert.rejects(asUser('ls plain'), /Permission denied/);
});

test('a container that waits for a hung file can be killed, and the mount of the host survives that', async () => {
  await using _mount = await mountHanging(join(work, 'remote'));
  await show('remote');
  const container = spawn('unshare', ['--pid', '--kill-child', 'cat', view('remote/hang')]);
  await reported(/remote" is slow/);
  container.kill('SIGKILL');
  container.stdout.resume();
  await until('the reader has exited', () => container.stdout.closed, 15_000);
  assert.equal(await sh('ls remote'), '');
  await stop();
  assert.equal(mountPointsUnder(join(work, 'run')).length, 2);
});

test('a mount that answers nothing is reported, keeps its record, and is disconnected', slow, async () => {
  await using _mount = await mountHanging(join(work, 'remote'));
  await show('remote');
  const failed = assert.rejects(asUser('cat remote/hang-all'), /connection abort|not connected/);
  await reported(/remote" does not respond/);
  assert.deepEqual(await choose(['remote']), recordedFolders(home()));
  await failed;
});
