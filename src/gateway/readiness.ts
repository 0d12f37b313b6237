/**
 * The gateway's readiness probe. It needs no daemon, so it also works while the cluster is paused. A lost quorum shows here because Jupyter
 * stops when its serving lease expires.
 */
import { get } from 'node:http';
import type { JupyterRoute } from '../domain/jupyter/jupyter-route.ts';
import {
  readinessMaxAgeMs,
  readinessOfJupyter,
  readinessPath,
  readinessTimeoutMs,
  unready,
  type Readiness,
} from '../domain/monitoring/readiness.ts';
import { sharedResult } from '../util/shared-result.ts';

/** Returns a function that checks readiness. Jupyter gets at most one probe per second, and only on request. */
export function createReadinessProbe(route: () => JupyterRoute, certificateExpiresMs?: () => number | undefined): () => Promise<Readiness> {
  let current: { readonly epoch: number; readonly probe: () => Promise<number | null> } | undefined;
  return async () => {
    if (Date.now() > (certificateExpiresMs?.() ?? Number.POSITIVE_INFINITY)) return unready('certificate_expired');
    const target = route();
    if (target.container === null) return unready('no_route');
    if (current?.epoch !== target.epoch)
      current = { epoch: target.epoch, probe: sharedResult(() => probeJupyter(target.address, target.port), readinessMaxAgeMs) };
    return readinessOfJupyter(await current.probe());
  };
}

/** Resolves to the HTTP status of Jupyter's readiness route, or `null`. Uses a new connection, as a new user would. */
function probeJupyter(host: string, port: number): Promise<number | null> {
  return new Promise((resolve) => {
    get({ host, port, path: readinessPath, agent: false, signal: AbortSignal.timeout(readinessTimeoutMs) }, (response) => {
      resolve(response.statusCode ?? null);
      response.destroy();
    })
      .on('error', () => resolve(null))
      .on('close', () => resolve(null));
  });
}
