// @tags parallel
/** A brick that is killed between creating an entry and storing its id. Needs no cluster. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createVolume, type Volume } from './share-cache/volume.ts';

const creations = { file: 'touch x', folder: 'mkdir x', link: 'ln -s target x', pipe: 'mkfifo x' };
const laterChanges = { kept: 'true', deleted: 'rm -r x', renamed: 'mv x y', replaced: 'rm -r x; echo new >x' };

describe('cleaning a brick', { skip: process.getuid?.() === 0 ? false : 'needs root' }, () => {
  const cleanup = new AsyncDisposableStack();
  let volume: Volume;
  const script = join(import.meta.dirname, '../../../src/storage/gluster_guards/__main__.py');
  const clean = () => volume.sh(`python3 -IBS ${script} clean_brick ${volume.brick(0)} /run/gluster/vols/share/*-brick0.pid`);
  const contents = (folder: string) => volume.sh(`cd ${folder}; { find . -printf '%p %y %l\\n'; grep -r . || true; } | sort`);

  before(async () => {
    volume = await createVolume(cleanup);
    await volume.mount();
  });
  after(() => cleanup.disposeAsync());

  test('lets it heal, whatever happened to the incomplete entries meanwhile', async () => {
    const [share, brick] = [`${volume.share}/crash`, `${volume.brick(0)}/crash`];
    const cases = Object.entries(creations).flatMap(([kind, create]) =>
      Object.entries(laterChanges).map(([fate, change]) => ({ folder: `${kind}-${fate}`, create, change })),
    );
    await volume.sh(`mkdir -p ${cases.map(({ folder }) => join(share, folder)).join(' ')}`);
    await volume.killBrick(0);
    for (const { folder, create, change } of cases)
      await volume.sh(`cd ${brick}/${folder}; ${create}; cd ${share}/${folder}; ${create}; ${change}`);
    const expected = await contents(share);
    await volume.restartBricks();
    await Promise.all([volume.heal(), clean()]);
    assert.equal(await contents(brick), expected);
    assert.equal(await contents(share), expected);
  });

  test('keeps empty files, entries that are being created, and the targets of links', async () => {
    const [brick, outside] = [`${volume.brick(0)}/kept`, `${volume.brick(0)}-outside`];
    await volume.sh(`
      mkdir ${outside}; cd ${volume.share}; mkdir -p kept/folder; touch kept/file ${outside}/file; ln -s ${outside} kept/link
      touch -h -d 2020-01-01 ${brick}/* ${outside}/file
      touch ${brick}/new`);
    const expected = [await contents(brick), await contents(outside)];
    await volume.sh(`touch -d 2020-01-01 ${brick}/$'odd\\n\\xff'`);
    await clean();
    assert.deepEqual([await contents(brick), await contents(outside)], expected);
  });

  test('passes over a tree that is too deep, and finishes an interrupted removal', async () => {
    const brick = `${volume.brick(0)}-deep`;
    await volume.sh(`
      mkdir -p ${brick}/${'d/'.repeat(100)}; cd ${brick}
      find d -exec setfattr -n trusted.gfid -v 0123456789abcdef {} +
      touch pid; touch -d 2020-01-01 claimed; setfattr -n trusted.gfid claimed
      ulimit -n 100; python3 -IBS ${script} clean_brick . pid`);
    assert.equal(await volume.sh(`ls ${brick}`), 'd\npid\n');
  });

  test('removes nothing if files were copied onto it', async () => {
    await volume.sh(`cd ${volume.brick(0)}; echo pass >copied.py; touch -d 2020-01-01 __init__.py`);
    assert.match(await clean(), /copied\.py' was not written by GlusterFS/);
    assert.equal(await volume.sh(`cd ${volume.brick(0)}; cat __init__.py copied.py`), 'pass\n');
  });
});
