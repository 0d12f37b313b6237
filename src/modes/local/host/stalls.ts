/** Measures scheduling and disk stalls on this host while `up` runs. etcd's election timeout is derived from the result. */
import { Worker } from 'node:worker_threads';
import { existingParent } from '../../../util/files.ts';

export interface StallWorkerData {
  /** The longest stall of each window in microseconds, or -1 if the window is unfinished. Shared memory allows a synchronous read. */
  readonly seen: Int32Array<SharedArrayBuffer>;
  readonly windowMs: number;
  /** A folder on the disk that the containers write to. */
  readonly folder: string;
}

const windowMs = 500;
/** Five minutes of windows, which covers the slowest `up` until it starts containers. */
const maxWindows = 600;

/**
 * Measures stalls in a worker thread. The result is the median of each half second's longest stall. The overall maximum would reflect
 * moments when `up` itself saturates the CPUs, which a running cluster does not do.
 *
 * @param folder the future location of the containers' files; it need not exist
 *
 * @returns a function that stops measuring and returns the result in milliseconds, or `undefined` if no window has finished
 */
export function measureStalls(folder: string): () => number | undefined {
  const seen = new Int32Array(new SharedArrayBuffer(maxWindows * Int32Array.BYTES_PER_ELEMENT)).fill(-1);
  const worker = new Worker(new URL('stalls.worker.ts', import.meta.url), {
    workerData: { seen, windowMs, folder: existingParent(folder) } satisfies StallWorkerData,
  });
  // The measurement is optional: without it, the default election timeout applies.
  worker.on('error', () => undefined);
  worker.unref();
  return () => {
    void worker.terminate();
    return medianStallMs(seen);
  };
}

/** The median of the finished windows, in milliseconds; `undefined` if there is none. */
export function medianStallMs(longestUs: Iterable<number>): number | undefined {
  const sorted = [...longestUs].filter((us) => us >= 0).toSorted((one, other) => one - other);
  const median = sorted[sorted.length >> 1];
  return median === undefined ? undefined : Math.ceil(median / 1_000);
}
