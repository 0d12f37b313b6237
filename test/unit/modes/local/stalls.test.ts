import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { measureStalls, medianStallMs, type StallWorkerData } from '../../../../src/modes/local/host/stalls.ts';

test('stalls are measured, and no file is left behind', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-stalls-'));
  try {
    const seen = new Int32Array(new SharedArrayBuffer(12)).fill(-1);
    const worker = new Worker(new URL('../../../../src/modes/local/host/stalls.worker.ts', import.meta.url), {
      workerData: { seen, windowMs: 100, folder } satisfies StallWorkerData,
    });
    assert.deepEqual(await once(worker, 'exit'), [0]);
    assert.ok(
      seen.every((longestUs) => longestUs > 0),
      [...seen].join(),
    );
    assert.deepEqual(readdirSync(folder), []);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('the result is the median stall, not the longest', () => {
  assert.equal(medianStallMs([4_200, 442_000, 8_100, 5_000, 3_000, -1, -1]), 5);
  assert.equal(medianStallMs([-1, -1]), undefined);
});

test('a measurement that is stopped immediately returns no result', () => {
  const end = measureStalls('/nowhere/at/all');
  assert.equal(end(), undefined);
});
