/** A pool of worker threads that executes simulation runs on all cores. */
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { Job, Outcome } from './worker.ts';

export interface PoolOptions extends Omit<Job, 'seed' | 'recordTo'> {
  /** The path for a failed seed's recording. Default: no recording. */
  readonly recordTo?: (seed: number) => string;
  readonly from: number;
  readonly count: number;
  readonly onOutcome?: (outcome: Outcome) => void;
}

/** Runs `count` seeds starting at `from`, and returns their outcomes. No further seed starts after the first failure. */
export function runHistories({ from, count, onOutcome = () => undefined, recordTo, ...rest }: PoolOptions): Promise<readonly Outcome[]> {
  return new Promise((resolve, reject) => {
    const outcomes: Outcome[] = [];
    let next = from;
    let failed = false;
    // A run allocates millions of short-lived objects, so a larger young generation saves garbage collections.
    const workers = Array.from(
      { length: Math.min(count, availableParallelism()) },
      () => new Worker(new URL('./worker.ts', import.meta.url), { resourceLimits: { maxYoungGenerationSizeMb: 64 } }),
    );
    let working = workers.length;
    const finish = (worker: Worker): void => {
      void worker.terminate();
      working -= 1;
      if (working === 0) resolve(outcomes);
    };
    for (const worker of workers) {
      const give = (): void => {
        if (failed || next >= from + count) return finish(worker);
        worker.postMessage({ ...rest, seed: next, ...(recordTo !== undefined && { recordTo: recordTo(next) }) } satisfies Job);
        next += 1;
      };
      worker.on('message', (outcome: Outcome) => {
        outcomes.push(outcome);
        failed ||= outcome.why !== null;
        onOutcome(outcome);
        give();
      });
      worker.once('error', reject);
      give();
    }
  });
}
