// @tags parallel
/** `notebook-dir` on real mounts, without a cluster: which folders are refused, the mount, a purge, and backups. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chownSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, test } from 'node:test';
import { translateHistory } from '../../../src/adapters/backup/file-access.ts';
import { readFolderAccounts, translateAccounts } from '../../../src/adapters/backup/folder-accounts.ts';
import type { FolderAccounts } from '../../../src/adapters/backup/manifest.ts';
import { archiveNotebooks, finishFolderRestore, requireEmptyFolder, restoreFolder } from '../../../src/adapters/backup/restore-folder.ts';
import { restoreShare } from '../../../src/adapters/backup/restore-share.ts';
import { readSettings } from '../../../src/domain/settings.ts';
import { clusterPaths, writeDescription, type LocalCluster } from '../../../src/modes/local/description.ts';
import { removeFolder, unmountUnder } from '../../../src/modes/local/host/mounts.ts';
import { chooseNotebookDir } from '../../../src/modes/local/notebook-dir/choose.ts';
import { containerGroups } from '../../../src/domain/containers/id-map.ts';
import { linkNotebooks, unlinkNotebooks } from '../../../src/modes/local/notebook-dir/link.ts';
import { mountNotebookDir, notebookDirWarnings } from '../../../src/modes/local/notebook-dir/mount.ts';
import { refuseNamedFiles, refuseRepository } from '../../../src/storage/host-folders/named-files.ts';
import { attributesFunction } from '../../contract/backup/fixtures.ts';
import { clusterName } from '../../support/cluster-name.ts';
import { ci } from '../../support/tags.ts';

const [name, otherName] = [clusterName('n'), clusterName('m')];
const [uid, gid] = [41234, 41235];
let work = '';

beforeEach(() => {
  work = mkdtempSync('/var/tmp/regent-test-');
  sh('chmod 755 .; mkdir -p storage/notebook-dir');
});
afterEach(async () => {
  await unmountUnder(work);
  for (const cluster of [name, otherName]) await removeFolder(clusterPaths(cluster).state);
  rmSync(work, { recursive: true });
});

const sh = (script: string, as = {}): string => execFileSync('sh', ['-ec', script], { cwd: work, encoding: 'utf8', stdio: 'pipe', ...as });
const asContainerUser = (script: string): string => sh(`cd storage/notebook-dir; ${script}`, { uid: 1000, gid: 1000 });

function userFolder(path: string, owner = uid, group = gid): string {
  mkdirSync(join(work, path), { recursive: true });
  chownSync(join(work, path), owner, group);
  return join(work, path);
}

const choose = (folder: string, { isNamed = true, cluster = name, more = {} } = {}) =>
  chooseNotebookDir(readSettings([{ place: String, values: { name: cluster, 'notebook-dir': folder, ...more } }]), isNamed);

/** Records the folder as a start does. */
async function describeCluster(folder: string, cluster = name): Promise<LocalCluster> {
  const { state } = clusterPaths(cluster);
  const agents = [{ storageDir: join(work, 'storage') }];
  const notebookDir = await choose(folder, { cluster });
  const description = {
    name: cluster,
    runDir: state,
    stateDir: state,
    subnet: '192.0.2.0/25',
    pool: '192.0.2.128/25',
    agents,
    notebookDir,
  };
  writeDescription(description as never);
  return description as never;
}

async function mounted(folder: string): Promise<LocalCluster> {
  const cluster = await describeCluster(folder);
  await mountNotebookDir(cluster);
  return cluster;
}

test('unsuitable folders are refused with the reason', async () => {
  sh('mkdir roots ramfs read-only; touch file; mount -t ramfs none ramfs; mount -t tmpfs -o ro,uid=1000,gid=1000 none read-only');
  userFolder('fixed');
  sh(`chmod 500 fixed; ln -s '${userFolder('two\nlines')}' link`);
  const reasons = {
    missing: /does not exist/,
    file: /not a readable folder/,
    roots: /belongs to root/,
    fixed: /not writable/,
    'read-only': /mounted read-only/,
    link: /control character/,
  };
  for (const [folder, reason] of Object.entries(reasons)) await assert.rejects(choose(join(work, folder)), reason);
  await assert.rejects(choose(userFolder('ramfs/a')), /is on ramfs/);
});

