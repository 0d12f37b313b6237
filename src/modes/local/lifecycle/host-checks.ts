/** What a local cluster needs from its host. A failed check that `up` also runs throws a `MachineError` that names the fix. */
import { accessSync, constants, existsSync, readFileSync, statfsSync } from 'node:fs';
import { availableParallelism, machine, totalmem } from 'node:os';
import { join } from 'node:path';
import { MachineError } from '../../../domain/errors.ts';
import { defaultMemoryMib, type Settings } from '../../../domain/settings.ts';
import { checkDisk, checkPrograms, missingPrograms } from '../../../host/checks/host.ts';
import { error, ok, skipped, warning, type Checks, type Result } from '../../../host/checks/result.ts';
import { cacheDirectory, nodeImage } from '../../../host/image/image.ts';
import { clusterPrograms, diskMib, isPodman, programPackages, requirePrograms } from '../../../host/needs/cluster-host.ts';
import { sharePrograms } from '../share/choice.ts';
import { existingParent } from '../../../util/files.ts';
import { listenError } from '../../../util/ports.ts';
import { tryCommand } from '../../../util/process.ts';
import { cgroupFolders } from '../host/cgroups.ts';
import { clusterPaths, readFormerDescription, stateRoot } from '../description.ts';
import { isMountPoint } from '../host/mounts.ts';
import { zooKeeperPorts } from '../control-plane/zookeeper.ts';

export const isRoot = process.getuid?.() === 0;
export const needsRoot = skipped('not checked without root', 'Run this command with sudo.');

const controlPlaneMib = 1024;
/** File systems that cannot hold a cluster's state, by their magic number in statfs(2). */
const unsuitable: Readonly<Record<number, string>> = { 0x794c7630: 'overlayfs', 0x6969: 'NFS', 0x01021994: 'tmpfs' };
const forwardSwitch = '/proc/sys/net/ipv4/ip_forward';
const containerAdvice = "A container needs the options in Regent's compose.yaml. See docs/operations/installation.md#docker-compose.";
const kernelAdvice = (modules: string): string =>
  `Run "modprobe -a ${modules}" as root, outside any container. If that fails, boot your distribution's standard kernel.`;

/** The checks of the host, by their released ids. `doctor` reports them all, and `up` runs those without which it cannot start. */
export function hostChecks({ name, nodes, mem, masters, storage }: Settings): Checks {
  const { state } = clusterPaths(name);
  const stateDisk = (folder: string): Result => {
    const result = checkDisk(folder, diskMib);
    if (isRoot) accessSync(existingParent(folder), constants.W_OK);
    const type = unsuitable[statfsSync(existingParent(folder)).type];
    return type === undefined ? result : warning(`${folder} is on ${type}`, 'Mount an ext4 or XFS disk there.');
  };
  return {
    root: () => (isRoot ? ok('running as root') : warning('a local cluster needs root', 'Start it with sudo.')),
    cpu: () => {
      if (machine() !== 'x86_64') return error(`the node image does not run on ${machine()}`, 'Use an x86-64 machine.');
      const cores = availableParallelism();
      return cores < 2 ? warning('one core causes needless elections', 'Add a second core.') : ok(`x86-64, ${cores} cores`);
    },
    memory: () => {
      const totalMib = Math.floor(Math.min(totalmem(), process.constrainedMemory() || Infinity) / 1024 ** 2);
      const neededMib = nodes * (mem ?? defaultMemoryMib(totalMib, nodes)) + controlPlaneMib;
      const message = `${totalMib} MiB; the cluster may use ${neededMib} MiB`;
      return neededMib > totalMib ? warning(message, 'Add memory, or lower --mem or --nodes.') : ok(message);
    },
    'state-disk': () => stateDisk(state),
    'docker-disk': () => (isMountPoint(join(state, 'docker')) ? stateDisk(join(state, 'docker')) : null),
    'state-exec': checkExecutable,
    'cache-disk': () => checkDisk(cacheDirectory(), diskMib),
    programs: () =>
      checkPrograms({
        ...clusterPrograms,
        ...sharePrograms({ name, storage }),
        mmdebstrap: 'mmdebstrap',
        ...(masters > 1 && { java: 'default-jre-headless' }),
      }),
    docker: () => (isPodman() ? error('the docker command is Podman', 'Run: apt-get remove podman-docker') : null),
    keyring: () =>
      existsSync('/usr/share/keyrings/debian-archive-keyring.gpg') || nodeImage().exists
        ? null
        : warning("building the node image needs Debian's archive keys", 'Run: apt-get install debian-archive-keyring gpg'),
    forwarding: checkForwarding,
    networking: checkNetworking,
    overlay: () => checkFileSystem('overlay', { dryRun: true }),
    fuse: () => checkFileSystem('fuse', { dryRun: true }),
    cgroups: checkCgroups,
  };
}

/** Checks for root, disk space, forwarding and the required programs. It must be quick, because every `up` runs it. */
export async function checkMachine({ name }: { readonly name: string }): Promise<void> {
  if (!isRoot) throw new MachineError('permission denied: a local cluster needs root', { next: 'Run the command with sudo.' });
  // An existing cluster has its images, and must start on a full disk, so that its users can delete files.
  checkDisk(clusterPaths(name).state, readFormerDescription(name) === null ? 1024 : 64);
  checkForwarding();
  requirePrograms(programPackages);
}

