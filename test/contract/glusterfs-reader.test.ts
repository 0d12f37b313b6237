import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { brickMib, isIntactBrick, serveBrick, volumeSource } from '../../src/storage/glusterfs.ts';
import { copyShare, requireSameFiles } from '../../src/storage/share-copy.ts';
import { command } from '../../src/util/process.ts';
import { waitUntil } from '../../src/util/wait.ts';
import { changeVolume } from '../support/glusterfs-volume.ts';
import { isInNamespace, rerunInNamespace } from './namespace.ts';

function newVolume(t: TestContext, replicas: number): { readonly folder: string; readonly bricks: readonly string[] } {
  const folder = mkdtempSync(join(tmpdir(), 'regent-bricks-'));
  t.after(() => rmSync(folder, { recursive: true }));
  return { folder, bricks: Array.from({ length: replicas }, (_, replica) => join(folder, `brick${replica}`)) };
}

interface Reading {
  readonly given?: readonly number[];
  readonly served?: readonly number[];
  readonly address?: string;
}

/** Resolves to the folder with the copy. */
async function copy({ folder, bricks }: ReturnType<typeof newVolume>, reading: Reading = {}): Promise<string> {
  const { given = [...bricks.keys()], served = given, ...place } = reading;
  const scratch = join(folder, 'scratch');
  await using servers = new AsyncDisposableStack();
  for (const replica of served) servers.use(await serveBrick({ brick: bricks[replica] ?? '', replica, scratch, ...place }));
  const places = given.map((replica) => ({ replica, ...place }));
  const source = volumeSource(places, scratch, bricks.length);
  const target = mkdtempSync(join(folder, 'copy-'));
  await copyShare(source, target);
  await requireSameFiles(source, target);
  return target;
}

const filesIn = (folder: string): Record<string, string> =>
  Object.fromEntries(
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((path) => statSync(join(folder, path)).isFile())
      .map((path) => [path, readFileSync(join(folder, path), 'utf8').trim()]),
  );

const describeBricks = (bricks: readonly string[]): Promise<string> =>
  command('find', [...bricks, '-mindepth', '1', '-name', '.glusterfs', '-prune', '-o', '-printf', '%p %s %T@\\n']);

const before =
  'mkdir -p d old gone z/sub; for f in z/sub/inner d/kept d/changed d/deleted d/replaced old/inner gone/inner top; do echo 1 >$f; done';
const missed = `echo 2 >d/changed; echo 2 >d/created; rm -r d/deleted gone top; echo 2 >d/new; mv d/new d/replaced; mv old renamed
  mv z a; mkdir z; echo 2 >z/inner; mkdir fresh; echo 2 >fresh/inner; chmod 600 d/kept; touch -d @1000000000 d/kept; ln d/kept link; setfacl -m u:56:- d/kept; setfacl -dm u:56:r fresh`;
const after = {
  'a/sub/inner': '1',
  'z/inner': '2',
  link: '1',
  'd/kept': '1',
  'd/changed': '2',
  'd/created': '2',
  'd/replaced': '2',
  'renamed/inner': '1',
  'fresh/inner': '2',
};

