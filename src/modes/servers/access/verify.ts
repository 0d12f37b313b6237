import { verifyCluster, type Verification } from '../../../api/routes/diagnostics.ts';
import { askControlHost, statusIfActive, type Connection } from './cluster.ts';
import { probeFromHere } from './readiness.ts';

export async function verifyDeployed(cluster: Connection, timeoutMs: number): Promise<Verification> {
  const { servers } = cluster;
  const hasDaemon = (await statusIfActive(cluster)) !== null;
  const result = await (hasDaemon ? cluster.api.call(verifyCluster, undefined, { timeoutMs }) : askControlHost(servers, 'verify'));
  const warnings = [...result.warnings];
  if (!hasDaemon && (await statusIfActive(cluster)) === null)
    warnings.push('no daemon responded, so failures may not be repaired. Run `./regent status`.');
  if (result.ok && (await probeFromHere(await servers.deployment())).reason === 'gateway_unreachable')
    warnings.push("the hosts reach Jupyter's address, but this machine does not. Check the routes and firewalls between them.");
  return { ...result, warnings };
}
