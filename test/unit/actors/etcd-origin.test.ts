import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EtcdOrigin } from '../../../src/actors/etcd-origin.ts';

const seed = (file: string) => ({ snapshot: { file, revision: '7', takenAt: '', bytes: 0, isFormer: true }, skipped: [] });

test('a serving lease counts as inherited only if every initial member started from the snapshot that holds it', () => {
  const reported: unknown[] = [];
  const origin = new EtcdOrigin((known) => reported.push(known));
  origin.note('a', ['a', 'b'], seed('one'));
  assert.equal(origin.isInherited('7'), false);
  origin.note('b', ['a', 'b'], seed('another'));
  assert.equal(origin.isInherited('7'), false);
  origin.note('b', ['a', 'b'], seed('one'));
  assert.deepEqual([origin.isInherited('7'), origin.isInherited('8'), reported], [true, false, [seed('one')]]);
});
