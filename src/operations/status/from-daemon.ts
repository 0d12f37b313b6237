import type { ApiClient } from '../../api/client.ts';
import { getHosts } from '../../api/routes/hosts.ts';
import { deploymentProblems } from '../../domain/monitoring/host-health.ts';
import type { ClusterStatus } from '../../domain/monitoring/status.ts';
import { version as packageVersion } from '../../util/installation.ts';
import { sharedResult } from '../../util/shared-result.ts';
import type { StatusReport } from './report.ts';

/** Surveying the hosts is too slow to repeat for every refresh of `status --watch`. */
const hostsMaxAgeMs = 3_000;

/** Returns a function that completes a daemon's status with the state of its hosts, if it runs on servers. */
export function createReporter(api: ApiClient): (status: ClusterStatus) => Promise<StatusReport> {
  const readHosts = sharedResult(() => api.call(getHosts, undefined), hostsMaxAgeMs);
  return async (status) => {
    const versions = { version: status.version ?? null, commandVersion: packageVersion };
    const report = { status, url: status.url ?? 'unknown', processes: [], masters: [], zookeeper: [], imageMade: null, versions };
    if (status.host === undefined) return { ...report, problems: [] };
    const deployment = await readHosts();
    const deployed = deployment.hosts.find(({ name }) => name === status.host)?.report?.version;
    const { commandVersion } = await import('../../host/versions/manifest.ts');
    return {
      ...report,
      ...(deployed !== undefined && { versions: { version: deployed, commandVersion: commandVersion() } }),
      deployment,
      data: [...new Set(deployment.hosts.flatMap((host) => host.report?.data ?? []))],
      problems: deploymentProblems(deployment, status.containers),
    };
  };
}
