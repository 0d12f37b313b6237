/** Timeouts that tell a slow process from a stuck one. On a loaded host, a slow process is runnable or waits for the disk. */
import { readdirSync } from 'node:fs';
import { cpus, getPriority, loadavg } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { attempt } from './attempt.ts';
import { tryRead } from './files.ts';
import { poll } from './wait.ts';

const sampleIntervalMs = 500;
/** Kernels, terminals and background work add at least this to the niceness that they inherit. No start waits for them. */
const backgroundNiceness = 10;
const overloadedTasksPerCpu = 6;
/** On an overloaded host, time counts this much less against a wait. */
const overloadStretch = 10;

export interface ProgressLimits {
  readonly timeoutMs: number;
  readonly intervalMs?: number | undefined;
  /** Samples whether the awaited work goes on at this moment. */
  readonly isProgressing: () => boolean;
  /** Bounds the wait for a process that spins or hangs in the kernel. Default: five minutes. */
  readonly maxExtensionMs?: number;
  /** Samples whether the host is overloaded, which stretches both the timeout and its extension. Default: never. */
  readonly isOverloaded?: () => boolean;
}

/**
 * Repeats a probe until its result is accepted or the timeout has passed, and resolves to the last result. In the second half of the
 * timeout, only time without progress counts. A wait that ends in the first half costs no samples.
 */
export async function pollWhileProgressing<T>(
  probe: () => T | Promise<T>,
  isDone: (result: T) => boolean,
  { timeoutMs, intervalMs, isProgressing, isOverloaded, maxExtensionMs = 300_000 }: ProgressLimits,
): Promise<T> {
  let deadlineMs = performance.now() + timeoutMs;
  let latestMs = deadlineMs + maxExtensionMs;
  let result = await poll(probe, isDone, timeoutMs / 2, intervalMs);
  let sampledMs = deadlineMs - timeoutMs / 2;
  while (!isDone(result)) {
    // The pause also keeps the work that a probe causes out of the sample.
    await delay(Math.min(sampleIntervalMs, timeoutMs / 10));
    const nowMs = performance.now();
    const excusedMs = isOverloaded?.() === true ? (nowMs - sampledMs) * (1 - 1 / overloadStretch) : 0;
    deadlineMs += isProgressing() ? nowMs - sampledMs : excusedMs;
    latestMs += excusedMs;
    sampledMs = nowMs;
    result = await probe();
    if (nowMs > Math.min(deadlineMs, latestMs)) break;
  }
  return result;
}

/** Whether the load average, which counts the tasks that wait for a CPU or the disk, is far above the number of CPUs. */
export function hasLongRunQueue(): boolean {
  return (loadavg()[0] ?? 0) >= overloadedTasksPerCpu * Math.max(1, cpus().length);
}

/** Whether a thread of the process runs, waits for a CPU or waits for the disk. Background work does not count. */
export function isWorking(pid: number): boolean {
  return (attempt(() => readdirSync(`/proc/${pid}/task`)) ?? []).some((thread) => {
    const stat = tryRead(`/proc/${pid}/task/${thread}/stat`) ?? '';
    // After the parenthesized name, the state is the first field and the niceness the seventeenth (proc(5)).
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return (fields[0] === 'R' || fields[0] === 'D') && Number(fields[16]) < getPriority() + backgroundNiceness;
  });
}
