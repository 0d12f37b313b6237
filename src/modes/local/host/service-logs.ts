/** Waits for a service, and explains from the logs why it did not become ready. */
import { join } from 'node:path';
import { isUnanswered } from '../../../adapters/clients/etcd-json.ts';
import { MachineError } from '../../../domain/errors.ts';
import { hasLongRunQueue, isWorking, pollWhileProgressing } from '../../../util/progress-wait.ts';
import { clusterPids } from './cgroups.ts';
import { servicesFolder, type LocalCluster } from '../description.ts';
import { supervisorLogFolder } from './services.ts';
import { tryRead } from '../../../util/files.ts';

type Logged = Pick<LocalCluster, 'name' | 'runDir' | 'logDir'>;

/** runsv could not execute the service's script, or the shell could not execute its program (sh(1), exit status). */
const cannotExecute = /unable to start \.\/run|exited with status 12[67]$/;

/** This many reports of the supervisor within one wait indicate a crash loop, which is work but no progress. */
const crashLoopReports = 5;

/**
 * Polls for a step of the cluster's start, and resolves to the last result. The timeout is extended while its processes are working, and
 * while they run on an overloaded host.
 */
export function pollStartup<T>(
  cluster: Logged,
  probe: () => T | Promise<T>,
  isDone: (result: T) => boolean,
  timeoutMs: number,
  intervalMs?: number,
): Promise<T> {
  const countReports = (): number => readLog(supervisorLogFolder(servicesFolder(cluster))).length;
  const reportsBefore = countReports();
  const isProgressing = (): boolean => countReports() < reportsBefore + crashLoopReports && clusterPids(cluster.name).some(isWorking);
  const isOverloaded = (): boolean => hasLongRunQueue() && clusterPids(cluster.name).length > 0;
  return pollWhileProgressing(probe, isDone, { timeoutMs, intervalMs, isProgressing, isOverloaded });
}

/** Runs an idempotent step of the cluster's start, and repeats it while the infra etcd is too slow to answer. */
export async function retryUnanswered<T>(cluster: Logged, step: () => Promise<T>): Promise<T> {
  const [outcome] = await pollStartup(
    cluster,
    () => Promise.allSettled([step()]),
    ([last]) => last.status === 'fulfilled' || !isUnanswered(last.reason),
    20_000,
    250,
  );
  if (outcome.status === 'rejected') throw outcome.reason;
  return outcome.value;
}

/**
 * Waits until a service is ready.
 * @throws {MachineError} with the service's last log lines, at the deadline or as soon as the service cannot be executed
 */
export async function awaitReady(
  cluster: Logged,
  service: string,
  isReady: () => Promise<boolean> | boolean,
  deadlineMs = 20_000,
  everyMs = 15,
): Promise<void> {
  const failedStarts = (): number => supervisorLines(cluster, service).filter((line) => cannotExecute.test(line)).length;
  const failedBefore = failedStarts();
  const failure = (problem: string): MachineError =>
    new MachineError(`${service} ${problem}${logTail(cluster, service)}`, {
      next: `Check \`./regent doctor\` and \`./regent logs ${service}\`, then run the same command again.`,
    });
  const check = (): Promise<boolean> | boolean => {
    // By the second failure, the output of the first is in the log.
    if (failedStarts() >= failedBefore + 2) throw failure('cannot be executed');
    return isReady();
  };
  const beganMs = performance.now();
  if (!(await pollStartup(cluster, check, Boolean, deadlineMs, everyMs)))
    throw failure(`is not ready after ${Math.round((performance.now() - beganMs) / 1000)} s`);
}

/** A clause for an error message: the service's last output, and what its supervisor reported. Empty if there is neither. */
export function logTail(cluster: Logged, service: string, count = 5): string {
  const lines = [...readLog(join(cluster.logDir, service)).slice(-count), ...new Set(supervisorLines(cluster, service).slice(-5))];
  return lines.length === 0 ? '' : `; last log lines:\n    ${lines.join('\n    ')}`;
}

/** Returns the supervisor's log lines about a service. runsv names the service, and svlogd its log folder. */
const supervisorLines = (cluster: Logged, service: string): readonly string[] =>
  readLog(supervisorLogFolder(servicesFolder(cluster))).filter((line) => line.split(/[\s:/]/).includes(service));

const readLog = (folder: string): readonly string[] => (tryRead(join(folder, 'current')) ?? '').split('\n').filter((line) => line !== '');
