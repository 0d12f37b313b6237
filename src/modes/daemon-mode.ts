/** Every mode starts its daemons with `regent run`. The path of the configuration file tells which mode that is. */
import { basename, dirname } from 'node:path';
import type { Feature } from '../daemon/context.ts';
import { egress } from '../daemon/features/egress.ts';
import { hiddenDestinations } from '../daemon/features/hidden-destinations.ts';
import { notifications } from '../daemon/features/notifications.ts';
import { loginKeyDelivery } from '../daemon/features/login-key-delivery.ts';
import { statusReport } from '../daemon/features/status-report.ts';
import type { DaemonSettings, GivenSettings } from '../daemon/settings.ts';
import { configPath, loginKeyPath } from './local/access/cluster-files.ts';
import { refuseData, refuseNotebookDir } from '../domain/settings/topics/notebooks.ts';
import { isDaemonConfig } from './servers/access/selection.ts';
import { gatewayFileMode, gatewayLoginKey } from './servers/parts/gateway-account.ts';
import { hostedDeployments } from './servers/host-service/this-host.ts';
import { isClusterName } from '../domain/settings.ts';
import { hostPaths } from './servers/paths.ts';
import { UsageError } from '../domain/errors.ts';
import { hostPortsOf } from '../domain/egress/rules.ts';

const principalTimeoutMs = 2_000;

export interface DaemonMode {
  readonly settings: GivenSettings;
  readonly features: readonly Feature[];
}

/** Whether Regent wrote this configuration file, for the daemons of a local cluster or a deployment. */
export function isGeneratedConfig(config: string): boolean {
  const folder = basename(dirname(config));
  return (isClusterName(folder) && config === configPath(folder)) || hostedDeployments().some((name) => isDaemonConfig(name, config));
}

/** Detects the daemon's mode, and loads only that mode's code. On servers, it also waits until the infra etcd listens. */
export async function prepareDaemon(settings: GivenSettings, config: unknown, isEgressGiven: boolean): Promise<DaemonMode> {
  if (config === configPath(settings.name)) return localMode(settings);
  refuseNotebookDir(settings);
  refuseData(settings);
  return isDaemonConfig(settings.name, config) ? serversMode(settings) : externalMode(settings, isEgressGiven);
}

async function localMode(settings: GivenSettings): Promise<DaemonMode> {
  const { verification } = await import('../operations/verify/feature.ts');
  const { savedChanges } = await import('./local/apply/saved-changes.ts');
  const { localReplicas, storageMetrics } = await import('./local/share/replicas.ts');
  const { neighbourListeners } = await import('./local/network/neighbour-ports.ts');
  const { ownNetworks } = await import('./local/network/addresses.ts');
  const cluster = (await import('./local/description.ts')).readDescription(settings.name);
  const features = [
    reportsLocal(true),
    verification,
    egress(
      () => ['localhost'],
      closedNetworks(),
      () => neighbourListeners(settings.name),
    ),
    hiddenDestinations(cluster === null ? [] : ownNetworks(cluster)),
    savedChanges,
    statusReport(localReplicas),
    storageMetrics,
    notifications(),
  ];
  features.push(loginKeyDelivery(loginKeyPath(settings.name), 0o600));
  // The upkeep service's guard sees only Docker's containers.
  if (settings.containerizer === 'mesos') features.push((await import('../daemon/features/disk-guard.ts')).diskGuard);
  return { settings: { ...settings, mayRegainLease: true }, features };
}

async function serversMode(settings: GivenSettings): Promise<DaemonMode> {
  const { deployedHostNames, deployedHosts, deployedNetworks, deployedOwnNetworks, deployedReplicas, surveyDeployed } =
    await import('./servers/hosts-feature.ts');
  const { readPlacement } = await import('./servers/host-service/this-host.ts');
  const { awaitInfraEtcd } = await import('../daemon/features/await-infra-etcd.ts');
  const features = [
    reportsLocal(false),
    deployedHosts,
    loginKeyDelivery(gatewayLoginKey(hostPaths(settings.name)), gatewayFileMode),
    egress(() => deployedHostNames(settings.name), closedNetworks(deployedNetworks(settings.name))),
    hiddenDestinations(deployedOwnNetworks(settings.name)),
    // This probe surveys every control host, so it runs less often.
    statusReport(deployedReplicas, 30_000),
    notifications(() => surveyDeployed(settings.name)),
    ...(await upkeepFeatures('deploy')),
  ];
  await awaitInfraEtcd(settings.infraEtcd);
  const keepsJobsWithJupyter = settings.kernels !== 'spread';
  return {
    settings: {
      ...settings,
      mayRegainLease: true,
      ownAgent: readPlacement(settings.name).host.name,
      keepsJobsWithJupyter,
      readDeployed: () => readPlacement(settings.name).deployment,
      isInspectorTunnelled: settings.inspect.startsWith('127.'),
    },
    features,
  };
}

async function externalMode(settings: GivenSettings, isEgressGiven: boolean): Promise<DaemonMode> {
  const { verification } = await import('../operations/verify/feature.ts');
  const { ownAddress } = await import('../daemon/features/own-address.ts');
  if (hostPortsOf(settings.egress).length > 0)
    throw new UsageError('egress: a port of the host needs a cluster of `up` or `deploy`', {
      next: 'Remove that entry. On your own agents, use `egress: direct` and a Calico policy.',
    });
  // Without an answer in time, the daemon starts, because it moves Jupyter without Mesos too. It then reports any refusal.
  await (await import('../host/checks/principal.ts')).checkPrincipal(settings, principalTimeoutMs);
  return {
    // Egress defaults to direct, because proxy variables would override the access that the operator's own Calico policy grants.
    settings: { ...settings, egress: isEgressGiven ? settings.egress : ['direct'], egressMode: undefined },
    features: [
      reportsLocal(false),
      verification,
      egress(() => [], closedNetworks()),
      statusReport(() => Promise.resolve(null)),
      notifications(),
      ownAddress,
      ...(await upkeepFeatures('run')),
    ],
  };
}

const closedNetworks =
  (readDeployed?: () => Promise<readonly string[]>) =>
  async (settings: DaemonSettings): Promise<readonly string[]> =>
    (await import('../daemon/features/closed-networks.ts')).closedNetworks(settings, await readDeployed?.());

const reportsLocal =
  (isLocal: boolean): Feature =>
  (daemon) =>
    daemon.extendStatus(() => ({ isLocal }));

/** The counterpart of a local cluster's upkeep service, which can inspect its agents directly. */
async function upkeepFeatures(mode: 'deploy' | 'run'): Promise<readonly Feature[]> {
  const { networkPolicy } = await import('../daemon/features/network-policy.ts');
  const { addressCollection } = await import('../daemon/features/address-collection.ts');
  const { diskGuard } = await import('../daemon/features/disk-guard.ts');
  return [networkPolicy(mode === 'run'), addressCollection, diskGuard];
}
