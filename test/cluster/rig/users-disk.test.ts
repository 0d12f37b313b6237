/** A disk that the user has mounted for a cluster's state: a purge empties it, but never unmounts it. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { clusterPaths } from '../../../src/modes/local/description.ts';
import { removeClusterLocked } from '../../../src/modes/local/lifecycle/down.ts';
import { journalOf } from '../../../src/modes/local/host/journal.ts';
import { isMountPoint } from '../../../src/modes/local/host/mounts.ts';
import { command, tryCommand } from '../../../src/util/process.ts';
import { leftovers } from './leftovers.ts';
import { upkeepLockWaitMs, withLock } from '../../../src/util/lock.ts';
import { runQuietly } from '../../../src/util/phase.ts';
import { clusterName } from '../../support/cluster-name.ts';

const removeCluster = (cluster: string, { purge }: { readonly purge: boolean }): ReturnType<typeof removeClusterLocked> =>
  withLock(cluster, upkeepLockWaitMs, () => removeClusterLocked(cluster, { purge, phase: runQuietly }));

const name = clusterName('d');
const { state } = clusterPaths(name);

describe("a user's disk", () => {
  test('is not assumed for a folder that Docker has bound onto itself, which is unmounted', async () => {
    const folder = join(state, 'docker');
    mkdirSync(folder, { recursive: true });
    await command('mount', ['--bind', folder, folder]);
    journalOf(name).note({ kind: 'folder', path: state, keep: true });
    await removeCluster(name, { purge: true });
    assert.deepEqual([isMountPoint(folder), existsSync(state)], [false, false]);
  });

  for (const [where, disk] of [
    ['mounted at the state folder', state],
    ['mounted at a subfolder', join(state, 'docker')],
  ] as const) {
    describe(where, () => {
      const written = join(disk, 'deep/kept.txt');
      beforeEach(async () => {
        mkdirSync(disk, { recursive: true });
        await command('mount', ['-t', 'tmpfs', 'regent-test', disk]);
        journalOf(name).note({ kind: 'folder', path: state, keep: true });
        mkdirSync(join(disk, 'deep'));
        writeFileSync(written, 'kept');
        // This stands for a layer that Docker has mounted, which `down` must unmount.
        mkdirSync(join(state, 'docker/overlay2/layer'), { recursive: true });
        await command('mount', ['-t', 'tmpfs', 'regent-test', join(state, 'docker/overlay2/layer')]);
      });
      afterEach(async () => {
        await tryCommand('umount', ['-l', join(state, 'docker/overlay2/layer'), disk]);
        for (const folder of [disk, state]) if (existsSync(folder)) rmdirSync(folder);
      });

      test('stays mounted with its files, and a purge empties it', async () => {
        await removeCluster(name, { purge: false });
        assert.ok(existsSync(written) && isMountPoint(disk));
        assert.ok(!isMountPoint(join(state, 'docker/overlay2/layer')));
        await removeCluster(name, { purge: true });
        assert.deepEqual([isMountPoint(disk), readdirSync(disk)], [true, []]);
        assert.deepEqual(await leftovers(name), []);
      });
    });
  }
});
