/** Finds a local cluster's resources on the host without using its journal. */
import { existsSync, readdirSync } from 'node:fs';
import { tryRead } from '../../util/files.ts';
import { tryCommand } from '../../util/process.ts';
import { cgroupFolders, clusterPids, clusterCgroup } from './cgroups.ts';
import { clusterPaths } from './description.ts';
import { isOnlyUsersMount, mountPointsUnder } from './mounts.ts';
import { processesIn } from './processes.ts';
import { linkName } from './settings.ts';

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
      ...processesIn(`${namespaces}/${namespace}`).map((pid) => `${programOf(pid)} in ${namespace}`),
    ]),
    ...clusterPids(name).map(programOf),
    ...cgroupFolders(clusterCgroup(name)).map((path) => `control group ${path}`),
  ];
}

/** Like `findLeftovers`, plus packet rules, routes, and processes with one of the cluster's paths in their command line. */
export async function leftovers(name: string): Promise<readonly string[]> {
  const { run, state } = clusterPaths(name);
  const known = new Set(clusterPids(name));
  const users = readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry) && !known.has(Number(entry)) && Number(entry) !== process.pid)
    .filter((pid) =>
      [run, state].some((path) =>
        commandLineOf(pid)
          .split(/[\0=,]|:\/\//)
          .some((word) => word === path || word.startsWith(`${path}/`)),
      ),
    )
    .map((pid) => programOf(Number(pid)));
  const listed = await Promise.all([tryCommand('iptables-save', []), tryCommand('nft', ['list', 'ruleset'])]);
  const rules = listed.flatMap(({ stdout }) => stdout.split('\n')).filter((line) => line.includes(`"regent ${name}"`));
  const routes = (await tryCommand('ip', ['route', 'show', 'table', 'all'])).stdout
    .split('\n')
    .filter((line) => line.includes(` ${linkName(name, '')}`));
  return [...findLeftovers(name), ...users, ...rules.map((rule) => `rule ${rule}`), ...routes.map((route) => `route ${route}`)];
}

function programOf(pid: number): string {
  return `process ${pid} (${commandLineOf(String(pid)).replaceAll('\0', ' ').slice(0, 120).trim()})`;
}

function commandLineOf(pid: string): string {
  return tryRead(`/proc/${pid}/cmdline`) ?? '';
}
