import { probeGateway } from '../../../adapters/readiness.ts';
import { hasCode } from '../../../api/errors.ts';
import { getReadiness } from '../../../api/routes/monitoring.ts';
import { controlHosts, type Deployment } from '../deployment.ts';
import type { Readiness } from '../../../domain/monitoring/readiness.ts';
import { deployedCluster } from './cluster.ts';
import type { DeployedSelection } from './selection.ts';

const daemonTimeoutMs = 10_000;

/**
 * Probes from this machine, and asks the daemon if that fails: it may know a more precise reason, and this machine may have no route to the
 * site.
 */
export async function deployedReadiness(selection: DeployedSelection): Promise<Readiness> {
  const { api, servers } = await deployedCluster(selection, false);
  const fromHere = await probeFromHere(await servers.deployment());
  if (fromHere.ready) return fromHere;
  return api.call(getReadiness, undefined, { timeoutMs: daemonTimeoutMs }).catch((error: unknown) => {
    if (hasCode(error, 'REGENT_NO_DAEMON')) return fromHere;
    throw error;
  });
}

/** Probes the floating address from this machine. Behind a load balancer, one ready gateway is enough. */
export function probeFromHere(deployment: Deployment): Promise<Readiness> {
  const { floatingAddress, ports } = deployment;
  const addresses = floatingAddress === null ? controlHosts(deployment).map(({ address }) => address) : [floatingAddress];
  const probes = addresses.map((address) => probeGateway({ listen: `${address}:${ports.gateway}`, tlsCert: '' }));
  const unlessReady = Promise.all(probes).then((all) => all.reduce((one, other) => (one.reason === 'gateway_unreachable' ? other : one)));
  return Promise.race(probes.map(async (probe) => ((await probe).ready ? probe : unlessReady)));
}
