/** Checks of the host, shared by `up` and `doctor`. Each throws a `MachineError` that names the fix. */
import { accessSync, constants, existsSync, readFileSync, statfsSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { delimiter, dirname, join } from 'node:path';
import { MachineError } from '../../domain/errors.ts';
import { tryCommand } from '../../util/process.ts';
import { cgroupFolders } from './cgroups.ts';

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
  const missing = Object.keys(programPackages).filter((program) => findProgram(program) === undefined);
  if (missing.length > 0) throw new MachineError(`missing programs: ${missing.join(', ')}`, { next: '`./regent up` installs them.' });
}

/** Returns the free MiB. The folder need not exist. */
export function checkDisk(folder: string, neededMib: number): number {
  const { bavail, bsize } = statfsSync(existingParent(folder));
  const freeMib = Math.floor((bavail * bsize) / 1024 ** 2);
  if (freeMib < neededMib)
    throw new MachineError(`${freeMib} MiB are free at ${folder}, ${neededMib} MiB are needed`, { next: 'Free some space there.' });
  return freeMib;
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

/** Checks ports on the bridge's address before the bridge exists. Only a program that listens on all addresses can conflict. */
export async function checkBridgePorts(ports: readonly (readonly [port: number, what: string])[]): Promise<void> {
  for (const [port, what] of ports) {
    // This loopback address is in use only where a program listens on all addresses.
    const cause = await listenError('127.99.99.99', port);
    if (cause !== null)
      throw new MachineError(`port ${port}, which ${what} needs on the cluster's bridge, is in use on all addresses of this machine`, {
        cause,
        next: `Stop that program or bind it to one address; \`ss -ltnp sport = ${port}\` shows it.`,
      });
  }
}

export async function isPortFree(address: string, port: number): Promise<boolean> {
  return (await listenError(address, port)) === null;
}

/** @throws {MachineError} if the port is in use or the address is unavailable */
export async function checkPortFree(address: string, port: number, flag = 'listen'): Promise<void> {
  const cause = await listenError(address, port);
  if (cause === null) return;
  const what =
    cause.code === 'EADDRINUSE'
      ? 'is in use'
      : cause.code === 'EADDRNOTAVAIL'
        ? 'is not an address of this machine'
        : `is unavailable: ${cause.message}`;
  throw new MachineError(`--${flag}: ${address}:${port} ${what}`, {
    cause,
    next: `Choose another --${flag} ADDRESS:PORT${cause.code === 'EADDRINUSE' ? ', or stop the program that listens there' : ''}.`,
  });
}

/** A port of that address that is free now. */
export function freePort(address: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const probe = createServer();
    probe.once('error', (error) =>
      reject(
        new MachineError(`--inspect: ${address} is unavailable: ${error.message}`, {
          cause: error,
          next: 'Choose another --inspect ADDRESS:PORT, or off.',
        }),
      ),
    );
    probe.listen(0, address, () => {
      const { port } = probe.address() as AddressInfo;
      probe.close(() => resolve(port));
    });
  });
}

/** The error from listening at that address; `null` if listening succeeds. */
function listenError(address: string, port: number): Promise<NodeJS.ErrnoException | null> {
  return new Promise((resolve) => {
    const probe = createServer();
    probe.once('error', resolve);
    probe.listen(port, address, () => probe.close(() => resolve(null)));
  });
}

function hasFileSystem(type: string): boolean {
  return readFileSync('/proc/filesystems', 'utf8')
    .split('\n')
    .some((line) => line.trim().split(/\s+/).at(-1) === type);
}

export function findProgram(program: string): string | undefined {
  return `${process.env['PATH'] ?? ''}${delimiter}/usr/sbin${delimiter}/sbin`
    .split(delimiter)
    .map((folder) => join(folder, program))
    .find((path) => {
      try {
        accessSync(path, constants.X_OK);
        return true;
      } catch {
        return false;
      }
    });
}

export function existingParent(path: string): string {
  for (let folder = path; ; folder = dirname(folder)) {
    if (existsSync(folder) || folder === '/') return folder;
  }
}
