/** A worker thread of the pool. It executes one run at a time, and returns the event log only on failure or with `trace`. */
import { parentPort } from 'node:worker_threads';
import { faultNamed } from '../../../src/sim/faults.ts';
import { runHistory, shrinkHistory, formatLog, type History } from './history.ts';
import type { ScheduledFault } from './schedule.ts';
import { recordSchedule } from './record.ts';

export interface Job {
  readonly seed: number;
  /** Names of the faults to draw from. Default: all. */
  readonly faults?: readonly string[] | undefined;
  /** Number of faults per round. Like `size`, it is chosen by the seed by default. */
  readonly strikes?: number | undefined;
  readonly size?: number | undefined;
  /** Returns the event log even if the run passes. */
  readonly trace?: boolean;
  /** The path at which a failed run is recorded for the inspector. */
  readonly recordTo?: string;
  /** Whether to minimize the schedule of a failed run. */
  readonly shrink?: boolean;
}

export interface Outcome {
  readonly seed: number;
  readonly why: string | null;
  readonly virtualMs: number;
  readonly events: number;
  readonly strikes: readonly ScheduledFault[];
  readonly story: string;
}

const among = (names: readonly string[] | undefined): Parameters<typeof runHistory>[0]['among'] => names?.map(faultNamed);

async function work({ seed, faults, strikes, size, trace = false, shrink = false, recordTo }: Job): Promise<Outcome> {
  const chosen = among(faults);
  let history: History = await runHistory({
    seed,
    ...(chosen === undefined ? {} : { among: chosen }),
    ...(strikes === undefined ? {} : { strikes }),
    ...(size === undefined ? {} : { size }),
  });
  if (!history.ok && shrink) history = await shrinkHistory(history);
  if (!history.ok && recordTo !== undefined) await recordSchedule(history.schedule, recordTo);
  return {
    seed,
    why: history.why,
    virtualMs: history.virtualMs,
    events: history.events,
    strikes: history.schedule.rounds.flatMap(({ strikes }) => strikes),
    story: history.ok && !trace ? '' : formatLog(history),
  };
}

parentPort?.on('message', (job: Job) => {
  void work(job).then((outcome) => parentPort?.postMessage(outcome));
});
