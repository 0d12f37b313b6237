/** The ports of this machine's other running clusters, which `egress` must not open either. */
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { requireOpenableHostPorts, type Listeners } from '../../../domain/settings/host-ports.ts';
import { attempt } from '../../../util/attempt.ts';
import { clusterPaths } from '../description.ts';
import { readDaemonConfig } from '../settings/saved-settings.ts';

/** Reads where the other clusters listen. They may run another release, so their settings are not validated. */
export function neighbourListeners(name: string): readonly Listeners[] {
  const root = dirname(clusterPaths(name).run);
  return (attempt(() => readdirSync(root)) ?? [])
    .filter((other) => other !== name)
    .map((other) => readDaemonConfig({ run: join(root, other) }))
    .filter((config) => config !== null)
    .map(({ listen = '', inspect = '', 'api-listen': apiListen, metrics = 'off', standbys = '0' }) => ({
      listen,
      inspect,
      apiListen,
      metrics,
      standbys: Number(standbys),
    }));
}

/**
 * Checks the host ports in `egress` against the other local clusters.
 * @throws {UsageError} if an entry names a port of another cluster
 */
export function refuseNeighbourPorts(name: string, egress: readonly string[]): void {
  for (const listeners of neighbourListeners(name)) requireOpenableHostPorts({ ...listeners, egress, egressMode: undefined });
}
