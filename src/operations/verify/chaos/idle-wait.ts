/**
 * The pause between two chaos rounds. After a round the containers are still busy: the former leader preloads its next Jupyter, and the
 * checks' kernels exit. That load would inflate the measurements of the next fault.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { cpus } from 'node:os';

/** Consecutive idle samples required. The remaining work comes in bursts, so one sample is not enough. */
const requiredIdleSamples = 4;
/** A sample is idle if fewer cores than this were busy on average. An idle cluster uses 0.1 to 0.3. */
const idleThresholdCores = 0.5;
/** Bounds the wait, because a host with other work never becomes idle. */
const maxSamples = 24;

/** Cumulative CPU time, summed over all cores. */
interface CpuTimes {
  readonly busyMs: number;
  readonly totalMs: number;
}

function readCpuTimes(): CpuTimes {
  const times = cpus().map((core) => core.times);
  const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
  const totalMs = sum(times.map((each) => sum(Object.values(each))));
  return { busyMs: totalMs - sum(times.map(({ idle }) => idle)), totalMs };
}

/** Resolves once the host's CPUs have been idle for a second, or after six seconds at most. */
export async function waitForIdleCpus(read: () => CpuTimes = readCpuTimes, cores = cpus().length, sampleIntervalMs = 250): Promise<void> {
  let last = read();
  let idleSamples = 0;
  for (let sample = 0; sample < maxSamples && idleSamples < requiredIdleSamples; sample += 1) {
    await delay(sampleIntervalMs);
    const now = read();
    const used = ((now.busyMs - last.busyMs) / Math.max(1, now.totalMs - last.totalMs)) * cores;
    idleSamples = used < idleThresholdCores ? idleSamples + 1 : 0;
    last = now;
  }
}
