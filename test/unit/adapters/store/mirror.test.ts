import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Mirror } from '../../../../src/adapters/store/mirror.ts';

test('the mirror follows reads, writes and deletions, and names what is missing or foreign', () => {
  const mirror = new Mirror();
  const [a, b] = [
    { key: 'a', value: '1' },
    { key: 'b', value: '2' },
  ];
  mirror.recordRead([{ key: 'stale', value: '0' }]);
  mirror.recordRead([a, { key: 'c', value: '3' }]);
  const operations = [{ put: 'b', value: '2' }, { delete: 'c' }];
  mirror.forgetDeleted(operations);
  assert.deepEqual(mirror.missing(new Set()), [a]);
  mirror.recordWritten(operations);
  assert.deepEqual(mirror.missing(new Set(['a'])), [b]);
  assert.deepEqual([mirror.get('b'), mirror.get('c')], ['2', null]);
  assert.equal(mirror.matchesStored([b]), true);
  assert.equal(mirror.matchesStored([a, { ...b, value: 'other' }]), false);
});
