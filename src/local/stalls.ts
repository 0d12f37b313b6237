/** How long a process on this machine is held up, while `up` does other work: etcd's election times follow from it. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { Worker } from 'node:worker_threads';

export interface StallsWork {
  /** The longest stall of each window in microseconds, -1 for one that is not over: shared memory, so that reading takes no message. */
  readonly seen: Int32Array<SharedArrayBuffer>;
  readonly windowMs: number;
  /** On the disk that the containers write to. */
  readonly folder: string;
  /** Whether each write waits for the disk, as etcd's then do. */
  readonly syncs: boolean;
}

const windowMs = 500;
/** As long as the longest `up` takes before it starts containers. */
const mostWindows = 600;

/**
 * Measures in a thread of its own, until it is asked for the figure: the median of the longest stalls of all half seconds. The longest of
 * all would be that of a moment in which `up` itself takes each CPU, as no cluster does that runs.
 *
 * @param folder where the containers' files will be; it need not be there yet
 * @returns ends the measurement and gives the figure in milliseconds; `undefined` where not even half a second was measured
 */
export function measureStalls(folder: string, syncs: boolean): () => number | undefined {
  const seen = new Int32Array(new SharedArrayBuffer(mostWindows * Int32Array.BYTES_PER_ELEMENT)).fill(-1);
  let there = folder;
  while (!existsSync(there)) there = dirname(there);
  const worker = new Worker(new URL('stalls.worker.ts', import.meta.url), {
    workerData: { seen, windowMs, folder: there, syncs } satisfies StallsWork,
  });
  // Without a figure there still are election times.
  worker.on('error', () => undefined);
  worker.unref();
  return () => {
    void worker.terminate();
    return usualStallMs(seen);
  };
}

/** The median of the windows that are over; `undefined` while none is. */
export function usualStallMs(longestUs: Iterable<number>): number | undefined {
  const sorted = [...longestUs].filter((us) => us >= 0).toSorted((one, other) => one - other);
  const usual = sorted[sorted.length >> 1];
  return usual === undefined ? undefined : Math.ceil(usual / 1_000);
}
