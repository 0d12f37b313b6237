/** Sleeps and writes, a little at a time, as etcd does, and notes how much longer that takes than it should. */
import { closeSync, fdatasyncSync, openSync, unlinkSync, writeSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { join } from 'node:path';
import { workerData } from 'node:worker_threads';
import type { StallsWork } from './stalls.ts';

const { seen, windowMs, folder, syncs } = workerData as StallsWork;
// As the containers' etcd, which comes before the rest of the machine (cgroups.ts); Linux takes this for the calling thread alone.
try {
  setPriority(constants.priority.PRIORITY_HIGHEST);
} catch {
  // Without that right it measures as an ordinary program.
}
const sleepMs = 5;
/** About what etcd writes for one vote. */
const entry = Buffer.alloc(2_048);

const path = join(folder, `.regent-stalls-${process.pid}`);
const file = openSync(path, 'wx', 0o600);
// Nothing is left behind, however it ends.
unlinkSync(path);
const never = new Int32Array(new SharedArrayBuffer(4));
for (let window = 0; window < seen.length; window += 1) {
  let longestUs = 0;
  const endMs = performance.now() + windowMs;
  for (let beganMs = performance.now(); beganMs < endMs; beganMs = performance.now()) {
    Atomics.wait(never, 0, 0, sleepMs);
    writeSync(file, entry);
    if (syncs) fdatasyncSync(file);
    longestUs = Math.max(longestUs, Math.round((performance.now() - beganMs - sleepMs) * 1_000));
  }
  seen[window] = longestUs;
}
closeSync(file);
