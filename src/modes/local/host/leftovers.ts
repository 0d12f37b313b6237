/** Finds a local cluster's resources on the host without using its journal. */
import { existsSync, readdirSync } from 'node:fs';
import { tryRead } from '../../../util/files.ts';
import { cgroupFolders, clusterPids, cgroupsOf } from './cgroups.ts';
import { clusterPaths } from '../description.ts';
import { isOnlyUsersMount, mountPointsUnder } from './mounts.ts';
import { processesIn } from './processes.ts';
import { linkName } from '../settings/settings.ts';

const namespaces = '/var/run/netns';

export function namespacesOf(name: string): readonly string[] {
  if (!existsSync(namespaces)) return [];
  return readdirSync(namespaces).filter((entry) => entry.startsWith(`${name}-agent`) && /^\d+$/.test(entry.slice(`${name}-agent`.length)));
}

export function linksOf(name: string): readonly string[] {
  return readdirSync('/sys/class/net').filter((link) => link.startsWith(linkName(name, '')));
}

/** A short description of each resource, such as `mount /run/regent/x/…`. Fast, because it starts no process. */
export function findLeftovers(name: string): readonly string[] {
  const { run, state, log } = clusterPaths(name);
  return [
    ...[run, state, log].filter((path) => existsSync(path) && !isOnlyUsersMount(path)).map((path) => `folder ${path}`),
    ...[run, state].flatMap((path) => mountPointsUnder(path)).map((path) => `mount ${path}`),
    ...linksOf(name).map((link) => `link ${link}`),
    ...namespacesOf(name).flatMap((namespace) => [
      `namespace ${namespace}`,
      ...processesIn(`${namespaces}/${namespace}`).map((pid) => `${describeProcess(pid)} in ${namespace}`),
    ]),
    ...clusterPids(name).map(describeProcess),
    ...cgroupsOf(name)
      .flatMap(cgroupFolders)
      .map((path) => `control group ${path}`),
  ];
}

export function describeProcess(pid: number): string {
  // A killed process whose last thread waits in the kernel has no command line.
  const command = tryRead(`/proc/${pid}/cmdline`) || (tryRead(`/proc/${pid}/comm`) ?? '');
  return `process ${pid} (${command.replaceAll('\0', ' ').slice(0, 120).trim()})`;
}
