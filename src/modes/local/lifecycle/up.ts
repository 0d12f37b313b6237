/** Creates or completes a local cluster: namespaces, Docker engine, infra etcd, storage, Calico and Mesos. */
import { chmodSync, existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { readKeyFile } from '../../../adapters/store/key-file.ts';
import { createAgentFolders } from '../agents/agent-mounts.ts';
import {
  createCpuGroups,
  forbidSwap,
  capContainerCpu,
  createLimitableCgroup,
  createServicesCgroup,
  clusterPids,
  clusterCgroup,
} from '../host/cgroups.ts';
import { prioritizeServices } from '../host/cpu-priority.ts';
import { addControlPlaneServices, awaitControlPlane, repairStore, startCalico, startControlPlane } from '../control-plane/control-plane.ts';
import { readDescription, requireKnownState, clusterPaths, servicesFolder, writeDescription, type LocalCluster } from '../description.ts';
import { addDockerServices, loadImage, migrateContainerdRoot, startDocker } from '../docker/docker.ts';
import { removeClusterLocked } from './down.ts';
import { deleteStaleRecords, markAllStopped } from '../control-plane/stale-records.ts';
import {
  dropOutdatedArchive,
  dropOutdatedImage,
  saveImageArchive,
  savedArchivePath,
  removeOtherArchives,
} from '../docker/image-archives.ts';
import { journalOf, type Journal } from '../host/journal.ts';
import { machineLock, upkeepLockWaitMs, withLock } from '../../../util/lock.ts';
import { prepareMachine } from '../host/machine.ts';
import { mesosCgroup, mesosGroup, prepareForMesos } from '../control-plane/mesos.ts';
import { createNetwork } from '../network/network.ts';
import { createTmpfsFolder } from '../host/mounts.ts';
import { refuseClaimed } from '../notebook-dir/choose.ts';
import { arrangeNotebooks } from '../notebook-dir/link.ts';
import { mountNotebookDir } from '../notebook-dir/mount.ts';
import { runQuietly, type Phase } from '../../../util/phase.ts';
import { bridgePortChecks, checkExecutable, checkKernel, checkMachine } from './host-checks.ts';
import { unblockReplication } from '../final-snapshot/replication-block.ts';
import { retryUnanswered } from '../host/service-logs.ts';
import { addService, serviceNames, superviseServices } from '../host/services.ts';
import { daemonNames, masterPorts, planCluster, type ClusterLayout, type LocalSettings } from '../settings/settings.ts';
import { shareOf } from '../share/share.ts';
import { addCommandVersion, requireSameVersion } from '../versions/running.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import { versions } from '../versions/store.ts';
import { checkZooKeeper } from '../control-plane/zookeeper.ts';

/**
 * Creates a local cluster, or completes a partly created one. Idempotent. If none of its processes is alive, as after a reboot, the cluster
 * is removed and recreated with its data.
 *
 * @param warn receives warnings, such as data lost in a power failure
 *
 * @throws {MachineError} if a component cannot be set up; what was created stays in the journal for `down`
 *
 * @throws {UsageError} if a requested network is in use, or a setting differs from that of the running cluster
 *
 * @throws {RegentError} `REGENT_BUSY` if another process holds the cluster's lock
 */
export function provisionCluster(
  settings: LocalSettings,
  phase: Phase = runQuietly,
  warn: (sentence: string) => void = () => undefined,
): Promise<LocalCluster> {
  return withLock(settings.name, upkeepLockWaitMs, () => createCluster(settings, phase, warn));
}

async function createCluster(settings: LocalSettings, phase: Phase, warn: (sentence: string) => void): Promise<LocalCluster> {
  const provisioning = { settings, nothingRan: clusterPids(settings.name).length === 0, warn };
  const cluster = await phase('agents', () => createAgents(provisioning));
  const share = shareOf(cluster);
  const controlPlane = cluster.mesos === 'embedded' ? 'infra etcd, Calico and Mesos' : 'infra etcd and Calico';
  await Promise.all([
    phase(`shared storage (${share.title})`, () => share.start(servicesFolder(cluster))),
    phase('Docker engine and node image', () => provisionDocker(cluster, provisioning)),
    phase(controlPlane, () => provisionControlPlane(cluster, provisioning)),
  ]);
  for (const note of arrangeNotebooks(cluster)) warn(note);
  return cluster;
}

/** What the phases of `createCluster` share. */
interface Provisioning {
  readonly settings: LocalSettings;
  /** Whether none of the cluster's processes was alive before the first phase. */
  readonly nothingRan: boolean;
  readonly warn: (sentence: string) => void;
}

/** Allocates the cluster, creates its network and folders, and starts runit. */
async function createAgents({ settings, nothingRan, warn }: Provisioning): Promise<LocalCluster> {
  const imagePath = settings.isVersioned === true ? savedArchivePath(settings.name, settings.imageTag) : settings.imagePath;
  await prepare(settings);
  await unblockReplication(settings.name);
  const { cluster, journal } = await withLock(machineLock, 20_000, () => allocateCluster(settings));
  if (settings.isVersioned === true) await installVersion(settings, nothingRan);
  if (nothingRan) await migrateContainerdRoot(cluster, warn);
  await createNetwork(cluster, journal);
  await createAgentFolders(cluster, journal);
  await mountNotebookDir(cluster);
  if (cluster.mesos === 'external') {
    for (const agent of cluster.agents) createLimitableCgroup(mesosCgroup(cluster, agent));
    prepareForMesos(cluster, { ...settings, imagePath });
  }
  await supervise(cluster, (services) => addServices(cluster, services, settings));
  return cluster;
}

async function provisionDocker(cluster: LocalCluster, { settings, nothingRan }: Provisioning): Promise<void> {
  await startDocker(cluster, servicesFolder(cluster));
  if (nothingRan) await dropOutdatedImage(cluster, settings.imageTag, settings.imagePath);
  await loadImage(cluster, settings);
}

async function provisionControlPlane(cluster: LocalCluster, { settings, nothingRan, warn }: Provisioning): Promise<void> {
  const services = servicesFolder(cluster);
  const lost = nothingRan ? await repairStore(cluster, settings) : null;
  if (lost !== null) warn(lost);
  await startControlPlane(cluster, services);
  await startCalico(cluster, services, settings);
  await awaitControlPlane(cluster);
  await retryUnanswered(cluster, () => deleteStaleRecords(cluster));
}

/**
 * Installs the cluster's copy of Regent and its image archive. Runs before any service starts, so that a running cluster always has its
 * copy.
 */
async function installVersion({ name, imageTag, imagePath }: LocalSettings, isColdStart: boolean): Promise<void> {
  await addCommandVersion(name);
  if (isColdStart) await dropOutdatedArchive(name, imageTag, imagePath);
  await saveImageArchive(name, { tag: imageTag, path: imagePath });
  versions.select(name, commandVersion());
  // In a running cluster, a rollout may need a second version or image.
  if (!isColdStart) return;
  await versions.collect(name);
  removeOtherArchives(name, imageTag);
}

/** Runs all checks before anything is created, and cleans up after a cluster whose processes have all died. */
async function prepare(settings: LocalSettings): Promise<void> {
  const { name } = settings;
  requireKnownState(name);
  if (settings.isVersioned === true) requireSameVersion(name);
  const keyFile = join(clusterPaths(name).state, 'key');
  if (existsSync(keyFile)) readKeyFile(keyFile);
  await checkMachine(settings);
  if (settings.mesos === 'embedded' && (settings.masters ?? 1) > 1) checkZooKeeper();
  shareOf(planCluster(settings)).check();
  if (clusterPids(name).length === 0) {
    markAllStopped(name);
    // After a reboot /run is empty, but its journal is still open, and Mesos and Docker remember their containers.
    if (readDescription(name) !== null || journalOf(name).entries.length > 0)
      await removeClusterLocked(name, { purge: false, phase: runQuietly });
  }
  if (readDescription(name) !== null) return;
  await checkKernel();
  if (settings.isVersioned === true) await checkExecutable();
  const masters = settings.mesos === 'embedded' ? masterPorts(settings) : [];
  for (const check of Object.values(bridgePortChecks(masters))) await check();
}

/** Allocates the cluster's addresses and saves its description. Needs `machineLock`, so that no other cluster picks the same ones. */
export async function allocateCluster(settings: ClusterLayout): Promise<{ cluster: LocalCluster; journal: Journal }> {
  prepareMachine();
  const cluster = planCluster(settings);
  if (cluster.notebookDir !== undefined) refuseClaimed(cluster.name, cluster.notebookDir);
  shareOf(cluster).claim();
  const journal = journalOf(cluster.name);
  journal.note({ kind: 'folder', path: cluster.stateDir, keep: true });
  for (const path of [cluster.runDir, cluster.logDir]) journal.note({ kind: 'folder', path });
  await createTmpfsFolder(cluster.runDir);
  // The host's other accounts must not read notebooks or run programs that users left in the share. Containers are unaffected, because they
  // reach the share through their own mount.
  for (const path of [cluster.runDir, cluster.stateDir, cluster.logDir]) {
    mkdirSync(path, { recursive: true });
    chmodSync(path, 0o700);
  }
  writeDescription(cluster);
  return { cluster, journal };
}

/** Creates the cluster's cgroups, and starts runit on the services that `add` writes to its folder. */
export async function supervise(cluster: LocalCluster, add: (services: string) => void): Promise<void> {
  const services = servicesFolder(cluster);
  const journal = journalOf(cluster.name);
  journal.note({ kind: 'cgroup', name: clusterCgroup(cluster.name) });
  const agents = cluster.mesos === 'external' ? cluster.agents.map(mesosGroup) : [];
  createCpuGroups(cluster.name, ['services', 'containers', ...agents]);
  forbidSwap(cluster.name);
  capContainerCpu(cluster.name, ['containers', ...agents]);
  const cgroups = [...createServicesCgroup(cluster.name), ...prioritizeServices(cluster.name)];
  journal.note({ kind: 'services', folder: services });
  mkdirSync(services, { recursive: true });
  add(services);
  await superviseServices(services, cgroups);
}

function addServices(cluster: LocalCluster, services: string, settings: LocalSettings): void {
  addDockerServices(cluster, services);
  addControlPlaneServices(cluster, services, settings);
  shareOf(cluster).addServices(services, settings);
  // The supervisor scans for new folders only every 5 s, so create placeholders now. Their scripts are written later.
  for (const name of [...daemonNames(settings.standbys), 'gateway']) reserveService(cluster, services, name);
}

function reserveService(cluster: LocalCluster, services: string, name: string): void {
  if (serviceNames(services).includes(name)) return;
  addService(services, cluster.logDir, { name, run: [`echo "nothing is set up to run as ${name}"`, 'exec sleep 60'] });
}
