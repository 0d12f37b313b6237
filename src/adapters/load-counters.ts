import { cpus } from 'node:os';
import type { LoadCounters } from '../domain/monitoring/host-load.ts';
import { tryRead } from '../util/files.ts';

/** The run queue is that of the whole host, even if this process may use only some CPUs. */
const cpuCount = Math.max(1, cpus().length);

/** Reads Linux's scheduler statistics of the main thread and of the host. A counter that the kernel lacks stays 0. */
export function readLoadCounters(diskWaitMs: number): LoadCounters {
  const [runNs = 0, waitNs = 0] = tryRead('/proc/self/schedstat')?.split(' ').map(Number) ?? [];
  const runnablePerCpu = Number(/(\d+)\//.exec(tryRead('/proc/loadavg') ?? '')?.[1] ?? 0) / cpuCount;
  // The unit is a hundredth of a second.
  const nicedMs = (10 * Number(/^cpu +\d+ (\d+)/.exec(tryRead('/proc/stat') ?? '')?.[1] ?? 0)) / cpuCount;
  return { atMs: performance.now(), cpuRunMs: runNs / 1e6, cpuWaitMs: waitNs / 1e6, diskWaitMs, nicedMs, runnablePerCpu };
}
