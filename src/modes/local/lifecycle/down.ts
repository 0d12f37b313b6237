/** Removes a fully or partly created local cluster, and reports which data is kept. */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { RegentError } from '../../../domain/errors.ts';
import { tryCommand } from '../../../util/process.ts';
import { waitUntil } from '../../../util/wait.ts';
import { cgroupFolders, clusterPids, removeCgroups, cgroupsOf } from '../host/cgroups.ts';
import { readFormerDescription, readDescription, clusterPaths, servicesFolder, type LocalCluster } from '../description.ts';
import { deleteContainerRecords, removeContainers } from '../docker/docker.ts';
import { tableOf } from '../network/firewall.ts';
import { deleteInfraEtcdData } from '../control-plane/infra-etcd-snapshot.ts';
import { abandonHungPrograms } from '../host/hung-programs.ts';
import { journalOf } from '../host/journal.ts';
import { findLeftovers, linksOf, namespacesOf } from '../host/leftovers.ts';
import { machineLock, withLock } from '../../../util/lock.ts';
import { restoreMachine } from '../host/machine.ts';
import { removeFolder, removeLargeFolder, unmountUnder } from '../host/mounts.ts';
import type { Phase } from '../../../util/phase.ts';
import { terminateProcesses, processesIn } from '../host/processes.ts';
import { preserveSettings, savedSettingsFile } from '../settings/saved-settings.ts';
import { stopSupervisors, serviceNames, stopService } from '../host/services.ts';
import { deleteReserve } from '../share/reserve.ts';
import { versions } from '../versions/store.ts';
import { removeRouting } from '../../../adapters/egress/router/router.ts';
import { succeeds } from '../../../util/attempt.ts';

export interface Removal {
  /** Whether a cluster of that name existed. */
  readonly removed: boolean;
  /** Paths of the data that the next `up` of that name reuses. */
  readonly kept: readonly string[];
}

/**
 * Removes a local cluster. Unless `purge` is set, it keeps the share, images, infra etcd, snapshots, settings and logs. The caller must
 * hold the cluster's lock.
 *
 * @throws {RegentError} `REGENT_LEFTOVERS` if something could not be removed. The journal is then kept, so that the next `down` can retry
 * @param forgetStore whether to delete the infra etcd's data too
 */
export async function removeClusterLocked(
  name: string,
  { purge, phase, forgetStore = false }: { purge: boolean; phase: Phase; forgetStore?: boolean },
): Promise<Removal> {
  const paths = clusterPaths(name);
  const cluster = readDescription(name) ?? readFormerDescription(name);
  const isKept = (leftover: string): boolean => !purge && [paths.state, paths.log].some((path) => leftover === `folder ${path}`);
  const existed = existsSync(paths.run) || (purge && existsSync(paths.state)) || !findLeftovers(name).every(isKept);
  if (!purge && cluster !== null) preserveSettings(paths, cluster);
  const services = servicesFolder({ runDir: paths.run });

  await phase('containers', async () => {
    // First stop the services that would restart containers or repair what is removed.
    const controllers = serviceNames(services).filter((service) =>
      /^(daemon.*|gateway.*|upkeep|mesos-.*|zookeeper-.*|felix-.*)$/.test(service),
    );
    await Promise.all(controllers.map((service) => stopService(services, service, 2_000)));
    // This removes every path to a data folder before anything is deleted, and frees containers that wait for a hung one.
    await stopService(services, 'data');
    if (cluster !== null) await removeContainers(cluster);
  });
  await phase('services, mounts, namespaces, links', async () => {
    await killProcesses(name, cluster);
    deleteReserve(paths.state);
    // The rest must be removed even if the host's firewall cannot be changed.
    await succeeds(removeRouting(paths.run));
    // The infra etcd must have exited first, or it would keep writing to the deleted folder.
    if (forgetStore) deleteInfraEtcdData(paths.state);
    const journal = journalOf(name);
    // A journal may list the log folder as temporary.
    await journal.undo(purge, paths.log);
    await sweep(name);
    if (purge) {
      await removeLargeFolders(paths.state);
      rmSync(versions.link(name), { force: true });
      await versions.collect(name);
    }
    await withLock(machineLock, 20_000, async () => {
      if (purge) await Promise.all([paths.state, paths.log].map(removeFolder));
      else deleteMesosState(paths.state, cluster?.mesos ?? 'embedded');
      const remaining = findLeftovers(name).filter((what) => !isKept(what));
      if (remaining.length > 0) {
        throw new RegentError('REGENT_LEFTOVERS', `could not remove these parts of the cluster ${name}: ${remaining.join('; ')}`, {
          next: 'Run the same command again.',
        });
      }
      journal.forget();
      await restoreMachine();
    });
  });
  const kept = [
    'agents',
    'ceph.json',
    'docker',
    'infra-etcd',
    'infra-etcd-logins',
    'key',
    'mesos-master',
    savedSettingsFile,
    'snapshots',
    'storage',
  ]
    .map((entry) => join(paths.state, entry))
    .concat(paths.log)
    .filter((path) => existsSync(path));
  return { removed: existed, kept };
}

