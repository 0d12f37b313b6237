/** When the relay considers a GlusterFS client healthy, on a copy of the client's state files. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { command } from '../../../src/util/process.ts';

const provision = join(import.meta.dirname, '../../../src/provision');

/** Checks a client with three connections, whose replicator reports these values of `child_up`. */
async function reachesAllBricks(childUp: readonly number[]): Promise<boolean> {
  using mount = mkdtempDisposableSync(join(tmpdir(), 'regent-client-watch-'));
  const writeState = (name: string, state: string): void => {
    const folder = join(mount.path, '.meta/graphs/active', name);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'private'), `[${name}]\n${state}`);
  };
  for (const brick of [0, 1, 2]) writeState(`share-client-${brick}`, 'connected = 1\n');
  writeState('share-replicate-0', childUp.map((value, brick) => `child_up[${brick}] = ${value}\nhalo_child_up[${brick}] = 1\n`).join(''));
  const program = 'import sys, client_watch; print(client_watch._reaches_all_bricks(sys.argv[1], 3))';
  return (await command('env', [`PYTHONPATH=${provision}`, 'python3', '-BSc', program, mount.path])) === 'True\n';
}

test('a client that replicates to all bricks is healthy', async () => {
  assert.equal(await reachesAllBricks([1, 1, 1]), true);
});

test('a connected brick does not count until the replicator uses it', async () => {
  for (const childUp of [[1, 0, 1], [1, 1, 255], []]) assert.equal(await reachesAllBricks(childUp), false, String(childUp));
});
