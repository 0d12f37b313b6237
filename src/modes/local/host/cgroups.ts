/**
 * The cgroup of a local cluster (cgroups(7); version 1, version 2 or hybrid). Every process and container of the cluster stays in it for
 * life, whatever it forks or renames itself to. `down` therefore needs no process names, and never kills a reused pid.
 *
 * Only etcd has a high CPU weight, because it has the shortest deadlines and starts no programs. The storage and the gateway work for
 * notebooks, and would pass such a weight on to them, so the services get only a moderate one.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { tryRead } from '../../../util/files.ts';
import { attempt } from '../../../util/attempt.ts';

export const clusterCgroup = (name: string): string => `regent-${name}`;

/** The cgroup of the cluster's etcd processes in version 1's cpu hierarchy (cpu-priority.ts). No cluster has a dot in its name. */
export const etcdCgroup = (name: string): string => `${clusterCgroup(name)}.etcd`;

/** The cgroup of the cluster's services in version 1's cpu hierarchy. */
export const servicesCpuCgroup = (name: string): string => `${clusterCgroup(name)}.services`;

/** The cluster's top-level cgroups. */
export const cgroupsOf = (name: string): readonly string[] => [clusterCgroup(name), etcdCgroup(name), servicesCpuCgroup(name)];

/** The parent cgroup of Docker's containers. It is absolute, because a relative path would be below dockerd's own cgroup. */
export const containersCgroup = (name: string): string => `/${clusterCgroup(name)}/containers`;

/** A mounted hierarchy of control groups. */
export interface Hierarchy {
  readonly path: string;
  readonly version: 1 | 2;
  /** Whether it has the cpu controller. */
  readonly hasCpu: boolean;
}

/**
 * The mounted hierarchies, version 2 first.
 * @param mounts text of /proc/self/mounts
 */
export function hierarchies(mounts = readFileSync('/proc/self/mounts', 'utf8')): readonly Hierarchy[] {
  const lines = mounts.split('\n').map((line) => line.split(' '));
  const ofType = (type: string): readonly (readonly string[])[] => lines.filter((fields) => fields[2] === type);
  return [
    ...ofType('cgroup2').map(([, path = '']) => ({ path, version: 2 as const, hasCpu: controllersOf(path).includes('cpu') })),
    ...ofType('cgroup').map(([, path = '', , options = '']) => ({ path, version: 1 as const, hasCpu: options.split(',').includes('cpu') })),
  ];
}

function controllersOf(folder: string): readonly string[] {
  const path = join(folder, 'cgroup.controllers');
  return existsSync(path) ? readFileSync(path, 'utf8').trim().split(' ') : [];
}

/**
 * Creates the cgroup of the cluster's services, and returns the `cgroup.procs` files that a process writes to join it: one for membership,
 * plus those of separate cpu and systemd hierarchies. It is a child of the cluster's cgroup, because version 2 allows processes only in
 * leaves.
 */
export function createServicesCgroup(name: string, mounted = hierarchies()): readonly string[] {
  let reason: unknown = new Error('no cgroup file system is mounted');
  const joined: string[] = [];
  for (const { path: root, hasCpu } of mounted) {
    // The services must also leave the caller's group in systemd's own hierarchy, or they would be killed with its session or unit.
    if (joined.length > 0 && !hasCpu && !root.endsWith('/systemd')) continue;
    const path = join(root, clusterCgroup(name), 'services');
    try {
      mkdirSync(path, { recursive: true });
      joined.push(join(path, 'cgroup.procs'));
    } catch (error) {
      reason = error;
    }
  }
  if (joined.length === 0) throw reason;
  return joined;
}

/** Creates children of the cluster's cgroup with equal CPU weights, so that busy containers cannot starve the services. */
export function createCpuGroups(name: string, groups: readonly string[], mounted = hierarchies()): void {
  for (const { path: root, version, hasCpu } of mounted) {
    if (!hasCpu) continue;
    const local = join(root, clusterCgroup(name));
    for (const group of groups) mkdirSync(join(local, group), { recursive: true });
    if (version === 2) for (const folder of [root, local]) enableController(folder, 'cpu');
  }
}

/**
 * Keeps a cluster out of swap, where etcd would miss its heartbeats. On version 2 it also lets dockerd limit a container's swap:
 * dockerd does so only if its own cgroup has the memory controller when it starts. Version 1 needs no preparation for that.
 */
