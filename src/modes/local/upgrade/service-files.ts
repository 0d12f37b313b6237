/** The services that an upgrade moves to another versioned copy. Containers, Docker and Ceph keep running. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isEmbeddedCalico } from '../../../host/calico.ts';
import { linkOldPaths } from '../../../host/versions/paths-0.8.0.ts';
import { tryCommand } from '../../../util/process.ts';
import { agentFolders } from '../agents/agent-mounts.ts';
import { localInfraEtcd } from '../control-plane/control-plane.ts';
import { adoptUnsyncedCopy } from '../control-plane/infra-etcd-snapshot.ts';
import { servicesFolder, type LocalCluster } from '../description.ts';
import { isDaemon, serviceNames, servicePid } from '../host/services.ts';
import type { LocalSettings } from '../settings/settings.ts';
import { versions, type VersionStore } from '../versions/store.ts';
import type { UpgradeRecord } from './record.ts';
import { restartService } from '../change/services.ts';

/** The services that run Regent's code, in the order in which they switch. Those of one group switch together. */
export function serviceGroups(cluster: LocalCluster): readonly (readonly string[])[] {
  const names = serviceNames(servicesFolder(cluster));
  const starting = (prefix: string): readonly string[] => names.filter((name) => name.startsWith(prefix));
  return [
    names.filter(isDaemon),
    [
      'upkeep',
      ...(isEmbeddedCalico(cluster.calicoBinDir) ? starting('felix-') : []),
      ...starting('mesos-agent-'),
      ...starting('storage-keeper-'),
    ],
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

/** Makes a copy the current one. The data folders' service starts through that link, so the path in its script must stay valid. */
export function selectVersion(cluster: Pick<LocalCluster, 'name' | 'runDir'>, id: string, store: VersionStore = versions): void {
  linkOldPaths(store.path(id), [join(servicesFolder(cluster), 'data/run')].filter(existsSync));
  store.select(cluster.name, id);
}

/** The route depends on the infra etcd, so it restarts only if its executable or flags differ. */
export async function switchInfraEtcd(cluster: LocalCluster, settings: LocalSettings): Promise<void> {
  const proc = `/proc/${servicePid(servicesFolder(cluster), 'infra-etcd')}`;
  const [, ...args] = localInfraEtcd(cluster, settings).command;
  const isSame =
    (await tryCommand('cmp', ['--silent', `${proc}/exe`, settings.etcdProgram])).exitCode === 0 &&
    readFileSync(`${proc}/cmdline`, 'utf8').split('\0').slice(1, -1).join('\0') === args.join('\0');
  if (!isSame) await restartService(cluster, 'infra-etcd');
  adoptUnsyncedCopy(cluster.stateDir);
}
