import { statSync } from 'node:fs';
import { restartIfCompiled } from '../../util/compile-cache.ts';
import type { Feature } from '../../daemon/context.ts';
import { configPath } from '../../targets/local/access/cluster-files.ts';
import type { Options } from '../../targets/selection.ts';
import { isDaemonConfig } from '../../targets/servers/access/selection.ts';
import { savedSize } from '../../targets/local/saved-size.ts';
import { verification } from '../../daemon/features/verification.ts';
import { settingsToRun, sourcesOf } from '../../config/sources.ts';

export async function run(options: Options): Promise<number> {
  const sources = sourcesOf(options, process.env);
  const settings = settingsToRun(sources);
  const isLocal = options['config'] === configPath(settings.name);
  const isDeployed = isDaemonConfig(settings.name, options['config']);
  const isInspectorTunnelled = isDeployed && settings.inspect.startsWith('127.');
  const { runDaemon } = await import('../../daemon/daemon.ts');
  const { egress } = await import('../../daemon/features/egress.ts');
  // Default to direct egress here: proxy variables would override the access that the operator's own Calico policy grants.
  const isDirect = !isLocal && !isDeployed && sources.every(({ values }) => values['egress'] === undefined);
  const features: readonly Feature[] = [
    (daemon) => daemon.extendStatus(() => ({ isLocal })),
    isDeployed ? (await import('../../targets/servers/hosts-feature.ts')).deployedHosts : verification,
    egress(async (each) => (await import('../../daemon/features/closed-networks.ts')).closedNetworks(each, isDeployed)),
    ...(isLocal ? [savedSize] : await upkeepFeatures()),
  ];
  if (isDeployed) await (await import('../../daemon/features/await-infra-etcd.ts')).awaitInfraEtcd(settings.infraEtcd);
  // The restarted process could not read a pipe again.
  if (typeof options['config'] !== 'string' || !isPipe(options['config'])) restartIfCompiled();
  // Connections to removed containers may linger, and would keep the process alive.
  process.exit(await runDaemon({ ...settings, isInspectorTunnelled, ...(isDirect && { egress: ['direct'] }) }, features));
}

const isPipe = (path: string): boolean => /^\/(dev|proc)\//.test(path) || statSync(path, { throwIfNoEntry: false })?.isFIFO() === true;

/**
 * The features for other than local clusters. A local cluster's upkeep service does these jobs, since it can inspect its agents directly.
 */
async function upkeepFeatures(): Promise<readonly Feature[]> {
  const { networkPolicy } = await import('../../daemon/features/network-policy.ts');
  const { addressCollection } = await import('../../daemon/features/address-collection.ts');
  const { diskGuard } = await import('../../daemon/features/disk-guard.ts');
  return [networkPolicy, addressCollection, diskGuard];
}
