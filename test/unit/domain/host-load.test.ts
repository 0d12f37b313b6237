import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pressureOf } from '../../../src/domain/monitoring/host-load.ts';

const zero = { atMs: 0, cpuRunMs: 0, cpuWaitMs: 0, diskWaitMs: 0, nicedMs: 0, runnablePerCpu: 0 };

for (const [name, counters, expected] of [
  ['an idle host has no pressure', {}, null],
  ['a busy daemon that gets a fifth of a CPU has no pressure', { cpuRunMs: 400, cpuWaitMs: 1_600 }, null],
  ['a moderate CPU wait is not severe', { cpuRunMs: 20, cpuWaitMs: 800 }, { resource: 'cpu', waitMsPerS: 400, isSevere: false }],
  [
    'a daemon that hardly runs is under severe pressure',
    { cpuRunMs: 50, cpuWaitMs: 1_900 },
    { resource: 'cpu', waitMsPerS: 950, isSevere: true },
  ],
] as const)
  test(name, () => assert.deepEqual(pressureOf([zero, { ...zero, atMs: 2_000, ...counters }]), expected));

for (const [name, counter, values, expected] of [
  ['a disk that is merely busy causes no pressure', 'diskWaitMs', [0, 1_500, 3_000], null],
  ['one flush causes no pressure', 'diskWaitMs', [0, 0, 2_000], null],
  ['a flush at the start causes no pressure', 'diskWaitMs', [0, 2_000], null],
  ['a stalled disk causes severe pressure', 'diskWaitMs', [0, 1_800, 3_600], { resource: 'disk', waitMsPerS: 900, isSevere: true }],
  ['a burst of processes causes no pressure', 'runnablePerCpu', [2, 30, 30], null],
  ['a moderate run queue is not severe', 'runnablePerCpu', [8, 9, 20], { resource: 'cpu', waitMsPerS: 875, isSevere: false }],
  ['a daemon with priority notices a long run queue', 'runnablePerCpu', [20, 21, 20], { resource: 'cpu', waitMsPerS: 950, isSevere: true }],
] as const)
  test(name, () => assert.deepEqual(pressureOf(values.map((value, k) => ({ ...zero, atMs: 2_000 * k, [counter]: value }))), expected));

test("a notebook's many threads cause no pressure", () =>
  assert.equal(pressureOf([0, 2_000, 4_000].map((atMs) => ({ ...zero, atMs, nicedMs: 0.45 * atMs, runnablePerCpu: 50 }))), null));
