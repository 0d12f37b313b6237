import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pressureBetween } from '../../../src/domain/monitoring/host-load.ts';

const zero = { atMs: 0, cpuRunMs: 0, cpuWaitMs: 0, diskWaitMs: 0 };

for (const [name, counters, expected] of [
  ['an idle host has no pressure', {}, null],
  ['a busy daemon that gets a fifth of a CPU has no pressure', { cpuRunMs: 400, cpuWaitMs: 1_600 }, null],
  ['a disk that is merely busy causes no pressure', { diskWaitMs: 1_500 }, null],
  ['a moderate CPU wait is not severe', { cpuRunMs: 20, cpuWaitMs: 800 }, { resource: 'cpu', waitMsPerS: 400, isSevere: false }],
  [
    'a daemon that hardly runs is under severe pressure',
    { cpuRunMs: 50, cpuWaitMs: 1_900 },
    { resource: 'cpu', waitMsPerS: 950, isSevere: true },
  ],
  ['a stalled disk causes severe pressure', { diskWaitMs: 1_800 }, { resource: 'disk', waitMsPerS: 900, isSevere: true }],
] as const)
  test(name, () => assert.deepEqual(pressureBetween(zero, { ...zero, atMs: 2_000, ...counters }), expected));
