/** Waits until the daemon of a started cluster reports it as healthy. */
import { RegentError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { isOperational, withoutAdvice, type ClusterStatus } from '../../../domain/monitoring/status.ts';
import type { Progress } from '../../../util/output.ts';
import { readStatus } from '../access/api.ts';
import { socketPath } from '../access/cluster-files.ts';
import type { LocalCluster } from '../description.ts';
import { logTail, pollStartup } from '../host/service-logs.ts';

/** How long the cluster may take to become healthy once its infrastructure is ready. */
const healthyTimeoutMs = 120_000;
/** A status request costs the daemon several milliseconds, so frequent requests delay the start that they wait for. */
const statusIntervalMs = 200;
/** An overloaded daemon responds late, and repeating the request would only add to its work. */
const statusTimeoutMs = 30_000;

/** @throws {RegentError} `REGENT_NOT_WHOLE` if the cluster does not become healthy in time */
export async function awaitHealthy(cluster: LocalCluster, progress: Progress): Promise<ClusterStatus> {
  const beganMs = performance.now();
  const probe = async (): Promise<ClusterStatus | null> => {
    const status = await readStatus(socketPath(cluster.name), statusTimeoutMs);
    const sentence = status?.waitingFor.at(0);
    if (sentence !== undefined) progress.detail(withoutAdvice(sentence));
    return status;
  };
  const isSettled = (status: ClusterStatus | null): boolean =>
    status !== null && (isOperational(status) || status.quorumLoss?.logRisk !== undefined);
  const last = await pollStartup(cluster, probe, isSettled, healthyTimeoutMs, statusIntervalMs);
  if (last !== null && isOperational(last)) return last;
  if (last?.quorumLoss?.logRisk !== undefined)
    throw new RegentError('REGENT_NOT_WHOLE', `etcd may lose its latest writes, because ${last.quorumLoss.logRisk}`, {
      next: `Regent keeps trying. To start without them, run ${hint('recover', cluster.name)}.`,
    });
  throw new RegentError(
    'REGENT_NOT_WHOLE',
    `the cluster is not healthy after ${Math.round((performance.now() - beganMs) / 1000)} s: ` +
      `${last?.waitingFor.at(0) ?? `the daemon is not responding${logTail(cluster, 'daemon')}`}`,
    {
      next: `Regent keeps trying. Check ${hint('status', cluster.name)} and ${hint('logs daemon', cluster.name)}.`,
    },
  );
}
