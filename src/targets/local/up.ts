/** Creates or completes a local cluster: namespaces, Docker engine, infra etcd, storage, Calico and Mesos. */
import { chmodSync, existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { readKeyFile } from '../../adapters/store/key-file.ts';
import { makeAgentFolders } from './agent-mounts.ts';
import { favour, forbidSwap, leaveSomeCpu, makeLimitableCgroup, makeServicesCgroup, membersOf, rigCgroup } from './cgroups.ts';
import { addControlPlaneServices, awaitControlPlane, mendStore, startCalico, startControlPlane } from './control-plane.ts';
import { readRig, requireKnownState, rigPaths, servicesFolder, stateRoot, writeRig, type RigDescription } from './description.ts';
import { addDockerServices, loadImage, migrateContainerdRoot, startDocker } from './docker.ts';
import { takeAway } from './down.ts';
import { forgetTheDead, noteAllDead } from './forget.ts';
import { dropOutdatedArchive, dropOutdatedImage, keepImageArchive, keptArchive, removeOtherArchives } from './image-archives.ts';
import { journalOf, type Journal } from './journal.ts';
import { machineLock, upkeepMs, withLock } from '../../util/lock.ts';
import { prepareMachine } from './machine.ts';
import { mesosCgroup, mesosGroup, prepareForMesos } from './mesos.ts';
import { makeNetwork } from './network.ts';
import { makeInMemory } from './mounts.ts';
import { runQuietly, type Phase } from '../../util/phase.ts';
import { bridgePortChecks, checkExecutable, checkKernel, checkMachine } from './preconditions.ts';
import { unblockReplication } from './replication-block.ts';
import { addService, serviceNames, superviseServices } from './services.ts';
import { daemonNames, masterPorts, planRig, type RigLayout, type RigSettings } from './settings.ts';
import { addStorageServices, makeStorage, refuseOtherBricks } from './storage.ts';
import { addCommandVersion, requireSameVersion } from './versions/running.ts';
import { commandVersion } from '../../provision/versions/manifest.ts';
import { versions } from './versions/store.ts';
import { checkZooKeeper } from './zookeeper.ts';

export { servicesFolder } from './description.ts';
export type { Phase } from '../../util/phase.ts';

/**
 * Creates a local cluster, or completes a partly created one. Idempotent. If none of its processes is alive, as after a reboot, the cluster
 * is removed and recreated with its data.
 *
 * @param warn receives warnings, such as data lost in a power failure
 *
 * @throws {MachineError} if a component cannot be set up; what was created stays in the journal for `downRig`
 *
 * @throws {UsageError} if a requested network is in use, or a setting differs from that of the running cluster
 *
 * @throws {RegentError} `REGENT_BUSY` if another process holds the cluster's lock
 */
export function upRig(
  settings: RigSettings,
  phase: Phase = runQuietly,
  warn: (sentence: string) => void = () => undefined,
): Promise<RigDescription> {
  return withLock(settings.name, upkeepMs, () => createCluster(settings, phase, warn));
}

async function createCluster(settings: RigSettings, phase: Phase, warn: (sentence: string) => void): Promise<RigDescription> {
  const nothingRan = membersOf(settings.name).length === 0;
  const imagePath = settings.isVersioned === true ? keptArchive(settings.name, settings.imageTag) : settings.imagePath;
  const rig = await phase('agents', async () => {
    await prepare(settings);
    await unblockReplication(settings.name);
    const { rig: claimed, journal } = await withLock(machineLock, 20_000, () => claim(settings));
    if (settings.isVersioned === true) await installVersion(settings, nothingRan);
    if (nothingRan) await migrateContainerdRoot(claimed, warn);
    await makeNetwork(claimed, journal);
    await makeAgentFolders(claimed, journal);
    if (claimed.mesos === 'external') {
      for (const agent of claimed.agents) makeLimitableCgroup(mesosCgroup(claimed, agent));
      prepareForMesos(claimed, { ...settings, imagePath });
    }
    await supervise(claimed, (services) => addServices(claimed, services, settings));
    return claimed;
  });
  const services = servicesFolder(rig);
  await Promise.all([
    phase('shared storage (GlusterFS)', () => makeStorage(rig, services)),
    phase('Docker engine and node image', async () => {
      await startDocker(rig, services);
      if (nothingRan) await dropOutdatedImage(rig, settings.imageTag, settings.imagePath);
      await loadImage(rig, settings);
    }),
    phase(rig.mesos === 'embedded' ? 'infra etcd, Calico and Mesos' : 'infra etcd and Calico', async () => {
      const lost = nothingRan ? await mendStore(rig, settings) : null;
      if (lost !== null) warn(lost);
      await startControlPlane(rig, services);
      await startCalico(rig, services, settings);
      await awaitControlPlane(rig);
      await forgetTheDead(rig);
    }),
  ]);
  return rig;
}

/** Runs before any service starts, so that a running cluster always has its copy. */
async function installVersion({ name, imageTag, imagePath }: RigSettings, isColdStart: boolean): Promise<void> {
  await addCommandVersion(name);
  if (isColdStart) await dropOutdatedArchive(name, imageTag, imagePath);
  await keepImageArchive(name, { tag: imageTag, path: imagePath });
  versions.select(name, commandVersion());
  // In a running cluster, a rollout may need a second version or image.
  if (!isColdStart) return;
  await versions.collect(name);
  removeOtherArchives(name, imageTag);
}

/** Runs all checks before anything is created, and cleans up after a cluster whose processes have all died. */
async function prepare(settings: RigSettings): Promise<void> {
  const { name } = settings;
  requireKnownState(name);
  if (settings.isVersioned === true) requireSameVersion(name);
  const keyFile = join(rigPaths(name).state, 'key');
  if (existsSync(keyFile)) readKeyFile(keyFile);
  await checkMachine(`/var/lib/regent/${name}`);
  if (settings.mesos === 'embedded' && (settings.masters ?? 1) > 1) checkZooKeeper();
  refuseOtherBricks(planRig(settings));
  if (membersOf(name).length === 0) {
    noteAllDead(name);
    // After a reboot /run is empty, but the rig's journal is still open, and Mesos and Docker remember their containers.
    if (readRig(name) !== null || journalOf(name).entries.length > 0) await takeAway(name, { purge: false, phase: runQuietly });
  }
  if (readRig(name) !== null) return;
  await checkKernel();
  if (settings.isVersioned === true) await checkExecutable(stateRoot);
  const masters = settings.mesos === 'embedded' ? masterPorts(settings) : [];
  for (const check of Object.values(bridgePortChecks(masters))) await check();
}

/** Allocates the cluster's addresses and saves its description. Needs `machineLock`, so that no other cluster picks the same ones. */
export async function claim(settings: RigLayout): Promise<{ rig: RigDescription; journal: Journal }> {
  prepareMachine();
  const rig = planRig(settings);
  const journal = journalOf(rig.name);
  journal.note({ kind: 'folder', path: rig.stateDir, keep: true });
  for (const path of [rig.runDir, rig.logDir]) journal.note({ kind: 'folder', path });
  await makeInMemory(rig.runDir);
  // The host's other accounts must not read notebooks or run programs that users left in the share. Containers are unaffected, because they
  // reach the share through their own mount.
  for (const path of [rig.runDir, rig.stateDir, rig.logDir]) {
    mkdirSync(path, { recursive: true });
    chmodSync(path, 0o700);
  }
  writeRig(rig);
  return { rig, journal };
}

/** Creates the cluster's cgroups, and starts runit on the services that `add` writes to its folder. */
export async function supervise(rig: RigDescription, add: (services: string) => void): Promise<void> {
  const services = servicesFolder(rig);
  const journal = journalOf(rig.name);
  journal.note({ kind: 'cgroup', name: rigCgroup(rig.name) });
  journal.note({ kind: 'services', folder: services });
  mkdirSync(services, { recursive: true });
  add(services);
  const agents = rig.mesos === 'external' ? rig.agents.map(mesosGroup) : [];
  favour(rig.name, ['services', 'containers', ...agents]);
  forbidSwap(rig.name);
  leaveSomeCpu(rig.name, ['containers', ...agents]);
  await superviseServices(services, makeServicesCgroup(rig.name));
}

function addServices(rig: RigDescription, services: string, settings: RigSettings): void {
  addDockerServices(rig, services);
  addControlPlaneServices(rig, services, settings);
  addStorageServices(rig, services);
  // The supervisor scans for new folders only every 5 s, so create placeholders now. Their scripts are written later.
  for (const name of [...daemonNames(settings.standbys), 'gateway']) reserveService(rig, services, name);
}

function reserveService(rig: RigDescription, services: string, name: string): void {
  if (serviceNames(services).includes(name)) return;
  addService(services, rig.logDir, { name, run: [`echo "nothing is set up to run as ${name}"`, 'exec sleep 60'] });
}
