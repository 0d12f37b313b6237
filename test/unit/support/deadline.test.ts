import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deadline, type StallTimes } from '../../support/deadline.ts';

/** By how many milliseconds the given additional stall times extend a timeout of one second. */
function extensionMs(stalls: Partial<StallTimes>): number {
  const before: StallTimes = { cpuMs: 9_000_000, ioMs: 1_000, hostMs: 0 };
  let now = before;
  const deadline = new Deadline(1_000, () => now);
  now = { cpuMs: before.cpuMs + (stalls.cpuMs ?? 0), ioMs: before.ioMs + (stalls.ioMs ?? 0), hostMs: before.hostMs + (stalls.hostMs ?? 0) };
  return deadline.allowedMs - 1_000;
}

test('CPU, I/O and steal time each extend a timeout by three quarters of the stall', () => {
  assert.equal(extensionMs({}), 0);
  for (const cause of ['cpuMs', 'ioMs', 'hostMs']) assert.equal(extensionMs({ [cause]: 400 }), 300, cause);
});

test('simultaneous stalls count once, so that a timeout still expires', () => {
  assert.equal(extensionMs({ cpuMs: 400, ioMs: 400, hostMs: 400 }), 300);
});