function cases(): void {
  for (const [replicas, stale, reading] of [
    [3, 0, {}],
    [3, 1, { address: '127.0.0.1' }],
    [3, 2, { given: [0, 2] }],
    [3, 1, { given: [1, 2] }],
    [2, 0, {}],
  ] as const)
    test(`a copy has the changes that brick ${stale} of ${replicas} missed: ${JSON.stringify(reading)}`, async (t) => {
      const volume = newVolume(t, replicas);
      await changeVolume(volume.bricks, before);
      await changeVolume(volume.bricks, missed, [stale]);
      assert.equal(readFileSync(join(volume.bricks[stale] ?? '', 'd/changed'), 'utf8'), '1\n');
      const stored = await describeBricks(volume.bricks.toSpliced(stale, 1));
      const target = await copy(volume, reading);
      assert.equal(await describeBricks(volume.bricks.toSpliced(stale, 1)), stored);
      assert.deepEqual(filesIn(target), after);
      const { mode, mtimeMs, nlink } = statSync(join(target, 'd/kept'));
      assert.deepEqual([mode & 0o777, mtimeMs, nlink], [0o600, 1e12, 2]);
      assert.match(await command('getfacl', ['-n', join(target, 'd/kept'), join(target, 'fresh')]), /^user:56:---[^]*default:user:56:r--/m);
    });

  for (const [one, other] of [
    ['d/f', 'd/f'],
    ['d/a', 'd/b'],
  ])
    test(`a copy fails if one brick missed a write to ${one}, and the other one to ${other}`, async (t) => {
      const volume = newVolume(t, 2);
      await changeVolume(volume.bricks, 'mkdir d; echo 1 >d/f');
      await changeVolume(volume.bricks, `echo 2 >${one}`, [0]);
      await changeVolume(volume.bricks, `echo 3 >${other}`, [1]);
      await assert.rejects(copy(volume), /volume\/d(\/f)?"\) failed/);
    });

  test('a brick that has lost files unnoticed hides none', async (t) => {
    const volume = newVolume(t, 3);
    await changeVolume(volume.bricks, 'mkdir d; echo 1 >d/a; echo 2 >d/b; echo 3 >d/c');
    for (const [k, name] of ['a', 'b', 'c'].entries()) rmSync(join(volume.bricks[k] ?? '', 'd', name));
    assert.deepEqual(filesIn(await copy(volume)), { 'd/a': '1', 'd/b': '2', 'd/c': '3' });
  });

  test('a copy fails if it loses a brick', async (t) => {
    const { folder, bricks } = newVolume(t, 2);
    await changeVolume(bricks, 'echo 1 >f');
    const scratch = join(folder, 'scratch');
    await using servers = new AsyncDisposableStack();
    const [lost] = await Promise.all(bricks.map(async (brick, replica) => servers.use(await serveBrick({ brick, replica, scratch }))));
    const { wrapper } = volumeSource([{ replica: 0 }, { replica: 1 }], scratch, 2);
    const wait = `touch ${folder}/reading; while [ -e ${folder}/reading ]; do sleep 0.1; done; sleep 0.5`;
    const reading = command('unshare', ['--pid', '--mount-proc', '--kill-child', ...wrapper, 'sh', '-c', wait]);
    await waitUntil(() => existsSync(join(folder, 'reading')), 30_000);
    await lost?.[Symbol.asyncDispose]();
    rmSync(join(folder, 'reading'));
    await assert.rejects(reading, /\): a GlusterFS brick was disconnected/);
  });

  test('a single brick is read whole, also after an interrupted change of addresses', async (t) => {
    const volume = newVolume(t, 1);
    const [brick = ''] = volume.bricks;
    await changeVolume([brick], 'mkdir a b; echo 1 >a/f; ln a/f b/f; chown 12:34 a/f; head -c 3M /dev/urandom >big; setfacl -m u:56:r a/f');
    mkdirSync(join(brick, '.glusterfs-anonymous-inode-1'));
    renameSync(brick, `${brick}.former`);
    mkdirSync(brick);
    for (const name of ['.glusterfs', 'a']) renameSync(join(`${brick}.former`, name), join(brick, name));
    assert.equal(await brickMib(brick), 4);
    const target = await copy(volume);
    assert.deepEqual(readdirSync(target), ['a', 'b', 'big']);
    const { uid, gid, nlink } = statSync(join(target, 'b/f'));
    assert.deepEqual([uid, gid, nlink], [12, 34, 2]);
    assert.match(await command('getfacl', ['-n', join(target, 'a/f')]), /user:56:r--/);
  });

  test('a copy fails if a brick does not answer, is emptied, or is alone of three', async (t) => {
    const volume = newVolume(t, 3);
    const [first = ''] = volume.bricks;
    await changeVolume(volume.bricks, 'echo 1 >f');
    await assert.rejects(copy(volume, { served: [0, 2] }), /share-client-1 does not answer/);
    await assert.rejects(copy(volume, { given: [0, 1], served: [0] }), /share-client-1 does not answer/);
    await assert.rejects(copy(volume, { given: [1] }), /only 1 of 3 GlusterFS bricks are intact/);
    rmSync(join(first, 'f'));
    assert.equal(isIntactBrick(first), false);
    await assert.rejects(copy(volume), /is missing or empty/);
  });
}

const title = 'the reader of GlusterFS bricks';
if (isInNamespace) describe(title, cases);
else test(title, { skip: process.getuid?.() === 0 ? false : 'needs root' }, (t) => rerunInNamespace(t, import.meta.filename));
