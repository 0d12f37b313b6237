/** Checks of the host, shared by `up` and `doctor`. A failed check throws a `MachineError` that names the fix. */
import { accessSync, constants, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../domain/errors.ts';
import { tryCommand } from '../../util/process.ts';
import { cgroupFolders } from './cgroups.ts';
import { checkDisk, missingPrograms } from '../../provision/checks/host.ts';
import { existingParent } from '../../util/files.ts';
import { listenError } from '../../util/ports.ts';
import { ok, type Checks, type Result } from '../../provision/checks/result.ts';
import { zooKeeperPorts } from './zookeeper.ts';

const forwardSwitch = '/proc/sys/net/ipv4/ip_forward';
/** The programs that a local cluster runs, and their Debian packages. */
export const programPackages: Readonly<Record<string, string>> = {
  ip: 'iproute2',
  iptables: 'iptables',
  nft: 'nftables',
  conntrack: 'conntrack',
  docker: 'docker.io',
  dockerd: 'docker.io',
  containerd: 'containerd',
  glusterd: 'glusterfs-server',
  gluster: 'glusterfs-cli',
  glusterfs: 'glusterfs-client',
  runc: 'runc',
  runsvdir: 'runit',
  svlogd: 'runit',
  nsenter: 'util-linux',
  unshare: 'util-linux',
  mount: 'mount',
};
const inAVirtualMachine = "Use a physical or virtual machine with Debian's standard kernel, not a container.";

/** Quick, because every `up` runs it. */
export async function checkMachine(stateDir: string): Promise<void> {
  if (process.getuid?.() !== 0)
    throw new MachineError('permission denied: a local cluster needs root', { next: 'Run the command with sudo.' });
  checkDisk(stateDir, 1024);
  checkForwarding();
  const missing = missingPrograms(Object.keys(programPackages));
  if (missing.length > 0) throw new MachineError(`missing programs: ${missing.join(', ')}`, { next: '`./regent up` installs them.' });
}

/** Runs a script from that folder, or from its nearest existing parent. Needs root. */
export async function checkExecutable(folder: string): Promise<void> {
  const script = join(existingParent(folder), `.regent-trial-${process.pid}`);
  const { exitCode, stderr } = await tryCommand('sh', [
    '-ec',
    'trap \'rm -f "$0"\' EXIT; echo "#!/bin/sh" >"$0"; chmod 700 "$0"; "$0"',
    script,
  ]);
  if (exitCode !== 0)
    throw new MachineError(`cannot run programs from ${folder}: ${stderr.trim().split(': ').at(-1)}`, {
      next: `Mount a writable file system without noexec at ${folder}.`,
    });
}

export function checkForwarding(): void {
  try {
    accessSync(forwardSwitch, constants.W_OK);
  } catch (cause) {
    throw new MachineError(`cannot enable IPv4 forwarding: ${forwardSwitch} is not writable`, { cause, next: inAVirtualMachine });
  }
}

/** Checks the kernel before a cluster is created, and loads the file system modules. */
export async function checkKernel(): Promise<void> {
  await checkNetworking();
  for (const type of ['overlay', 'fuse'] as const) await checkFileSystem(type, { dryRun: false });
  checkCgroups();
}

/** Tries each feature in a temporary network namespace. Needs root. */
export async function checkNetworking(): Promise<void> {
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
  const { exitCode, stdout, stderr } = await tryCommand('unshare', ['--net', 'sh', '-c', script], { timeoutMs: 10_000 });
  if (exitCode !== 0) throw new MachineError(`cannot create a network namespace: ${stderr.trim()}`, { next: inAVirtualMachine });
  if (stdout !== '') throw new MachineError(`the kernel lacks ${stdout.trim().replaceAll('\n', ', ')}`, { next: inAVirtualMachine });
}

/** With `dryRun`, a module that could be loaded is enough. */
export async function checkFileSystem(type: 'overlay' | 'fuse', { dryRun }: { readonly dryRun: boolean }): Promise<void> {
  if (!hasFileSystem(type)) {
    const { exitCode } = await tryCommand('modprobe', [...(dryRun ? ['--dry-run'] : []), type]);
    if (dryRun && exitCode === 0) return;
    if (!hasFileSystem(type)) throw new MachineError(`the kernel lacks the ${type} file system`, { next: inAVirtualMachine });
  }
  if (type === 'fuse' && !existsSync('/dev/fuse'))
    throw new MachineError('/dev/fuse is missing, so the shared storage cannot be mounted', {
      next: 'Run: mknod -m 666 /dev/fuse c 10 229',
    });
}

export function checkCgroups(): void {
  if (cgroupFolders('').length === 0)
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
