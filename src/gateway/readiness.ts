/**
 * The gateway's readiness probe. It needs no daemon, so it also works while the cluster is paused. A lost quorum fails the full check,
 * because Jupyter stops when its serving lease expires.
 */
import { get } from 'node:http';
import type { JupyterRoute, OpenRoute } from '../domain/jupyter/jupyter-route.ts';
import {
  readinessMaxAgeMs,
  readinessOfJupyter,
  readinessPath,
  readinessTimeoutMs,
  ready,
  unready,
  type Readiness,
} from '../domain/monitoring/readiness.ts';
import { accepts } from '../util/accepts.ts';
import { sharedResult } from '../util/shared-result.ts';

/** `gateway` only connects to Jupyter. `cluster`, the default, also makes it write to the share. */
type Scope = 'gateway' | 'cluster';

export type ReadinessProbe = (scope?: Scope) => Promise<Readiness>;

/** Returns a function that checks readiness. Jupyter gets at most one probe per scope and second, and only on request. */
export function createReadinessProbe(route: () => JupyterRoute, certificateExpiresMs?: () => number | undefined): ReadinessProbe {
  let current: { readonly epoch: number; readonly probes: Record<Scope, () => Promise<Readiness>> } | undefined;
  return async (scope = 'cluster') => {
    if (Date.now() > (certificateExpiresMs?.() ?? Number.POSITIVE_INFINITY)) return unready('certificate_expired');
    const target = route();
    if (target.container === null) return unready('no_route');
    if (current?.epoch !== target.epoch) current = { epoch: target.epoch, probes: probesOf(target) };
    return current.probes[scope]();
  };
}

function probesOf({ address, port }: OpenRoute): Record<Scope, () => Promise<Readiness>> {
  const connect = async (): Promise<Readiness> =>
    (await accepts(address, port, readinessTimeoutMs)) ? ready : unready('jupyter_unresponsive');
  const write = async (): Promise<Readiness> => readinessOfJupyter(await probeJupyter(address, port));
  return { gateway: sharedResult(connect, readinessMaxAgeMs), cluster: sharedResult(write, readinessMaxAgeMs) };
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
