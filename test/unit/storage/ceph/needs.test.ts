import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kernelProblem, requireRoomFor, storeMibFor } from '../../../../src/storage/ceph/needs.ts';

const gib = 1_024;

test('kernel releases are compared as numbers', () => {
  const releases = ['5.15.0-91-generic', '6.1.0-40-amd64', '6.5.13', '6.6-rc1', '6.8.0-31-generic', '6.12.48+deb13-amd64', '7.0.1', ''];
  assert.deepEqual(
    releases.filter((release) => kernelProblem(release) === null),
    ['6.6-rc1', '6.8.0-31-generic', '6.12.48+deb13-amd64', '7.0.1'],
  );
});

test('a new store takes a fifth of the free space, in whole GiB from 4 to 100', () => {
  assert.deepEqual(
    [0, 10, 50, 51, 2_000].map((freeGib) => storeMibFor(undefined, undefined, { freeMib: freeGib * gib }) / gib),
    [4, 4, 10, 11, 100],
  );
});

test('a new store has room for the files that will be moved into it', () => {
  assert.equal(storeMibFor(undefined, undefined, { freeMib: 50 * gib }, 30 * gib), 51 * gib);
});

test('a store keeps its size without the setting, and can grow but not shrink', () => {
  for (const freeMib of [0, 2_000 * gib]) assert.equal(storeMibFor(undefined, 8 * gib, { freeMib }), 8 * gib);
  for (const wantedMib of [8 * gib, 9 * gib]) assert.equal(storeMibFor(wantedMib, 8 * gib, { freeMib: 0 }), wantedMib);
  assert.throws(() => storeMibFor(8 * gib - 1, 8 * gib, { freeMib: 0 }), { code: 'REGENT_USAGE', message: /8192 MiB, and cannot shrink/ });
});

test('a store takes most of a disk of its own', () => {
  assert.equal(storeMibFor(undefined, undefined, { freeMib: 4_000 * gib, isDedicated: true }), 3_598 * gib);
});

test('a backup that does not fit is refused with the size that it needs', () => {
  requireRoomFor(3 * gib, 4 * gib);
  assert.throws(() => requireRoomFor(30 * gib, 4 * gib), { code: 'REGENT_USAGE', next: 'Set it to at least 51G.' });
});
