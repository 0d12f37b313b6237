import { errorMessageOf } from '../../../domain/errors.ts';
import type { DeploymentStatus, HostStatus } from '../../../domain/monitoring/host-health.ts';
import { isControlHost, type Deployment } from '../deployment.ts';
import { askHost, type OpenHost } from '../protocol.ts';

/** Long enough for a busy host. A host that is down fails earlier, when connecting. */
const reportTimeoutMs = 20_000;

/** Collects the report of every host. Never rejects. */
export async function surveyHosts({ hosts, floatingAddress, mesos, calico }: Deployment, open: OpenHost): Promise<DeploymentStatus> {
  const statuses = hosts.map(async (host): Promise<HostStatus> => {
    const identity = { name: host.name, address: host.address, isControl: isControlHost(host) };
    try {
      return { ...identity, report: await askHost(open(host), 'report', AbortSignal.timeout(reportTimeoutMs)), error: null };
    } catch (error) {
      return { ...identity, report: null, error: errorMessageOf(error) };
    }
  });
  return { floatingAddress, mesos: mesos.kind, calico: calico.kind, hosts: await Promise.all(statuses) };
}
