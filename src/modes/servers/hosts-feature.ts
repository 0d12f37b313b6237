/** What a daemon that `deploy` installed reports about the hosts. It contacts them only when a client or a feature asks. */
import { verifyCluster } from '../../api/routes/diagnostics.ts';
import { getHosts } from '../../api/routes/hosts.ts';
import type { Feature } from '../../daemon/context.ts';
import { storageCollector } from '../../daemon/metrics/storage.ts';
import type { OwnNetwork } from '../../domain/egress/own-networks.ts';
import { replicasOf, type Replicas } from '../../domain/jupyter/daemon-report.ts';
import { controlHosts } from './deployment.ts';
import { deployedNetworksReader } from './deployed-networks.ts';
import { hostPaths } from './paths.ts';
import { ownNetworks } from './plan/networks.ts';
import { overMesh } from './host-service/mesh-channel.ts';
import { askHost } from './protocol.ts';
import { surveyHosts } from './host-service/survey.ts';
import { readPlacement } from './host-service/this-host.ts';
import { holdersOf, isRedundant, type HostStatus } from '../../domain/monitoring/host-health.ts';
import { Queues } from '../../domain/queues.ts';
import { sharedResult } from '../../util/shared-result.ts';
import { jupyterUrl } from './access/jupyter-url.ts';

export const deployedHosts: Feature = ({ settings: { name }, api, status, extendStatus, collectors }) => {
  const { deployment, host, paths } = readPlacement(name);
  const fields = { host: host.name, url: jupyterUrl(deployment) };
  const survey = sharedResult(async () => surveyHosts(readPlacement(name).deployment, overMesh(paths)), 0);
  const queues = new Queues();
  extendStatus(() => fields);
  api.handle(getHosts, survey);
  api.handle(verifyCluster, (_, { signal }) =>
    queues.add('verify', async () => {
      signal.throwIfAborted();
      return askHost(overMesh(paths)(host), 'verify', signal);
    }),
  );

  collectors.set(
    'storage',
    storageCollector(async () => {
      if (readPlacement(name).deployment.ceph === undefined) return null;
      const hosts = (await survey()).hosts.filter(({ isControl }) => isControl);
      return hosts.map(({ name: host, report }) => ({ host, replica: report?.brick ?? null, space: report?.space ?? null }));
    }),
  );
  collectors.set('hosts', async () => {
    const surveyed = await survey();
    const { hosts, floatingAddress } = surveyed;
    return (scrape) => {
      scrape.gauge('regent_redundant', 'Whether any one host may lose power.', isRedundant(surveyed, status().containers));
      scrape.gauge(
        'regent_floating_address_holders',
        'Hosts that hold the floating address.',
        floatingAddress === null ? null : holdersOf(surveyed).length,
      );
      scrape.gauge(
        'regent_host_up',
        'Whether a host responds in the mesh.',
        hosts.map(({ name: host, report }) => [{ host }, report !== null]),
      );
      scrape.gauge(
        'regent_host_service_up',
        'Whether a service of a host is healthy.',
        hosts.flatMap(({ name: host, report }) =>
          (report?.services ?? []).map(({ name: service, state }) => [{ host, service }, state === 'active'] as const),
        ),
      );
    };
  });
};

export const deployedNetworks = (name: string): (() => Promise<readonly string[]>) =>
  deployedNetworksReader(() => readPlacement(name).deployment, overMesh(hostPaths(name)));

export const deployedOwnNetworks = (name: string): readonly OwnNetwork[] => ownNetworks(readPlacement(name).deployment);

export async function surveyDeployed(name: string): Promise<readonly HostStatus[]> {
  const { deployment, paths } = readPlacement(name);
  return (await surveyHosts(deployment, overMesh(paths))).hosts;
}

export const deployedHostNames = (name: string): readonly string[] => readPlacement(name).deployment.hosts.map((host) => host.name);

/** Returns the state of a deployment's storage replicas. The replica of an unreachable host counts as offline. */
export async function deployedReplicas(name: string): Promise<Replicas> {
  const { deployment, paths } = readPlacement(name);
  if (deployment.ceph === undefined) return null;
  const { hosts } = await surveyHosts({ ...deployment, hosts: controlHosts(deployment) }, overMesh(paths));
  return replicasOf(hosts.map(({ report }) => report?.brick?.isOnline === true));
}
