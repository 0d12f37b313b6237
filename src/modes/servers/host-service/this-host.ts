/** The deployments that this machine is a host of. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { isClusterName } from '../../../domain/settings.ts';
import type { Host } from '../deployment.ts';
import type { Placement } from '../part.ts';
import { hostPaths } from '../paths.ts';
import { parseRecord } from '../record.ts';

/** Checks the configuration folder too, because the record outlives `undeploy`. */
export const isHostOf = (name: string): boolean => existsSync(hostPaths(name).config) && existsSync(hostPaths(name).record);

export function hostedDeployments(): readonly string[] {
  const prefix = hostPaths('').config;
  return globSync(`${prefix}*`)
    .map((folder) => folder.slice(prefix.length))
    .filter((name) => isClusterName(name) && isHostOf(name));
}

/** Reads this host's record. Needs root. Do not cache the result: a deploy changes the record without restarting its readers. */
export function readPlacement(name: string): Placement {
  const paths = hostPaths(name);
  const { deployment, self } = parseRecord(readFileSync(paths.record, 'utf8'), paths.record);
  return { deployment, paths, host: deployment.hosts.find(({ index }) => index === self) as Host };
}
