/** Lets builds and installations yield the CPU and the disk to the clusters of this host. */
import { globSync } from 'node:fs';
import { constants, getPriority } from 'node:os';

/** The sockets of the daemons of `up`, and of `deploy` and `run`. */
const daemonSockets = '/run/{regent/*/daemon,regent-api/*}.sock';

/**
 * Returns the command line with a lower priority if a cluster runs here. Linux derives the I/O priority from the niceness. A first start
 * keeps its priority, so that the host's other programs cannot starve it.
 */
export function yieldingToClusters(argv: readonly string[]): readonly string[] {
  const increment = constants.priority.PRIORITY_BELOW_NORMAL - getPriority();
  return increment > 0 && globSync(daemonSockets).length > 0 ? ['nice', '-n', String(increment), ...argv] : argv;
}
