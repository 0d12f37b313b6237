// @tags parallel
/** Hunts for stale reads after a brick has missed changes, with the file model of `chaos mix` as the judge. Needs no cluster. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { nameCachingMountOptions } from '../../../src/storage/gluster.ts';
import { ci, slow } from '../../support/tags.ts';
import { createHunt, everyChange } from './share-cache/hunt.ts';
import { createVolume, type Volume } from './share-cache/volume.ts';

const skip = process.getuid?.() === 0 ? false : 'needs root';

describe('an outdated brick', { skip }, () => {
  const cleanup = new AsyncDisposableStack();
  let volume: Volume;
  const python = (...argv: readonly string[]): Promise<string> => volume.run('python3', '-IBS', ...argv);

  before(async () => {
    volume = await createVolume(cleanup);
    await volume.mount();
  });
  after(() => cleanup.disposeAsync());

  /** The brick keeps an older, shorter `a` and a `b` that no longer exists. */
  async function outdatedBrick(brick: number): Promise<void> {
    const hunt = await createHunt(volume, `outdated-${brick}`, [volume.share, volume.share]);
    await hunt(['a', 'b'].map((file) => ({ kind: 'overwrite', file, data: 'old' })));
    await volume.killBrick(brick);
    await hunt([
      { kind: 'overwrite', file: 'a', data: 'new and longer' },
      { kind: 'delete', file: 'b' },
    ]);
    await volume.restartBricks();
    await hunt([]);
    await volume.sh(volume.killClient);
    await volume.mount();
    await hunt([{ kind: 'append', file: 'a', data: '!' }]);
    const [violations] = await Promise.all([hunt(everyChange), volume.heal()]);
    assert.deepEqual([...violations, ...(await hunt([]))], []);
  }

  test('a brick that missed changes causes no stale read: before it heals, after a remount, or while it heals', ci, () => outdatedBrick(0));

  test('nor does any other brick', slow, async () => {
    for (const brick of [1, 2]) await outdatedBrick(brick);
  });

  test('a file that was replaced while a brick was down stays readable if it is moved before the heal', ci, async () => {
    const caching = await volume.mountAgain([...nameCachingMountOptions, '--entry-timeout=600']);
    for (const brick of [0, 1, 2]) {
      const folder = `${caching}/moved-${brick}`;
      await volume.sh(`mkdir -p ${folder}/target; cd ${folder}; echo old >a`);
      await volume.killBrick(brick);
      await volume.sh(`cd ${folder}; echo new >b; mv b a`);
      await volume.restartBricks();
      await volume.awaitConnections(caching);
      // The name is cached, so no lookup heals it first, and the brick moves the old file.
      await python('-c', 'import os, sys; os.rename(*sys.argv[1:])', `${folder}/a`, `${folder}/target/a`);
      const uncached = await volume.mountAgain();
      assert.equal((await volume.sh(`cat ${uncached}/moved-${brick}/target/a; umount ${uncached}`)).trim(), 'new', `brick ${brick}`);
      await volume.heal();
      assert.equal((await volume.sh(`cat ${volume.brick(brick)}/moved-${brick}/target/a`)).trim(), 'new', `brick ${brick}`);
    }
  });

  test('a file that looked missing without a quorum is back with the bricks', slow, async () => {
    const file = `${volume.share}/missed`;
    await volume.killBrick(0);
    await volume.sh(`echo kept >${file}`);
    await volume.restartBricks();
    await volume.sh(volume.killClient);
    await volume.mount();
    for (const brick of [1, 2]) await volume.killBrick(brick);
    await assert.rejects(volume.sh(`cat ${file}`));
    await volume.restartBricks();
    assert.equal((await volume.sh(`cat ${file}`)).trim(), 'kept');
  });
});
