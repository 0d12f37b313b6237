import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkCounter,
  checkDirectory,
  type Change,
  type ChangeCall,
  type Content,
  type ReadCall,
} from '../../../../src/operations/verify/chaos/file-model.ts';

const call = (startMs: number, change: Change, isAcknowledged = true): ChangeCall => ({
  client: 'writer',
  change,
  startMs,
  endMs: startMs + 5,
  isAcknowledged,
});
const read = (startMs: number, content: Content, file = 'a', endMs = startMs + 1): ReadCall => ({
  client: 'reader',
  file,
  content,
  startMs,
  endMs,
});

/** The file holds 1111, then 2222. The change under test runs from 20 to 25. */
const setup = [call(0, { kind: 'overwrite', file: 'a', data: '1111' }), call(10, { kind: 'overwrite', file: 'a', data: '2222' })];
const verdict = (last: ChangeCall, ...reads: readonly ReadCall[]): string =>
  checkDirectory([...setup, last], reads)
    .map(({ kind }) => kind)
    .join() || 'ok';

const overwrite: Change = { kind: 'overwrite', file: 'a', data: '3333' };
const replace: Change = { kind: 'replace', file: 'a', data: '3333' };
const append: Change = { kind: 'append', file: 'a', data: '33' };
const rename: Change = { kind: 'rename', file: 'a', to: 'b' };
const results: readonly (readonly [Change, Content])[] = [
  [overwrite, '3333'],
  [replace, '3333'],
  [append, '222233'],
  [{ kind: 'truncate', file: 'a', size: 1 }, '2'],
  [rename, null],
  [{ kind: 'delete', file: 'a' }, null],
];

for (const [change, result] of results) {
  test(`an acknowledged ${change.kind} is invisible before its call, optional during it and required after it`, () => {
    const last = call(20, change);
    assert.equal(verdict(last, read(17, '2222'), read(22, result), read(23, '2222'), read(30, result)), 'ok');
    assert.notEqual(verdict(last, read(17, result)), 'ok');
    assert.equal(verdict(last, read(30, '2222')), 'stale');
    assert.equal(verdict(last, read(30, '3322')), 'torn');
  });

  test(`an unacknowledged ${change.kind} may take effect late or never, but excuses nothing else`, () => {
    const last = call(20, change, false);
    assert.equal(verdict(last, read(30, '2222'), read(900, result)), 'ok');
    assert.equal(verdict(last, read(30, '1111')), 'stale');
    assert.equal(verdict(last, read(30, '3322')), 'torn');
    assert.equal(verdict(last, read(30, null)), result === null ? 'ok' : 'lost');
  });
}

test('a replaced file is never empty, partial or missing', () => {
  for (const isAcknowledged of [true, false])
    assert.equal(verdict(call(20, replace, isAcknowledged), read(22, ''), read(22, '33'), read(22, null)), 'torn,torn,lost');
});

test('an interrupted in-place write may leave a prefix, but an append keeps the earlier content', () => {
  assert.equal(verdict(call(20, overwrite, false), read(30, ''), read(40, '33')), 'ok');
  assert.equal(verdict(call(20, append, false), read(30, '22223')), 'ok');
  assert.equal(verdict(call(20, append, false), read(30, '22')), 'torn');
});

test('a concurrent overwrite excuses a mixed read of that file only', () => {
  assert.equal(verdict(call(20, overwrite), read(22, '2233')), 'ok');
  assert.equal(verdict(call(20, { ...overwrite, file: 'b' }), read(22, '2233')), 'torn');
});

test('a rename must leave the content under one name', () => {
  assert.equal(verdict(call(20, rename), read(30, null, 'b')), 'lost');
  assert.equal(verdict(call(20, rename, false), read(30, null), read(32, '2222', 'b')), 'ok');
  assert.equal(verdict(call(20, rename, false), read(30, null), read(32, null, 'b')), 'lost');
});

test('a slow reader may see writes to the file that it opened before a rename', () => {
  const changes = [...setup, call(20, rename), call(30, { ...append, file: 'b' })];
  assert.deepEqual(checkDirectory(changes, [read(18, '222233', 'a', 40)]), []);
});

test('a violation names the reader, the writer and both contents', () => {
  assert.deepEqual(checkDirectory(setup, [read(30, '1111')]), [
    { kind: 'stale', detail: 'reader read a as "1111" instead of "2222", after overwrite by writer' },
  ]);
});

test('locked increments are unique and ordered, and an unacknowledged one counts at most once', () => {
  const count = (durationMs: number, ...values: readonly (number | null)[]): string =>
    checkCounter(values.map((value, k) => ({ client: 'c', value, startMs: k * 10, endMs: k * 10 + durationMs })))
      .map(({ kind }) => kind)
      .join() || 'ok';
  assert.equal(count(5, 1, null, 2, 4), 'ok');
  assert.equal(count(50, 2, 1, 3), 'ok');
  assert.equal(count(50, 1, 2, 2), 'lost');
  assert.equal(count(5, null, null, 3, 2), 'lost');
  assert.equal(count(5, 1, null, 4), 'torn');
});
