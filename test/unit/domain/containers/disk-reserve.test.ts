import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decideOnReserve, reserveFor } from '../../../../src/domain/containers/disk-reserve.ts';

const mib = 1024 ** 2;
const reserve = reserveFor(100_000 * mib);
const [normal, full] = [
  { isHeld: true, isBlocked: false },
  { isHeld: false, isBlocked: true },
];
const decide = (freeMib: number, state: typeof normal, inodes = Infinity) =>
  decideOnReserve({ bytes: freeMib * mib, inodes }, reserve, state);

test('the reserve is 1 GiB, or a tenth of a small disk', () => {
  assert.deepEqual([reserve.bytes / mib, reserveFor(5_000 * mib).bytes / mib], [1024, 500]);
});

test('the reserve is released when space or inodes run out', () => {
  assert.deepEqual([decide(256, normal), decide(255, normal), decide(9_000, normal, 999)], ['none', 'release', 'release']);
});

test('the released reserve does not count as free space, and taking it again does not block the users again', () => {
  assert.deepEqual([decide(255 + 1024, full), decide(9_000, full, 2_999), decide(288 + 1024, full)], ['none', 'none', 'hold']);
  assert.equal(decide(288, normal), 'none');
});

test('a start and a half-done change end in one of the two stable states', () => {
  const [starting, halfDone] = [
    { isHeld: false, isBlocked: false },
    { isHeld: true, isBlocked: true },
  ];
  assert.deepEqual([decide(2_000, starting), decide(1_000, starting)], ['hold', 'release']);
  assert.deepEqual([decide(2_000, halfDone), decide(0, halfDone)], ['hold', 'release']);
});