test('a folder is refused if it holds a file that root uses, or is inside the backup repository', ci, async () => {
  const folder = userFolder('a');
  const tls = { 'tls-cert': join(work, 'cert'), 'tls-key': join(work, 'key') };
  for (const flag of ['backup-repository', 'backup-password-file', 'tls-key', 'tls-cert', 'requirements', 'image', 'oidc-secret-file'])
    await assert.rejects(choose(folder, { more: { ...tls, [flag]: join(folder, 'x') } }), new RegExp(`contains the ${flag}`));
  assert.throws(() => refuseNamedFiles(folder, readSettings([]), join(folder, 'regent.yaml')), /contains the config file/);
  sh(`ln -s a link; echo SSH_IDENTITY_FILE=${folder}/id > credentials`);
  await assert.rejects(choose(folder, { more: { 'backup-repository': join(work, 'link/new/backups') } }), /contains the backup-repository/);
  await assert.rejects(choose(folder, { more: { 'backup-credentials-file': join(work, 'credentials') } }), /contains the SSH_IDENTITY/);
  await assert.rejects(choose(folder, { more: { 'backup-repository': work } }), /is inside the backup repository/);
});

test('the same holds for the repository and the files that `backup` names', () => {
  const folder = userFolder('a');
  const check = (location, files = {}, variables = {}) => refuseRepository(folder, { location, password: 'x', variables }, files);
  assert.throws(() => check(join(folder, 'backups')), /contains the repository/);
  assert.throws(() => check(work), /is inside the backup repository/);
  assert.throws(() => check('sftp:host:/x', { 'password-file': join(folder, 'x') }), /contains the password-file/);
  assert.throws(() => check('sftp:host:/x', {}, { SSH_IDENTITY_FILE: join(folder, 'x') }), /contains the SSH_IDENTITY_FILE/);
  assert.doesNotThrow(() => check(join(work, 'ab'), { 'password-file': join(work, 'password') }));
});

test("a folder that overlaps a stopped cluster's folder or state is refused, also through a link or a bind mount", async () => {
  await describeCluster(userFolder('a/b'), otherName);
  sh('ln -s a/b link; mkdir bound; mount --bind a/b bound');
  for (const folder of ['a', 'a/b', 'a/b/c'].map((path) => userFolder(path)).concat(join(work, 'link'), join(work, 'bound/c')))
    await assert.rejects(choose(folder), new RegExp(`folder of the cluster ${otherName}`));
  assert.equal((await choose(userFolder('a/bb')))?.uid, uid);

  const disk = join(clusterPaths(otherName).state, 'docker');
  sh(`mkdir disk ${disk}; mount --bind disk ${disk}`);
  await assert.rejects(choose(userFolder('disk/notes')), /down --purge/).finally(() => sh(`umount ${disk}`));
});

test('a saved folder is refused if its disk is missing, or it leads elsewhere or has another owner', async () => {
  const disk = userFolder('disk', 1000, 1000);
  sh('mount -t tmpfs -o uid=1000,gid=1000 none disk');
  await describeCluster(disk);
  sh('umount disk');
  for (const isNamed of [false, true]) await assert.rejects(choose(disk, { isNamed }), /is not mounted/);
  sh('touch disk/moved-here');
  await assert.rejects(choose(disk, { isNamed: false }), /is not mounted/);
  await describeCluster(disk);

  userFolder('disk', uid);
  await assert.rejects(choose(disk, { isNamed: false }), /now belongs to uid 41234, not 1000/);
  sh(`mv disk old; ln -s ${userFolder('other')} disk`);
  await assert.rejects(choose(disk, { isNamed: false }), /now leads to/);
  assert.equal((await choose(disk))?.path, join(work, 'other'));
});

for (const [owner, group, expected] of [
  [uid, gid, `${uid}:${gid}`],
  [1000, 1000, '1000:1000'],
  [1001, 999, '1001:999'],
  [1000, gid, `1000:${gid}`],
  [uid, 0, `${uid}:${uid}`],
] as const)
  test(`what containers create in a folder of ${owner}:${group} belongs to ${expected}`, async () => {
    const folder = userFolder('a, "b": 笔记', owner, group);
    sh('cd a,*; chmod 700 .; echo x > roots; mknod -m 666 device c 1 3; cp /usr/bin/id id; chmod 4755 id');
    await mounted(folder);
    assert.equal(asContainerUser('touch new; stat -c %u . new roots; ./id -u'), '1000\n1000\n0\n1000\n');
    assert.throws(() => asContainerUser('cat device'), /Permission denied/);
    assert.equal(sh('stat -c %u:%g a,*/new').trim(), expected);
    assert.deepEqual([statSync(folder).uid, statSync(folder).gid], [owner, group]);
  });