/** Kills all of the cluster's processes: services, their descendants, and anything in the agents' network namespaces. */
async function killProcesses(name: string, cluster: LocalCluster | null): Promise<void> {
  const services = servicesFolder({ runDir: clusterPaths(name).run });
  // Stop dockerd gracefully and before containerd, so that the images are intact at the next start.
  await Promise.all(
    ['dockerd', 'infra-etcd', ...serviceNames(services).filter((service) => service.startsWith('share-'))].map((service) =>
      stopService(services, service, 3_000),
    ),
  );
  await stopSupervisors(services);
  await terminateProcesses(() => clusterPids(name));
  abandonHungPrograms(name);
  for (const namespace of namespacesOf(name)) await terminateProcesses(() => processesIn(`/var/run/netns/${namespace}`));
  if (cluster !== null) deleteContainerRecords(cluster);
}

/** Removes resources that the journal missed, because it was lost or another version wrote it. */
async function sweep(name: string): Promise<void> {
  const { run, state } = clusterPaths(name);
  for (const namespace of namespacesOf(name)) await tryCommand('ip', ['netns', 'delete', namespace]);
  for (const link of linksOf(name)) await tryCommand('ip', ['link', 'delete', link]);
  await tryCommand('nft', ['delete', 'table', 'ip', tableOf(name)]);
  for (const folder of [run, state]) await unmountUnder(folder);
  // A cgroup stays busy until its last process has released its resources, which takes seconds on a loaded host.
  const groups = cgroupsOf(name);
  await waitUntil(() => {
    for (const group of groups) removeCgroups(group);
    return groups.flatMap(cgroupFolders).length === 0;
  }, 30_000);
}

/**
 * Deletes the cluster's share and unpacked images. Runs outside the host-wide lock: deleting tens of thousands of files can take a
 * minute, which would block other clusters.
 */
async function removeLargeFolders(state: string): Promise<void> {
  const agents = join(state, 'agents');
  const unpacked = existsSync(agents) ? readdirSync(agents).map((agent) => join(agents, agent, 'mesos-images')) : [];
  await Promise.all([...['storage', 'docker', 'containerd'].map((entry) => join(state, entry)), ...unpacked].map(removeLargeFolder));
}

/** Deletes Mesos' state about former agents and tasks. An external master keeps running, so its folder is kept. */
export function deleteMesosState(state: string, mesos: LocalCluster['mesos']): void {
  const agents = join(state, 'agents');
  const workFolders = existsSync(agents) ? readdirSync(agents).map((agent) => join(agents, agent, 'mesos')) : [];
  for (const path of [...(mesos === 'embedded' ? [join(state, 'mesos-master'), join(state, 'zookeeper')] : []), ...workFolders])
    rmSync(path, { recursive: true, force: true });
}
