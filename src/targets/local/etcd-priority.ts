/**
 * Gives a local cluster's etcd processes CPU priority over the host's programs, on cgroup v1.
 *
 * A weight counts only among siblings, so etcd must leave the cgroup that it shares with the kernels. Version 1 allows that in the cpu
 * hierarchy alone. On version 2, etcd would also leave its container's memory limit and freezer, so it stays.
 */
import { globSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { regentUid } from '../../provision/owned-folder.ts';
import { attempt } from '../../util/attempt.ts';
import { tryRead } from '../../util/files.ts';
import { clusterCgroup, etcdCgroup, hierarchies } from './cgroups.ts';
import type { Journal } from './journal.ts';

/** Close to the maximum of `cpu.shares`, whose default is 1024. */
const highWeight = '200000';
const checkIntervalMs = 4_000;
/** Matches the files of the controllers that confine a container. A host may mount them in one hierarchy with cpu. */
const confiningFile = /^(memory|freezer|pids|devices|cpuset)\./;

/** Prioritizes the cluster's present and future etcd processes, until this process exits. */
export function keepEtcdPrioritized(name: string, journal: Journal): void {
  const mounted = hierarchies();
  const check = (): void => prioritizeEtcd(name, journal, mounted);
  check();
  setInterval(check, checkIntervalMs);
}

/** Moves the infra etcd and the containers' members into a cgroup with a high weight. etcd has no children that could inherit it. */
export function prioritizeEtcd(name: string, journal: Journal, mounted = hierarchies()): void {
  const root = mounted.find(({ version, hasCpu }) => version === 1 && hasCpu)?.path;
  if (root === undefined) return;
  const cluster = join(root, clusterCgroup(name));
  if (attempt(() => readdirSync(cluster))?.some((file) => confiningFile.test(file)) !== false) return;
  const pids = globSync(join(cluster, '**/cgroup.procs')).flatMap((file) => tryRead(file)?.match(/\d+/g) ?? []);
  const target = join(root, etcdCgroup(name));
  for (const pid of pids.filter(isOwnEtcd)) {
    // The process may have exited, or a host that is itself a container may refuse. The daemon reports a starved member.
    attempt(() => {
      // After a rollback, an earlier release's `down` knows this cgroup only from the journal.
      journal.note({ kind: 'cgroup', name: etcdCgroup(name) });
      mkdirSync(target, { recursive: true });
      writeFileSync(join(target, 'cpu.shares'), highWeight);
      writeFileSync(join(target, 'cgroup.procs'), pid);
    });
  }
}

/** Whether a process is an etcd that Regent started. Notebooks can give a program any name, but cannot change their account. */
function isOwnEtcd(pid: string): boolean {
  if (tryRead(`/proc/${pid}/comm`) !== 'etcd\n') return false;
  const uid = /^Uid:\t(\d+)/m.exec(tryRead(`/proc/${pid}/status`) ?? '')?.[1];
  return uid !== undefined && Number(uid) !== regentUid;
}
