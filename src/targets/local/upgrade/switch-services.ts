/** Moves the running services to another versioned copy. Containers, Docker and GlusterFS keep running. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isEmbeddedCalico } from '../../../provision/calico.ts';
import { writeDurably } from '../../../util/files.ts';
import { tryCommand } from '../../../util/process.ts';
import { agentFolders } from '../agents/agent-mounts.ts';
import { awaitControlPlane, localInfraEtcd } from '../control-plane/control-plane.ts';
import { servicesFolder, type LocalCluster } from '../description.ts';
import { isDaemon, serviceNames, servicePid } from '../host/services.ts';
import type { LocalSettings } from '../settings/settings.ts';
import type { UpgradeRecord } from './record.ts';
import { awaitServices, restartService, runsFrom, type Check } from './restart.ts';
import { prepareSpareGateway, switchGateway } from './switch-gateway.ts';

/** Long enough to notice a service that exits at start-up. */
export const stableMs = 2_000;

/** The services that run Regent's code, in the order in which they switch. Those of one group switch together. */
export function serviceGroups(cluster: LocalCluster): readonly (readonly string[])[] {
  const names = serviceNames(servicesFolder(cluster));
  const starting = (prefix: string): readonly string[] => names.filter((name) => name.startsWith(prefix));
  return [
    names.filter(isDaemon),
    ['upkeep', ...(isEmbeddedCalico(cluster.calicoBinDir) ? starting('felix-') : []), ...starting('mesos-agent-')],
    starting('mesos-master'),
    ['gateway'],
  ].filter((group) => group.length > 0);
}

/** The service scripts and CNI configurations, which an upgrade rewrites. */
export function readServiceFiles(cluster: LocalCluster): UpgradeRecord['previousFiles'] {
  const folders = cluster.agents.flatMap((agent) => [agent.cniConfigDir, agentFolders(cluster, agent).mesosCniConfigDir]);
  const files = [
    ...['infra-etcd', ...serviceGroups(cluster).flat()].map((service) => join(servicesFolder(cluster), service, 'run')),
    ...folders.flatMap((folder) => readdirSync(folder).map((file) => join(folder, file))),
  ];
  return Object.fromEntries(files.map((file) => [file, readFileSync(file, 'utf8')]));
}

export function restoreServiceFiles(files: UpgradeRecord['previousFiles']): void {
  for (const [file, text] of Object.entries(files)) if (readFileSync(file, 'utf8') !== text) writeDurably(file, text, statSync(file).mode);
}

export interface Switch {
  /** The folder of the copy that the service scripts already name. */
  readonly copy: string;
  readonly gatewayPort: number;
  readonly checkHealth: Check;
  /** A rollback cannot expect health before all services are back. */
  readonly isRollback: boolean;
}

/** Skips the services that already run from the copy. Needs the cluster's lock. */
export async function switchServices(cluster: LocalCluster, { copy, gatewayPort, checkHealth, isRollback }: Switch): Promise<void> {
  const groups = serviceGroups(cluster);
  if (!runsFrom(cluster, 'gateway', copy)) prepareSpareGateway(cluster);
  for (const group of groups) {
    if (group.includes('gateway')) await switchGateway(cluster, copy, gatewayPort);
    else await Promise.all(group.filter((service) => !runsFrom(cluster, service, copy)).map((service) => restartService(cluster, service)));
    if (isRollback) continue;
    await awaitControlPlane(cluster);
    await awaitServices(cluster, group, copy, checkHealth);
  }
  await awaitServices(cluster, groups.flat(), copy, checkHealth, stableMs);
}

/** The route depends on the infra etcd, so it restarts only if its executable or flags differ. */
export async function switchInfraEtcd(cluster: LocalCluster, settings: LocalSettings): Promise<void> {
  const proc = `/proc/${servicePid(servicesFolder(cluster), 'infra-etcd')}`;
  const [, ...args] = localInfraEtcd(cluster, settings).command;
  const isSame =
    (await tryCommand('cmp', ['--silent', `${proc}/exe`, settings.etcdProgram])).exitCode === 0 &&
    readFileSync(`${proc}/cmdline`, 'utf8').split('\0').slice(1, -1).join('\0') === args.join('\0');
  if (!isSame) await restartService(cluster, 'infra-etcd');
}
