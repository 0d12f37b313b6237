/** Restarts services from their current scripts. A service is never marked as down, so an interruption leaves none stopped. */
import { readFileSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { RegentError } from '../../../domain/errors.ts';
import { waitUntil } from '../../../util/wait.ts';
import { servicesFolder, type LocalCluster } from '../description.ts';
import { logTail } from '../host/service-logs.ts';
import { servicePid, signalService, startService } from '../host/services.ts';
import { nodeOf } from '../../../host/versions/contents.ts';
import { attempt } from '../../../util/attempt.ts';
import { probeGateway } from '../../../adapters/readiness.ts';
import type { Readiness } from '../../../domain/monitoring/readiness.ts';
import { isOperational } from '../../../domain/monitoring/status.ts';
import type { Settings } from '../../../domain/settings.ts';
import { readStatus } from '../access/api.ts';
import { readClusterFiles, socketPath } from '../access/cluster-files.ts';
import { writeDurably } from '../../../util/files.ts';
import { withLock } from '../../../util/lock.ts';

/** Long enough to notice a service that exits at start-up. */
export const stableMs = 2_000;
const readyWithinMs = 90_000;
const lockWaitMs = 30_000;
/** The third process within one wait means that two have exited. */
const crashLoopStarts = 3;

/** Runs a step under the cluster's lock. It fails if `down` has stopped the cluster in the meantime. */
export const whileUp = <T>(name: string, work: () => T | Promise<T>): Promise<T> =>
  withLock(name, lockWaitMs, async () => {
    readClusterFiles(name);
    return work();
  });

/** `down` deletes the record of a change, which must not continue on a cluster that was started again. */
export function stillRecorded<T>(record: T | null): T {
  if (record === null) throw new RegentError('REGENT_NOT_UP', 'the cluster was stopped, which cancelled the change');
  return record;
}

export function restoreFiles(files: Readonly<Record<string, string>>): void {
  for (const [file, text] of Object.entries(files)) if (readFileSync(file, 'utf8') !== text) writeDurably(file, text, statSync(file).mode);
}

export function runsFrom(cluster: LocalCluster, service: string, copy: string): boolean {
  return attempt(() => readlinkSync(`/proc/${servicePid(servicesFolder(cluster), service)}/exe`) === realpathSync(nodeOf(copy))) ?? false;
}

/** Resolves when the service's process has exited. After `graceMs` it is killed. */
export async function stopProcess(cluster: LocalCluster, service: string, signal: 'TERM' | 'USR2', graceMs: number): Promise<void> {
  const folder = servicesFolder(cluster);
  const pid = servicePid(folder, service);
  if (pid === null) return;
  const hasExited = (): boolean => servicePid(folder, service) !== pid;
  signalService(folder, service, signal);
  if (await waitUntil(hasExited, graceMs)) return;
  signalService(folder, service, 'KILL');
  await waitUntil(hasExited, 5_000);
}

export async function restartService(cluster: LocalCluster, service: string): Promise<void> {
  await stopProcess(cluster, service, 'TERM', 10_000);
  await startService(servicesFolder(cluster), service);
}

/** Describes what is still wrong, or returns `null`. */
type Check = () => Promise<string | null> | string | null;

/**
 * Waits until the services have run from the copy for `stableMs`, and the check passes.
 *
 * @throws {RegentError} `REGENT_NOT_WHOLE` at the deadline, or as soon as a service crashes repeatedly
 */
export async function awaitServices(
  cluster: LocalCluster,
  services: readonly string[],
  copy: string,
  check: Check,
  stableMs = 0,
): Promise<void> {
  const starts = new Map(services.map((service) => [service, new Set<number>()]));
  let lastStartMs = performance.now();
  let problem: string | null = null;
  const isReady = async (): Promise<boolean> => {
    for (const [service, pids] of starts) {
      const pid = servicePid(servicesFolder(cluster), service);
      if (pid === null || pids.has(pid)) continue;
      lastStartMs = performance.now();
      if (pids.add(pid).size >= crashLoopStarts)
        throw new RegentError('REGENT_NOT_WHOLE', `the service ${service} keeps exiting${logTail(cluster, service, 12)}`);
    }
    const stopped = services.find((service) => !runsFrom(cluster, service, copy));
    problem = stopped === undefined ? await check() : `the service ${stopped} is not running${logTail(cluster, stopped)}`;
    return problem === null && performance.now() - lastStartMs >= stableMs;
  };
  if (!(await waitUntil(isReady, readyWithinMs, 100)))
    throw new RegentError('REGENT_NOT_WHOLE', `not healthy after ${readyWithinMs / 1000} s: ${problem ?? 'a service has just restarted'}`);
}

/**
 * Describes why the cluster is unhealthy, or returns `null`.
 * @param tolerated a problem of the gateway that does not count, because it is older than the restart
 */
export async function healthProblem(settings: Settings, tolerated?: Readiness['reason']): Promise<string | null> {
  const status = await readStatus(socketPath(settings.name));
  if (status === null) return 'the daemon is not responding';
  if (!isOperational(status)) return status.waitingFor[0] ?? `the daemon's state is ${status.state}`;
  const { ready, reason, message } = await probeGateway(settings);
  return ready || reason === tolerated ? null : message;
}
