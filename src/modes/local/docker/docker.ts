/** The local cluster's private containerd and Docker engine, and its node image. */
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createDockerEngine } from '../../../adapters/docker/engine.ts';
import { errorMessageOf } from '../../../domain/errors.ts';
import { containerdProgram, containerdSocket, dockerdCommand, dockerFiles, dockerPidFile } from '../../../host/docker.ts';
import { command, tryCommand } from '../../../util/process.ts';
import { parseNet } from '../network/addresses.ts';
import { containersCgroup } from '../host/cgroups.ts';
import type { LocalCluster } from '../description.ts';
import { pruneImages } from './images.ts';
import { isMountPoint, removeLargeFolder } from '../host/mounts.ts';
import { awaitReady } from '../host/service-logs.ts';
import { addService, startService } from '../host/services.ts';
import { linkName, type LocalSettings } from '../settings/settings.ts';
import { succeeds } from '../../../util/attempt.ts';
import { formatAddress } from '../../../util/ipv4.ts';

/** Inside `docker`, so that a disk mounted there holds the images of every Docker release. dockerd reserves `docker/containerd`. */
const containerdRoot = ({ stateDir }: LocalCluster): string => join(stateDir, 'docker/containerd-root');
/** A state folder may have the images here. This folder stays in use while it exists. */
const formerContainerdRoot = ({ stateDir }: LocalCluster): string => join(stateDir, 'containerd');

/**
 * Moves containerd's data from the former folder to a disk that is mounted at `docker`. containerd must not be running. After a failure
 * or an interruption the former folder is complete, and stays in use.
 */
export async function migrateContainerdRoot(cluster: LocalCluster, warn: (message: string) => void): Promise<void> {
  const [source, target] = [formerContainerdRoot(cluster), containerdRoot(cluster)];
  const [partial, moved] = [`${target}.partial`, `${source}.moved`];
  // If both exist, the source was recreated after the migration, and the target has the images.
  if (existsSync(source) && !existsSync(target) && isMountPoint(dirname(target)) && !isMountPoint(source))
    try {
      await removeLargeFolder(partial);
      await command('cp', ['--archive', source, partial], { timeoutMs: 600_000 });
      await command('sync', ['--file-system', partial], { timeoutMs: 600_000 });
      renameSync(partial, target);
      renameSync(source, moved);
    } catch (error) {
      warn(`warning: Docker's images stay in ${source}: ${errorMessageOf(error)}`);
    }
  for (const leftover of [partial, moved]) await removeLargeFolder(leftover);
}

export function addDockerServices(cluster: LocalCluster, services: string): void {
  const docker = {
    ...cluster,
    configDir: cluster.runDir,
    containerdRoot: existsSync(formerContainerdRoot(cluster)) ? formerContainerdRoot(cluster) : containerdRoot(cluster),
    cgroupParent: containersCgroup(cluster.name),
  };
  mkdirSync(join(cluster.stateDir, 'docker'), { recursive: true });
  for (const { path, content } of dockerFiles(docker)) writeFileSync(path, content);
  addService(services, cluster.logDir, { name: 'containerd', ...containerdProgram(docker) });
  // By default dockerd takes over the host's docker0, and with --bridge=none it deletes it. So it gets a bridge that no node uses, in the
  // free upper half of the subnet. The packet rules drop everything that arrives from that bridge.
  const bridge = linkName(cluster.name, 'd');
  addService(services, cluster.logDir, {
    name: 'dockerd',
    before: [
      `rm -f ${dockerPidFile(docker)}`,
      `[ -e /sys/class/net/${bridge} ] || ip link add ${bridge} type bridge`,
      `ip address replace ${formatAddress(parseNet(cluster.subnet).base + 129)}/25 dev ${bridge}`,
      `until [ -S ${containerdSocket(docker)} ]; do sleep 0.05; done`,
    ],
    command: dockerdCommand(docker, [`--bridge=${bridge}`, '--live-restore']),
  });
}

export async function startDocker(cluster: LocalCluster, services: string): Promise<void> {
  await Promise.all([startService(services, 'containerd'), startService(services, 'dockerd')]);
  await awaitReady(cluster, 'containerd', () => existsSync(containerdSocket(cluster)), 40_000, 25);
  const docker = createDockerEngine(cluster.dockerHost);
  await awaitReady(cluster, 'dockerd', () => succeeds(docker.list()), 40_000, 25);
}

/** Does nothing if the engine has the tag. Otherwise, it loads the image and removes its other versions. */
export async function loadImage(
  cluster: LocalCluster,
  { imageTag, imagePath }: Pick<LocalSettings, 'imageTag' | 'imagePath'>,
): Promise<void> {
  const docker = (...args: readonly string[]): readonly string[] => ['-H', cluster.dockerHost, ...args];
  const present = await tryCommand('docker', docker('image', 'inspect', '--format', '{{.Id}}', imageTag));
  if (present.exitCode === 0) return;
  await command('docker', docker('load', '--quiet', '--input', imagePath), { timeoutMs: 300_000 });
  await pruneImages(cluster, imageTag);
}

export async function removeContainers(cluster: LocalCluster): Promise<void> {
  if (!existsSync(cluster.dockerHost.replace('unix://', ''))) return;
  const docker = createDockerEngine(cluster.dockerHost);
  const found = await docker.list().catch(() => []);
  // If the engine does not finish in time, the caller kills the remaining processes.
  if (found.length > 0)
    await tryCommand('docker', ['-H', cluster.dockerHost, 'rm', '-f', '-v', ...found.map(({ id }) => id)], { timeoutMs: 8_000 });
}

/** Deletes Docker's container records. The containers' processes must have exited. */
export function deleteContainerRecords(cluster: LocalCluster): void {
  rmSync(join(cluster.stateDir, 'docker/containers'), { recursive: true, force: true });
}