export function forbidSwap(name: string, mounted = hierarchies()): void {
  for (const { path: root } of mounted) {
    if (!controllersOf(root).includes('memory')) continue;
    const cluster = join(root, clusterCgroup(name));
    mkdirSync(cluster, { recursive: true });
    for (const folder of [root, cluster]) enableController(folder, 'memory');
    // A kernel without swap accounting lacks the file, and `doctor` warns of it.
    const limit = join(cluster, 'memory.swap.max');
    if (existsSync(limit)) writeFileSync(limit, '0');
  }
}

/** The containers' CPU quota, in thousandths of the host's total CPU time. */
const containersCpuMillis = 950;
/** The kernel's default CFS period. */
const cpuPeriodUs = 100_000;

/**
 * Caps each container cgroup at 95 % of the host's CPUs. The rest remains even for programs with the lowest priority.
 *
 * @param groups the children of the cluster's cgroup that hold containers
 */
export function capContainerCpu(name: string, groups: readonly string[], mounted = hierarchies(), cpus = availableParallelism()): void {
  const quotaUs = Math.floor((cpus * cpuPeriodUs * containersCpuMillis) / 1_000);
  for (const { path: root, version, hasCpu } of mounted) {
    if (!hasCpu) continue;
    for (const group of groups) {
      const folder = join(root, clusterCgroup(name), group);
      mkdirSync(folder, { recursive: true });
      const [file, quota] = version === 2 ? ['cpu.max', `${quotaUs} ${cpuPeriodUs}`] : ['cpu.cfs_quota_us', String(quotaUs)];
      // The cap is optional: the kernel may lack CPU quotas, or the host may itself be a container.
      attempt(() => writeFileSync(join(folder, file), quota));
    }
  }
}

/**
 * Creates a cgroup whose children can have resource limits. Does nothing unless the host uses only cgroup v2. Mesos 1.12 enables the
 * controllers only in its containers' cgroups, which requires that all ancestors already enable them.
 *
 * @param root the path at which Mesos looks for cgroup v2
 *
 * @param write called once per controller
 */
export function createLimitableCgroup(group: string, root = '/sys/fs/cgroup', write?: (path: string, text: string) => void): void {
  if (!existsSync(join(root, 'cgroup.controllers'))) return;
  const parts = group.split('/');
  for (const folder of [root, ...parts.map((_, depth) => join(root, ...parts.slice(0, depth + 1)))]) {
    mkdirSync(folder, { recursive: true });
    const available = controllersOf(folder);
    for (const controller of ['cpu', 'memory', 'pids']) if (available.includes(controller)) enableController(folder, controller, write);
  }
}

function enableController(folder: string, controller: string, write: (path: string, text: string) => void = writeFileSync): void {
  // This fails on a host that is itself a container, whose root cgroup has processes. The Mesos agent then reports what is missing.
  attempt(() => write(join(folder, 'cgroup.subtree_control'), `+${controller}`));
}

/** The pids of the cluster's processes, including those in containers. */
export function clusterPids(name: string): readonly number[] {
  const groups = cgroupsOf(name);
  return readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry) && isMember(entry, groups))
    .map(Number);
}

function isMember(pid: string, groups: readonly string[]): boolean {
  // The file has one `id:controllers:/path` line per hierarchy. A process that has exited has neither file.
  const ancestors = tryRead(`/proc/${pid}/cgroup`)?.split(/[/\n]/) ?? [];
  if (!groups.some((group) => ancestors.includes(group))) return false;
  const stat = tryRead(`/proc/${pid}/stat`);
  // Zombies do not count. In /proc/PID/stat the state follows the parenthesized name (proc(5)).
  return stat !== null && !/\) Z /.test(stat);
}

/** The folders of a group in all hierarchies. */
export function cgroupFolders(group: string): readonly string[] {
  return hierarchies()
    .map(({ path }) => join(path, group))
    .filter((path) => existsSync(path));
}

/** Removes the cgroup from all hierarchies. A cgroup that still has a process remains. */
export function removeCgroups(group: string): void {
  for (const folder of cgroupFolders(group)) removeTree(folder);
}

function removeTree(folder: string): void {
  try {
    for (const entry of readdirSync(folder, { withFileTypes: true })) if (entry.isDirectory()) removeTree(join(folder, entry.name));
    rmdirSync(folder);
  } catch {
    // The cgroup is busy. The final check for leftovers reports it.
  }
}