/** Checks the kernel before a cluster is created, and loads the file system modules. Call `checkMachine` first. */
export async function checkKernel(): Promise<void> {
  await checkNetworking();
  for (const type of ['overlay', 'fuse'] as const) await checkFileSystem(type, { dryRun: false });
  checkCgroups();
}

/** Runs a script from the root of the state folders, or from its nearest existing parent. */
export async function checkExecutable(): Promise<Result> {
  if (!isRoot) return needsRoot;
  const script = join(existingParent(stateRoot), `.regent-trial-${process.pid}`);
  const { exitCode, stderr } = await tryCommand('sh', [
    '-ec',
    'trap \'rm -f "$0"\' EXIT; echo "#!/bin/sh" >"$0"; chmod 700 "$0"; "$0"',
    script,
  ]);
  if (exitCode === 0) return ok(`programs run from ${stateRoot}`);
  throw new MachineError(`cannot run programs from ${stateRoot}: ${stderr.trim().split(': ').at(-1)}`, {
    next: `Mount a writable file system without noexec at ${stateRoot}.`,
  });
}

function checkForwarding(): Result {
  if (!isRoot) return needsRoot;
  try {
    accessSync(forwardSwitch, constants.W_OK);
    return ok('IPv4 forwarding can be enabled');
  } catch (cause) {
    throw new MachineError(`cannot enable IPv4 forwarding: ${forwardSwitch} is not writable`, { cause, next: containerAdvice });
  }
}

/** Tries each feature in a temporary network namespace. */
async function checkNetworking(): Promise<Result> {
  if (!isRoot) return needsRoot;
  if (missingPrograms(['unshare', 'ip', 'nft']).length > 0)
    return skipped('not checked without unshare, ip and nft', 'Install the missing programs.');
  const probes = {
    'veth pairs': 'ip link add regent-a type veth peer name regent-b',
    bridges: 'ip link add regent-c type bridge',
    'nftables with conntrack and owner matches':
      "nft 'add table ip regent; add chain ip regent c { type filter hook output priority 0; }; " +
      "add rule ip regent c ct state new meta skuid 1 reject'",
  };
  const script = Object.entries(probes)
    .map(([feature, trial]) => `${trial} >/dev/null 2>&1 || echo "${feature}"`)
    .join('\n');
  const { exitCode, stdout, stderr } = await tryCommand('unshare', ['--net', 'sh', '-c', script]);
  if (exitCode !== 0) throw new MachineError(`cannot create a network namespace: ${stderr.trim()}`, { next: containerAdvice });
  if (stdout !== '')
    throw new MachineError(`the kernel lacks ${stdout.trim().replaceAll('\n', ', ')}`, {
      next: kernelAdvice('veth bridge nf_tables nft_ct nft_reject_ipv4'),
    });
  return ok('namespaces, veth pairs, bridges and nftables work');
}

/** Checks that the kernel has a file system, and loads its module if necessary. With `dryRun`, a module that could be loaded is enough. */
async function checkFileSystem(type: 'overlay' | 'fuse', { dryRun }: { readonly dryRun: boolean }): Promise<Result> {
  if (!hasFileSystem(type)) {
    const { exitCode } = await tryCommand('modprobe', [...(dryRun ? ['--dry-run'] : []), type]);
    if (dryRun && exitCode === 0) return ok('available');
    if (!hasFileSystem(type)) throw new MachineError(`the kernel lacks the ${type} file system`, { next: kernelAdvice(type) });
  }
  if (type === 'fuse' && !existsSync('/dev/fuse'))
    throw new MachineError('/dev/fuse is missing, so data folders and replicated storage cannot be mounted', {
      next: 'Run: mknod -m 666 /dev/fuse c 10 229',
    });
  return ok('available');
}

function checkCgroups(): Result {
  if (cgroupFolders('').length > 0) return ok('mounted');
  throw new MachineError('no control groups are mounted, and Docker needs them', { next: 'Run: mount -t cgroup2 none /sys/fs/cgroup' });
}

/**
 * Checks ports on the bridge's address before the bridge exists. Only a program that listens on all addresses can conflict.
 *
 * @param masters the ports of the embedded Mesos masters
 */
export function bridgePortChecks(masters: readonly number[]): Checks {
  const users = { 'the infra etcd': [2379, 2380], 'a Mesos master': masters, ZooKeeper: masters.length > 1 ? zooKeeperPorts : [] };
  return Object.fromEntries(
    Object.entries(users).flatMap(([user, ports]) => ports.map((port) => [`port-${port}`, () => checkBridgePort(port, user)])),
  );
}

async function checkBridgePort(port: number, user: string): Promise<Result> {
  // This loopback address is in use only where a program listens on all addresses.
  const cause = await listenError('127.99.99.99', port);
  if (cause === null) return ok(`free for ${user}`);
  throw new MachineError(`port ${port}, which ${user} needs on the cluster's bridge, is in use on all addresses of this machine`, {
    cause,
    next: `Stop that program or bind it to one address; \`ss -ltnp sport = ${port}\` shows it.`,
  });
}

function hasFileSystem(type: string): boolean {
  return readFileSync('/proc/filesystems', 'utf8')
    .split('\n')
    .some((line) => line.trim().split(/\s+/).at(-1) === type);
}