for (const [owner, group] of [
  [uid, gid],
  [1000, 1000],
  [1001, 100],
] as const)
  test(`hundreds of groups of the owner ${owner}:${group} apply in the folder, and are no groups of the image`, async () => {
    const used = [42, 1000, 41300, 65534, 1_500_000_000].filter((each) => each !== group);
    const unused = Array.from({ length: 400 }, (_, k) => 50_000 + 2 * k);
    // The last one appears as gid 42.
    const refused = [0, 2_100_000_042];
    const cluster = await describeCluster(userFolder('a', owner, group));
    const groups = [...used, ...unused, ...refused].map((each) => ({ name: `g${each}`, gid: each }));
    const notebookDir = { ...(cluster.notebookDir ?? assert.fail()), groups };
    for (const each of [...used, ...refused, 43]) sh(`install -m 660 -g ${each} /dev/null a/${each}`);
    sh('install -d -m 2770 -g 41300 a/team');
    await mountNotebookDir({ ...cluster, notebookDir });

    const gids = containerGroups(notebookDir).map((each) => each.gid);
    assert.ok(Math.min(...gids) > 65_535);
    const asMember = `cd storage/notebook-dir; setpriv --reuid=1000 --regid=1000 --groups=${gids.join()}`;
    assert.equal(sh(`${asMember} find . -type f -writable -printf '%f\\n' | sort -n`), `${used.join('\n')}\n`);
    sh(`${asMember} touch new team/new`);
    assert.equal(sh('stat -c %u:%g a/new a/team/new'), `${owner}:${group}\n${owner}:41300\n`);
  });

test('a description without groups keeps its ids when its mount is repaired', async () => {
  const cluster = await describeCluster(userFolder('a'));
  const { groups: _, ...notebookDir } = cluster.notebookDir ?? assert.fail();
  sh('install -g 41300 /dev/null a/file');
  await mountNotebookDir({ ...cluster, notebookDir });
  assert.equal(asContainerUser('stat -c %u:%g . file'), '1000:1000\n0:41300\n');
});

test("mounts inside the folder stay invisible and mounted, and removing the cluster's folders deletes nothing", async () => {
  const folder = userFolder('a');
  sh('mount --bind . .; mount --make-shared .');
  sh('mkdir a/early a/late; echo kept > a/file; mount -t tmpfs none a/early; touch a/early/x');
  const cluster = await mounted(folder);
  sh('mount -t tmpfs none a/late; touch a/late/x');
  assert.equal(asContainerUser('find . -type f'), './file\n');
  assert.equal(notebookDirWarnings(cluster).filter((warning) => warning.includes('not backed up')).length, 2);
  await removeFolder(join(work, 'storage'));
  assert.equal(sh('find a -type f | sort'), 'a/early/x\na/file\na/late/x\n');
});

test('a folder that was replaced is reported, and never mounted in place of the checked one', async () => {
  const cluster = await mounted(userFolder('a'));
  assert.deepEqual(await mountNotebookDir(cluster), []);
  renameSync(join(work, 'a'), join(work, 'b'));
  userFolder('a');
  assert.match(notebookDirWarnings(cluster).join(), /was moved, replaced or unmounted/);
  sh('umount storage/notebook-dir');
  await assert.rejects(mountNotebookDir(cluster), /has been replaced/);
});

test("the share's notebooks are set aside, and return", () => {
  const share = join(work, 'share');
  sh('mkdir -p share/notebooks; echo 1 > share/notebooks/a');
  linkNotebooks(share);
  linkNotebooks(share);
  assert.equal(readlinkSync(join(share, 'notebooks')), '/mnt/regent/notebook-dir');
  sh('rm share/notebooks; mkdir share/notebooks; echo 2 > share/notebooks/a');
  linkNotebooks(share);
  unlinkNotebooks(share);
  unlinkNotebooks(share);
  assert.equal(sh('cd share; grep -r . | sort'), 'notebooks-on-share-2/a:2\nnotebooks/a:1\n');
});

for (const [step, script] of Object.entries({
  'there is neither a link nor a folder': 'rm share/notebooks',
  'the next start has created an empty folder': 'rm share/notebooks; mkdir share/notebooks',
}))
  test(`the share's notebooks return after a crash, when ${step}`, ci, () => {
    sh('mkdir -p share/notebooks; echo 1 > share/notebooks/a');
    linkNotebooks(join(work, 'share'));
    sh(script);
    unlinkNotebooks(join(work, 'share'));
    assert.equal(sh('cd share; grep -r .'), 'notebooks/a:1\n');
  });

