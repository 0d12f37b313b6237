/**
 * A temporary cluster that shows whether `up` can work on this host. It runs the steps of `up` that depend on the host, with two agents,
 * a folder as the share, and without the node image, etcd, Mesos and Calico. Its name derives from the real cluster's, so the next
 * trial removes an abandoned one.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../../domain/errors.ts';
import type { Settings } from '../../../domain/settings.ts';
import { command, tryCommand } from '../../../util/process.ts';
import { agentFolders, createAgentFolders } from '../agents/agent-mounts.ts';
import { isBridgeOpen } from '../network/bridge-probe.ts';
import { clusterPaths, servicesFolder, type LocalCluster } from '../description.ts';
import { addDockerServices, startDocker } from '../docker/docker.ts';
import { removeClusterLocked } from '../lifecycle/down.ts';
import { journalOf } from '../host/journal.ts';
import { machineLock, withLock } from '../../../util/lock.ts';
import { isMountPoint, removeFolder } from '../host/mounts.ts';
import { createNetwork } from '../network/network.ts';
import { runQuietly } from '../../../util/phase.ts';
import { smallPool, type ClusterLayout } from '../settings/settings.ts';
import { shareOf } from '../share/share.ts';
import { allocateCluster, supervise } from '../lifecycle/up.ts';

export interface DockerFeatures {
  readonly ServerVersion: string;
  readonly MemoryLimit: boolean;
  readonly SwapLimit: boolean;
  readonly PidsLimit: boolean;
}

const lockWaitMs = 180_000;
const content = 'written to the share';

/** Each step needs the ones before it, and throws the error that `up` would. */
export class TrialCluster {
  readonly #cluster: LocalCluster;

  private constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
  }

  /** Removes the trial cluster afterwards, also after a failure. Its state is on the disk that the cluster `name` uses. */
  static run<T>({ name }: Settings, use: (trial: TrialCluster) => Promise<T>): Promise<T> {
    const trialName = `doctor-${createHash('sha256').update(name).digest('hex').slice(0, 12)}`;
    const { state } = clusterPaths(trialName);
    const layout: ClusterLayout = {
      name: trialName,
      agents: 2,
      pool: smallPool(trialName),
      mesos: 'embedded',
      calicoBinDir: '',
      imageTag: '',
    };
    const onClusterDisk = join(clusterPaths(name).state, '.doctor');
    const remove = async (): Promise<void> => {
      await removeClusterLocked(trialName, { purge: true, phase: runQuietly });
      // A purge treats the bind mount as a user's disk, and leaves it mounted.
      if (isMountPoint(state)) {
        await command('umount', ['--lazy', state]);
        await removeClusterLocked(trialName, { purge: true, phase: runQuietly });
      }
      await removeFolder(onClusterDisk);
    };
    return withLock(trialName, lockWaitMs, async () => {
      if (existsSync(state)) await remove();
      try {
        mkdirSync(state, { recursive: true });
        if (isMountPoint(clusterPaths(name).state)) {
          mkdirSync(onClusterDisk, { recursive: true });
          await command('mount', ['--bind', '--make-private', onClusterDisk, state]);
        }
        const { cluster } = await withLock(machineLock, 20_000, () => allocateCluster(layout));
        return await use(new TrialCluster(cluster));
      } finally {
        await remove();
      }
    });
  }

  /** Resolves to the firewall chains that had to be opened. */
  async connect(): Promise<readonly string[]> {
    const opened = await createNetwork(this.#cluster, journalOf(this.#cluster.name));
    if (await isBridgeOpen(this.#cluster, true)) return opened;
    throw new MachineError('network namespaces on a bridge cannot reach this host or each other', {
      next: 'Check for a VPN, a routing rule or a network manager that takes over new links. They are named rg*.',
    });
  }

  /** Starts the supervisor and the share, and writes a file. Resolves to the share's title. */
  async share(): Promise<string> {
    const cluster = this.#cluster;
    const share = shareOf(cluster);
    await createAgentFolders(cluster, journalOf(cluster.name));
    await supervise(cluster, (services) => addDockerServices(cluster, services));
    await share.start(servicesFolder(cluster));
    for (const agent of cluster.agents) writeFileSync(join(agentFolders(cluster, agent).share, agent.name), content);
    return share.title;
  }

  /** Starts Docker, and reads the file in a container with the limits of a real one. The container borrows the host's /usr. */
  async runContainer(): Promise<DockerFeatures> {
    const cluster = this.#cluster;
    const docker = (...args: readonly string[]): Promise<string> => command('docker', ['-H', cluster.dockerHost, ...args]);
    await startDocker(cluster, servicesFolder(cluster));
    const archive = join(cluster.runDir, 'image.tar');
    await command('tar', ['--create', '--file', archive, '--directory=/', '--no-recursion', 'lib', 'lib64']);
    await docker('import', archive, 'trial');
    rmSync(archive);
    const limits = '--rm --network=none --memory=64m --memory-swap=64m --cpu-shares=512 --pids-limit=64 --cap-drop=ALL'.split(' ');
    const volumes = ['--volume=/usr:/usr:ro', `--volume=${cluster.agents[0]?.storageDir}:/mnt:rw,rslave`];
    const run = ['run', ...limits, '--security-opt=no-new-privileges', ...volumes, 'trial', '/usr/bin/cat', '/mnt/share/agent2'];
    const { stdout, stderr } = await tryCommand('docker', ['-H', cluster.dockerHost, ...run]);
    if (stdout !== content)
      throw new MachineError(`Docker cannot run a container: ${stderr.trim().slice(-600)}`, {
        next: "Fix that cause. Regent is tested with Debian's docker.io, containerd and runc.",
      });
    return JSON.parse(await docker('info', '--format', '{{json .}}')) as DockerFeatures;
  }
}
