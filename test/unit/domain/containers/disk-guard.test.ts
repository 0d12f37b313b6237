import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decideOnDisks,
  decideOnLeader,
  isNews,
  largestWriter,
  unfitForJupyter,
  type DiskDecision,
  type DiskUsage,
  type Management,
} from '../../../../src/domain/containers/disk-guard.ts';

const minFreeBytes = 1e9;

/** Containers on one disk. The last one wrote most. */
function writers(count: number, freeBytes: number): readonly DiskUsage[] {
  return Array.from({ length: count }, (_, k) => ({ id: `c${k + 1}`, freeBytes, writtenBytes: (k + 1) * 1e9 }));
}

const decide = (usages: readonly DiskUsage[], management: Management, size = 3): DiskDecision =>
  decideOnDisks(usages, minFreeBytes, { management, size });

test('the disk guard picks the largest writer on a full disk', () => {
  const innocent = [
    { id: 'on another disk', freeBytes: 5e9, writtenBytes: 9e9 },
    { id: 'wrote little', freeBytes: 0, writtenBytes: 1e6 },
    { id: 'unreadable', freeBytes: NaN, writtenBytes: NaN },
  ];
  assert.equal(largestWriter(innocent, minFreeBytes), null);
  assert.partialDeepStrictEqual(decide([...writers(3, 0), ...innocent], 'redundant'), { kind: 'evict', id: 'c3' });
});

test('a pause or a missing voter defers the eviction, however full the disk is', () => {
  for (const management of ['paused', 'degraded'] as const) assert.equal(decide(writers(3, 0), management).kind, 'defer');
});

test('without a daemon, the guard evicts down to a quorum, and below it only when the disk is almost exhausted', () => {
  const kinds = (freeBytes: number, size: number): readonly string[] =>
    Array.from({ length: size }, (_, k) => decide(writers(size - k, freeBytes), 'unmanaged', size).kind);
  assert.deepEqual(kinds(9e8, 3), ['evict', 'defer', 'defer']);
  assert.deepEqual(kinds(9e8, 5), ['evict', 'evict', 'defer', 'defer', 'defer']);
  assert.deepEqual(kinds(2e8, 3), ['evict', 'evict', 'evict']);
});

test('a deferral is reported again only if its reason changes', () => {
  const paused = decide(writers(3, 9e8), 'paused');
  assert.equal(isNews(paused, { kind: 'none' }), true);
  assert.equal(isNews(decide(writers(3, 8e8), 'paused'), paused), false);
  assert.equal(isNews(decide(writers(3, 8e8), 'degraded'), paused), true);
});

test('the leadership moves from a full disk to the candidate with most space, unless that gains little or the cluster is paused', () => {
  const target = (freeBytes: readonly number[], obstacle: string | null = null): string | null => {
    const usages = freeBytes.map((free, k) => ({ id: `c${k}`, freeBytes: free, writtenBytes: 0 }));
    const decision = decideOnLeader(usages, minFreeBytes, { leader: 'c0', candidates: ['c1', 'c2'], obstacle });
    return decision.kind === 'moveLeader' ? decision.to : null;
  };
  assert.equal(target([0, 2e9, 3e9, 9e9]), 'c2');
  assert.equal(target([0, 2e9, 3e9], 'the cluster is paused'), null);
  for (const unmoved of [
    [1e9, 9e9],
    [0, 9e8, NaN],
    [9.9e8, 1.1e9],
    [NaN, 9e9],
  ])
    assert.equal(target(unmoved), null, unmoved.join());
});

test('a container on a full disk is unfit for Jupyter, unless every disk is full', () => {
  assert.deepEqual(unfitForJupyter([...writers(2, 0), { id: 'other', freeBytes: 9e9, writtenBytes: 0 }], minFreeBytes), ['c1', 'c2']);
  assert.deepEqual(unfitForJupyter(writers(3, 0), minFreeBytes), []);
});