test("the share's notebooks stay aside if others have taken their place", () => {
  sh('mkdir -p share/notebooks share/notebooks-on-share; echo 1 > share/notebooks-on-share/a; echo 2 > share/notebooks/a');
  unlinkNotebooks(join(work, 'share'));
  assert.equal(sh('cd share; grep -r . | sort'), 'notebooks-on-share/a:1\nnotebooks/a:2\n');
});

function archive(): Buffer {
  const python = 'from regent_jupyter.backup.archive import *; os.chdir("share"); write_archive(*sys.argv[1:])';
  const env = { PATH: process.env['PATH'], PYTHONPATH: join(import.meta.dirname, '../../../image/python/src') };
  const folders = ['scratch', 'storage/notebook-dir'].map((path) => join(work, path));
  return execFileSync('python3', ['-B', '-c', python, ...folders], { cwd: work, env, stdio: 'pipe' });
}

test('a backup of the folder restores into an empty folder of another owner, or into a share', async () => {
  const listing = (folder: string): string => sh(`cd ${folder}; find . -mindepth 1 -printf '%p %y %m %n %l\\n' | sort`);
  sh('mkdir -p share/home scratch/.regent/snapshots; echo key > share/home/key; touch scratch/.regent/snapshots/new.db');
  linkNotebooks(join(work, 'share'));
  assert.throws(archive, /the notebook folder is not mounted/);
  await mounted(userFolder('a'));
  asContainerUser('mkdir .regent fixed; echo x > fixed/x; ln fixed/x y; chmod 555 fixed; touch .probe-1; ln -s notebook-dir/z link');
  sh('echo x > a/roots; chmod 600 a/roots');
  const bytes = archive();
  const read = () => Readable.from([bytes]);

  sh('mkdir whole rest; umount storage/notebook-dir');
  await restoreShare(join(work, 'whole'), 'id', read);
  assert.equal(listing('whole/notebooks'), listing('a'));
  assert.equal(statSync(join(work, 'whole/notebooks/y')).uid, 1000);
  await restoreShare(join(work, 'rest'), 'id', read, { hasNotebooks: false });
  assert.deepEqual(readdirSync(join(work, 'rest')).toSorted(), ['.regent', 'home']);

  const folder = { path: userFolder('b', 42000, 42000), uid: 42000, gid: 42000 };
  await mounted(folder.path);
  const ids = await translateAccounts({ settings: {} }, folder);
  const restore = (source: () => AsyncIterable<Buffer> = read) =>
    restoreFolder(folder, join(work, 'storage/notebook-dir'), 'id', source, ids);
  sh('echo mine > b/y');
  await assert.rejects(restore(), /is not empty: it has "y"/);
  assert.equal(readFileSync(join(folder.path, 'y'), 'utf8'), 'mine\n');
  sh('rm b/y');
  await assert.rejects(
    restore(() => Readable.from([bytes.subarray(0, 2_000)])),
    /cannot write the files/,
  );
  assert.deepEqual(readdirSync(folder.path), []);
  sh('mkdir -m 700 b/.regent-restore-id.incoming; mkdir b/.regent-restore-id.incoming/archive');
  sh('ln whole/notebooks/y whole/home/linked');
  await restore(() => archiveNotebooks(join(work, 'whole')));
  await restore();
  assert.throws(() => requireEmptyFolder(folder.path), /is not empty/);
  await finishFolderRestore(folder, 'id');
  assert.equal(listing('b'), listing('a'));
  assert.equal(sh('find b ! -uid 42000'), '');
});

const withAttributes = (script: string): readonly string[] => sh(`${attributesFunction}; umask 022; ${script}`).trim().split('\n');

/** Restores a backup into the new folders `b` and `rest`, and resolves to the warnings. */
async function restoreElsewhere(bytes: Buffer, folderAccounts?: FolderAccounts): Promise<readonly string[]> {
  sh('mkdir rest; umount storage/notebook-dir');
  const { notebookDir: folder = assert.fail('no folder') } = await mounted(userFolder('b', 42000, 42000));
  const ids = await translateAccounts({ settings: { 'notebook-dir': '/a' }, ...(folderAccounts && { folderAccounts }) }, folder);
  const attempt = async (): Promise<readonly string[]> => {
    const read = () => Readable.from([bytes]);
    await restoreShare(join(work, 'rest'), 'id', read, { hasNotebooks: false, adapt: (copy) => translateHistory(copy, ids) });
    return restoreFolder(folder, join(work, 'storage/notebook-dir'), 'id', read, ids);
  };
  const warnings = await attempt();
  await attempt();
  await finishFolderRestore(folder, 'id');
  return warnings;
}

