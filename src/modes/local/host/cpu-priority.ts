/**
 * Gives a local cluster's etcd processes and services CPU priority over the host's programs, on cgroup v1.
 *
 * A weight counts only among siblings, so they must leave the cgroup that they share with the kernels. Version 1 allows that in the cpu
 * hierarchy alone. On version 2, etcd would also leave its container's memory limit and freezer, so it stays.
 */
import { globSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { regentUid } from '../../../host/owned-folder.ts';
import { attempt } from '../../../util/attempt.ts';
import { tryRead } from '../../../util/files.ts';
import { clusterCgroup, etcdCgroup, hierarchies, servicesCpuCgroup, type Hierarchy } from './cgroups.ts';

/** Close to the maximum of `cpu.shares`, whose default is 1024. */
const highWeight = '200000';
/** Some twenty services must renew leases and serve the share. Beside 16 busy programs per CPU, one program's share is too little. */
const servicesWeight = '4096';
const checkIntervalMs = 4_000;
/** Matches the files of the controllers that confine a container. A host may mount them in one hierarchy with cpu. */
const confiningFile = /^(memory|freezer|pids|devices|cpuset)\./;

/** Prioritizes the cluster's present and future etcd processes, until this process exits. */
export function keepEtcdPrioritized(name: string): void {
  const mounted = hierarchies();
  const check = (): void => prioritizeEtcd(name, mounted);
  check();
  setInterval(check, checkIntervalMs);
}

/** Moves the infra etcd and the containers' members into a cgroup with a high weight. etcd has no children that could inherit it. */
export function prioritizeEtcd(name: string, mounted = hierarchies()): void {
  const root = separateCpuHierarchy(name, mounted);
  if (root === undefined) return;
  const files = globSync([clusterCgroup(name), servicesCpuCgroup(name)].map((group) => join(root, group, '**/cgroup.procs')));
  for (const pid of files.flatMap((file) => tryRead(file)?.match(/\d+/g) ?? []).filter(isOwnEtcd)) {
    // The process may have exited, or a host that is itself a container may refuse. The daemon reports a starved member.
    attempt(() => writeFileSync(createWeighted(root, etcdCgroup(name), highWeight), pid));
  }
}

/** Returns the `cgroup.procs` files that give the services their own weight. Containers leave that cgroup when they start. */
export function prioritizeServices(name: string, mounted = hierarchies()): readonly string[] {
  const root = separateCpuHierarchy(name, mounted);
  return root === undefined ? [] : (attempt(() => [createWeighted(root, servicesCpuCgroup(name), servicesWeight)]) ?? []);
}

/** The path of version 1's cpu hierarchy, if a process can leave the cluster's cgroup there without leaving its limits. */
function separateCpuHierarchy(name: string, mounted: readonly Hierarchy[]): string | undefined {
  const root = mounted.find(({ version, hasCpu }) => version === 1 && hasCpu)?.path;
  if (root === undefined) return undefined;
  return attempt(() => readdirSync(join(root, clusterCgroup(name))))?.some((file) => confiningFile.test(file)) === false ? root : undefined;
}

/** Creates one of the top-level cgroups in `cgroupsOf`, which `down` removes. Returns its `cgroup.procs` file. */
function createWeighted(root: string, group: string, weight: string): string {
  mkdirSync(join(root, group), { recursive: true });
  writeFileSync(join(root, group, 'cpu.shares'), weight);
  return join(root, group, 'cgroup.procs');
}

/** Whether a process is an etcd that Regent started. Notebooks can give a program any name, but cannot change their account. */
function isOwnEtcd(pid: string): boolean {
  if (tryRead(`/proc/${pid}/comm`) !== 'etcd\n') return false;
  const uid = /^Uid:\t(\d+)/m.exec(tryRead(`/proc/${pid}/status`) ?? '')?.[1];
  return uid !== undefined && Number(uid) !== regentUid;
}
