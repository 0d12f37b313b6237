import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { diskWaitReader, probeFolder, writeProbe } from '../../../src/adapters/disk-waits.ts';

/** Each interval of 2 s has the host's pressure, and the duration or the error of a write that is pending in it. */
async function measure(intervals: readonly (readonly [pressureMs: number, write: number | Error])[]) {
  let [nowMs, hostMs, writes] = [0, 0, 0];
  let pending: PromiseWithResolvers<void> | undefined;
  const write = () => ((writes += 1), (pending = Promise.withResolvers()).promise);
  const read = diskWaitReader(
    write,
    () => hostMs,
    () => nowMs,
  );
  const readings: unknown[] = [];
  for (const [k, [pressureMs, outcome]] of intervals.entries()) {
    if (outcome instanceof Error) pending?.reject(outcome);
    else if (outcome < 2_000) {
      nowMs += outcome;
      pending?.resolve();
    }
    await settle();
    [nowMs, hostMs] = [2_000 * (k + 1), hostMs + pressureMs];
    try {
      readings.push(read());
    } catch (error) {
      readings.push(error);
    }
  }
  return { readings, writes };
}

const sleeping = [1_900, 5] as const;
const slow = [1_900, 300] as const;
const hanging = [1_900, Infinity] as const;
const quiet = [50, 5] as const;

test('a program that sleeps in io_uring, or waits for another disk, causes no wait', async () => {
  assert.deepEqual((await measure([sleeping, sleeping, sleeping, sleeping])).readings, [0, 0, 0, 0]);
});

test('beside such a program, one slow write counts for one interval only', async () => {
  assert.deepEqual((await measure([sleeping, sleeping, slow, sleeping])).readings, [0, 0, 1_900, 1_900]);
});

test('the pressure counts from its beginning while writes are slow', async () => {
  assert.deepEqual((await measure([quiet, slow, slow, slow, sleeping])).readings, [0, 0, 3_800, 5_700, 5_700]);
});

test('a write that hangs counts, and no second one is started', async () => {
  assert.deepEqual(await measure([hanging, hanging, hanging]), { readings: [0, 3_800, 5_700], writes: 1 });
});

test('nothing is written on a quiet host', async () => {
  assert.deepEqual(await measure([quiet, quiet, quiet]), { readings: [0, 0, 0], writes: 0 });
});

test('writes that keep failing are reported once, and all pressure counts meanwhile', async () => {
  const error = new Error('read-only file system');
  const failing = [1_900, error] as const;
  assert.deepEqual((await measure([sleeping, failing, failing, failing, failing])).readings, [0, error, 5_700, 7_600, 9_500]);
});

test('the write avoids a folder that the user names, which may hang, and leaves no file', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-probe-'));
  assert.equal(probeFolder('no.such.cluster', join(folder.path, 'missing/key')), '/var/tmp');
  assert.equal(probeFolder('no.such.cluster', join(folder.path, 'key')), '/var/tmp');
  await writeProbe(folder.path);
  assert.deepEqual(readdirSync(folder.path), []);
});