test("a restore maps a folder's accounts by name, and grants nothing to an unknown one", ci, async () => {
  await mounted(userFolder('a'));
  // Debian has the users daemon (1) and bin (2), and the groups staff (50), games (60) and users (100).
  withAttributes(`mkdir -p scratch/.regent share/.jupyter/versions; cd a; mkdir team gone
    touch .~upload-${'0a'.repeat(12)} team/older acl denied nameless others program secret; ln others link; chown -R ${uid}:${gid} .
    chgrp 50 team; chgrp 60 gone secret; chown 1:50 others program; chown 43000:43000 nameless
    chmod 2770 team gone; chmod 640 others secret; chmod 664 nameless; chmod 6755 program
    for each in . team; do attributes set $each default=u::7,g::5,g:50:7,g:60:7,m::7,o::0; done
    attributes set . user.top=1 acl=u::7,g::5,g:50:7,m::7,o::5
    attributes set acl user.origin=survey acl=u::4,u:1:6,u:2:4,u:43000:6,g::0,g:50:6,g:60:6,m::6,o::0
    attributes set denied acl=u::6,g::4,g:60:0,m::4,o::4
    cd ../share/.jupyter/versions; touch deleted; attributes set deleted user.regent.access=640:1:2100000050::
    echo '{"put":[{"access":"640:1:2100000060::"},{"access":""}]}' > index.jsonl`);
  assert.deepEqual(await readFolderAccounts(join(clusterPaths(name).state, 'key'), assert.fail), {
    folderAccounts: { users: { 1: 'daemon', 2: 'bin' }, groups: { 2_100_000_050: 'staff', 2_100_000_060: 'games' } },
  });

  // On the other host, the same numbers have other names.
  const accounts = { users: { 1: 'bin', 2: 'daemon' }, groups: { 2_100_000_050: 'users', 2_100_000_060: 'regent-test-gone' } };
  const warnings = await restoreElsewhere(archive(), accounts);
  assert.deepEqual(withAttributes('cd b; attributes show . $(ls -A) team/older'), [
    '. 42000:42000 775 acl=u::7,g::5,g:100:7,m::7,o::5 default=u::7,g::5,g:100:7,m::7,o::0 user.top=1',
    'acl 42000:42000 460 acl=u::4,u:1:4,u:2:6,g::0,g:100:6,m::6,o::0 user.origin=survey',
    'denied 42000:42000 640 acl=u::6,g::4,m::4,o::0',
    'gone 42000:42000 700',
    'link 2:100 640',
    'nameless 42000:42000 644',
    'others 2:100 640',
    'program 2:100 755',
    'secret 42000:42000 600',
    'team 42000:100 2770 default=u::7,g::5,g:100:7,m::7,o::0',
    'team/older 42000:42000 644',
  ]);
  assert.match(warnings.join(), /lost their access to 7 of the files. This host lacks the group "regent-test-gone"\.$/);
  assert.deepEqual(withAttributes('cd rest/.jupyter/versions; attributes show deleted; cat index.jsonl'), [
    'deleted 0:0 644 user.regent.access=640:2:2100000100::',
    '{"put":[{"access":"600:2:1000::"},{"access":""}]}',
  ]);
});

test("a restore without names, as from 0.6.0, keeps the modes, and applies the folder's owner, group and default ACL", ci, async () => {
  await mounted(userFolder('a'));
  sh('mkdir -p scratch/.regent share a/team; touch a/team/a; chown -R 1:50 a/team; chmod 2770 a/team; chmod 660 a/team/a');
  withAttributes('mkdir b; attributes set b default=u::7,g::5,g:100:7,m::7,o::0');
  assert.deepEqual(await restoreElsewhere(archive()), []);
  assert.deepEqual(withAttributes('cd b; attributes show team team/a'), [
    'team 42000:42000 2770 acl=u::7,g::5,g:100:7,m::7,o::0 default=u::7,g::5,g:100:7,m::7,o::0',
    'team/a 42000:42000 660 acl=u::6,g::5,g:100:7,m::6,o::0',
  ]);
});
