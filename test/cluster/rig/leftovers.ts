/** What a test looks for after a local cluster has stopped. */
import { readdirSync } from 'node:fs';
import { tryRead } from '../../../src/util/files.ts';
import { tryCommand } from '../../../src/util/process.ts';
import { clusterPids } from '../../../src/modes/local/host/cgroups.ts';
import { clusterPaths } from '../../../src/modes/local/description.ts';
import { linkName } from '../../../src/modes/local/settings/settings.ts';
import { describeProcess, findLeftovers } from '../../../src/modes/local/host/leftovers.ts';

/** Like `findLeftovers`, plus packet rules, routes, and processes with one of the cluster's paths in their command line. */
export async function leftovers(name: string): Promise<readonly string[]> {
  const { run, state } = clusterPaths(name);
  const known = new Set(clusterPids(name));
  const users = readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry) && !known.has(Number(entry)) && Number(entry) !== process.pid)
    .filter((pid) =>
      [run, state].some((path) =>
        (tryRead(`/proc/${pid}/cmdline`) ?? '').split(/[\0=,]|:\/\//).some((word) => word === path || word.startsWith(`${path}/`)),
      ),
    )
    .map((pid) => describeProcess(Number(pid)));
  const listed = await Promise.all([tryCommand('iptables-save', []), tryCommand('nft', ['list', 'ruleset'])]);
  const rules = listed.flatMap(({ stdout }) => stdout.split('\n')).filter((line) => line.includes(`"regent ${name}"`));
  const routes = (await tryCommand('ip', ['route', 'show', 'table', 'all'])).stdout
    .split('\n')
    .filter((line) => line.includes(` ${linkName(name, '')}`));
  return [...findLeftovers(name), ...users, ...rules.map((rule) => `rule ${rule}`), ...routes.map((route) => `route ${route}`)];
}
