// @tags parallel
/** Heals that GlusterFS cannot finish by itself. Needs no cluster. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '../../support/deadline.ts';
import { isFullRun } from '../../support/extent.ts';
import { ci } from '../../support/tags.ts';
import { createVolume, type Volume } from './share-cache/volume.ts';

/** A folder's handle links to its parent's, and Linux follows only 40 links. */
const depth = isFullRun ? 45 : 2;

describe('unblocking the heal', { skip: process.getuid?.() === 0 ? false : 'needs root' }, () => {
  const cleanup = new AsyncDisposableStack();
  let volume: Volume;
  const script = join(import.meta.dirname, '../../../src/storage/gluster_guards/__main__.py');
  const unblock = async (): Promise<string> => {
    let output = '';
    for (const brick of [0, 1, 2]) {
      const log = `/var/log/glusterfs/bricks/*-brick${brick}.log`;
      output += await volume.sh(
        `python3 -IBS ${script} unblock_heal /var/lib/glusterd share ${volume.brick(brick)} ${log} /run/checked${brick} env`,
      );
    }
    return output;
  };
  const contents = (folder: string) => volume.sh(`cd ${folder}; { find . -printf '%p %y %U %l\\n'; grep -r . || true; } | sort`);
  const inodeLimit = () => volume.sh(`gluster volume get share network.inode-lru-limit | awk 'END { print $2 }'`);

  before(async () => {
    volume = await createVolume(cleanup);
    await volume.mount();
  });
  after(() => cleanup.disposeAsync());

  for (const missing of [0, 2])
    test(`brick ${missing} gets the links that were unpacked or re-owned without it`, async () => {
      const share = `${volume.share}/links${missing}`;
      await volume.sh(`mkdir ${share}; cd ${share}; ln -s a earlier`);
      await volume.killBrick(missing);
      await volume.sh(`
        cd ${share}; mkdir new; echo a >a; echo z >new/z
        for link in one two new/one new/two; do ln -s a $link; touch -h $link; done
        deep=${'d/'.repeat(depth)}; mkdir -p $deep; ln -s a $deep/link; touch -h $deep/link
        ln -P one second-name; chown -h 1000 earlier one new/two`);
      const expected = await contents(share);
      await volume.restartBricks();
      await unblock();
      await volume.heal();
      for (const brick of [0, 1, 2]) assert.equal(await contents(`${volume.brick(brick)}/links${missing}`), expected);
    });

  for (const source of [0, 1])
    test(`links heal although only brick ${source} has all changes of their folder`, ci, async () => {
      const share = `${volume.share}/only${source}`;
      await volume.sh(`mkdir ${share}`);
      for (const missing of [0, 1, 2].filter((brick) => brick !== source)) {
        await volume.killBrick(missing);
        await volume.sh(`cd ${share}; ln -s a link${missing}; chown -h 1000 link${missing}`);
        await volume.restartBricks();
      }
      const expected = await contents(`${volume.brick(source)}/only${source}`);
      await unblock();
      await volume.heal();
      for (const brick of [0, 1, 2]) assert.equal(await contents(`${volume.brick(brick)}/only${source}`), expected);
    });

  test('a brick that took a folder for a link accepts entries in it again', async () => {
    const limit = await inodeLimit();
    const [share, brick] = [`${volume.share}/mistaken`, `${volume.brick(1)}/mistaken`];
    await unblock();
    await volume.sh(`install -d -o 1000 -m 700 ${share}`);
    await volume.killBrick(1);
    // With a second name, the folder's handle passes for a user's link, as it does in the race with its creation.
    await volume.sh(`
      id=$(getfattr -e hex -n trusted.gfid ${brick} | sed -nE 's/.*0x(.{8})(.{4})(.{4})(.{4})/\\1-\\2-\\3-\\4-/p')
      cd ${volume.brick(1)}/.glusterfs; ln -P \${id:0:2}/\${id:2:2}/$id second-name; touch indices/xattrop/$id`);
    await volume.restartBricks();
    await volume.sh(`
      gluster volume set share self-heal-daemon on; gluster volume heal share info; gluster volume set share self-heal-daemon off
      rm ${volume.brick(1)}/.glusterfs/second-name; echo saved >${share}/file; test ! -e ${brick}/file`);
    await until('the brick has logged the error', async () => /inode cache/.test(await unblock()), 30_000, 500);
    // A busy brick can miss the second in which the cache is empty, so keep-bricks.sh repeats the script until the heal is done.
    const healed = volume.heal().then(() => true);
    while (!(await Promise.race([healed, delay(5_000, false)]))) await unblock();
    await volume.sh(`cd ${share}; setpriv --reuid=1000 --regid=1000 --clear-groups sh -c 'echo later >second'`);
    assert.equal(await volume.sh(`cat ${brick}/file ${brick}/second`), 'saved\nlater\n');
    assert.equal(await inodeLimit(), limit);
    await unblock();
    assert.equal(await unblock(), '', 'an old error is not handled again');
  });

  test('errors from before a boot, and lines that a file name imitates, change nothing', async () => {
    const error = `+0000] E [MSGID: 115005] [a] b: ${'0'.repeat(36)}: parent type not directory`;
    await volume.sh(`
      log=$(echo /var/log/glusterfs/bricks/*-brick0.log); rm -f /run/checked0
      for time in "$(date -u '+%F %T.%6N')" '2999-01-01 00:00:00.0' '99-99 :'; do echo "[$time ${error}" >>$log; done`);
    assert.deepEqual([await unblock(), await unblock()], ['', '']);
  });

  test('both bricks keep their record of a link that only changed its owner', async () => {
    const share = `${volume.share}/owned`;
    await volume.sh(`mkdir ${share}; ln -s a ${share}/link`);
    await volume.killBrick(0);
    await volume.sh(`chown -h 1000 ${share}/link`);
    await unblock();
    for (const brick of [1, 2])
      assert.match(await volume.sh(`getfattr -h -e hex -n trusted.afr.share-client-0 ${volume.brick(brick)}/owned/link`), /=0x0*[1-9]/);
    await volume.restartBricks();
    await volume.heal();
  });

  test('an untested version of GlusterFS is refused, and its records stay', async () => {
    await volume.killBrick(0);
    await volume.sh(`cd ${volume.share}; ln -s a untested; touch -h untested`);
    const records = (): Promise<string> => volume.sh(`getfattr -hd -m trusted.afr ${volume.brick(1)}/untested`);
    const expected = await records();
    const bin = '/var/lib/glusterd';
    for (const version of ['glusterfs 12.0', 'glusterfs 9.6', 'glusterfs 100.1', '']) {
      await volume.sh(`printf '#!/bin/sh\\necho ${version}' >${bin}/glusterfs; chmod +x ${bin}/glusterfs`);
      const run = volume.sh(
        `PATH=${bin}:$PATH python3 -IBS ${script} unblock_heal /var/lib/glusterd share ${volume.brick(1)} /dev/null /run/checked1 env`,
      );
      await assert.rejects(run, /untested/);
    }
    assert.equal(await records(), expected);
    await volume.restartBricks();
    await unblock();
    await volume.heal();
  });

  test('the inode cache gets its size back if a host was lost while it emptied the cache', async () => {
    const limit = await inodeLimit();
    await volume.sh('gluster volume set share network.inode-lru-limit 1');
    await unblock();
    assert.equal(await inodeLimit(), limit);
  });
});
