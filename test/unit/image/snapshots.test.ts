/** Tests the etcd snapshot retention policy of regent_snapshot.py. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { rootfsDirectory } from '../../../src/provision/image/image.ts';

const folder = join(rootfsDirectory, 'usr/lib/regent/python');

/** Returns the retained snapshots. `clusters` has one etcd cluster id per snapshot, newest first; "a" is the current cluster. */
function keptOf(clusters: readonly string[], keep: number): readonly string[] {
  const snapshots = clusters.map((cluster, k) => ({
    file: `20261219T10${String(59 - k).padStart(2, '0')}00Z-r${100 - k}-${cluster}-${'0'.repeat(32)}.db`,
    isFormer: cluster !== 'a',
  }));
  const program = `import json, sys; sys.path.insert(0, ${JSON.stringify(folder)}); from regent_snapshot import to_keep
print(json.dumps(sorted(to_keep([{**each, "isFormer": bool(each["isFormer"])} for each in json.load(sys.stdin)], ${keep}), reverse=True)))`;
  const kept = JSON.parse(execFileSync('python3', ['-ISBc', program], { input: JSON.stringify(snapshots), encoding: 'utf8' })) as string[];
  return kept.map((name) => name.split('-').slice(1, 3).join(' '));
}

test('retention keeps the latest snapshot of up to four previous etcd clusters', () => {
  assert.deepEqual(keptOf(['a', 'a', 'a', 'a', 'b', 'b', 'c'], 3), ['r100 a', 'r99 a', 'r98 a', 'r96 b', 'r94 c']);
  assert.deepEqual(keptOf(['b', 'b', 'a'], 3), ['r100 b', 'r99 b', 'r98 a']);
  assert.deepEqual(keptOf(['a', 'b', 'c', 'd', 'e', 'f'], 1), ['r100 a', 'r99 b', 'r98 c', 'r97 d', 'r96 e']);
});
