/** Imitates etcd with short sleeps and small synced writes, and records the longest delay in each window. */
import { closeSync, fdatasyncSync, openSync, unlinkSync, writeSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { join } from 'node:path';
import { workerData } from 'node:worker_threads';
import type { StallWorkerData } from './stalls.ts';

const { seen, windowMs, folder } = workerData as StallWorkerData;
// Approximate the CPU priority of the containers' etcd (cpu-priority.ts). On Linux this affects only the calling thread.
try {
  setPriority(constants.priority.PRIORITY_HIGHEST);
} catch {
  // Without the permission, measure at normal priority.
}
const sleepMs = 5;
/** Roughly the size of etcd's write for one vote. */
const entry = Buffer.alloc(2_048);

const path = join(folder, `.regent-stalls-${process.pid}`);
const file = openSync(path, 'wx', 0o600);
// Unlink the open file at once, so that it disappears even if the process is killed.
unlinkSync(path);
const never = new Int32Array(new SharedArrayBuffer(4));
for (let window = 0; window < seen.length; window += 1) {
  let longestUs = 0;
  const endMs = performance.now() + windowMs;
  for (let beganMs = performance.now(); beganMs < endMs; beganMs = performance.now()) {
    Atomics.wait(never, 0, 0, sleepMs);
    writeSync(file, entry);
    fdatasyncSync(file);
    longestUs = Math.max(longestUs, Math.round((performance.now() - beganMs - sleepMs) * 1_000));
  }
  seen[window] = longestUs;
}
closeSync(file);
