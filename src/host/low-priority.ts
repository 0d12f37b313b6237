/** Lets builds, installations and uploads yield the CPU and the disk to the clusters of a host. */
import { globSync, readFileSync } from 'node:fs';
import { constants, getPriority } from 'node:os';
import { join } from 'node:path';

/** The sockets of the daemons of `up`, and of `deploy` and `run`. */
const daemonSockets = '/run/{regent/*/daemon,regent-api/*}.sock';

/** Returns the command line with a low priority. It includes its script, so it also runs on a server that does not have Regent yet. */
export function atLowPriority(argv: readonly string[]): readonly string[] {
  return ['/bin/sh', '-c', readFileSync(join(import.meta.dirname, 'low-priority.sh'), 'utf8'), 'low-priority', ...argv];
}

/**
 * Returns the command line with a low priority if a cluster runs here, or if this process has lowered its own, as for a build on a server.
 * A first start keeps its priority, so that the host's other programs cannot starve it.
 */
export function yieldingToClusters(argv: readonly string[]): readonly string[] {
  return getPriority() >= constants.priority.PRIORITY_BELOW_NORMAL || globSync(daemonSockets).length > 0 ? atLowPriority(argv) : argv;
}
