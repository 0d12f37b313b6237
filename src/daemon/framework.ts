/** How the daemon describes itself and its tasks to Mesos. `doctor --trial` uses the same descriptions. */
import { replicated } from '../domain/settings/topics/infrastructure.ts';
import type { MesosClientOptions } from '../adapters/mesos/client.ts';
import type { TaskTemplate } from '../domain/mesos/task-info.ts';
import { externalMesosMemoryMib } from '../domain/settings.ts';
import type { DaemonSettings } from './settings.ts';

/** Mesos removes a framework and its containers if it stays disconnected for longer than this, as in a pause. It has no "never". */
const failoverTimeoutSeconds = 3_650 * 24 * 3600;

export function frameworkOf({ name, mesosRoles }: Pick<DaemonSettings, 'name' | 'mesosRoles'>): MesosClientOptions['framework'] {
  return {
    user: 'root',
    name,
    failover_timeout: failoverTimeoutSeconds,
    checkpoint: true,
    roles: mesosRoles,
    capabilities: [{ type: 'MULTI_ROLE' }, { type: 'PARTITION_AWARE' }, { type: 'RESERVATION_REFINEMENT' }],
  };
}

/** @param readKey returns the public key that may log in, which a rotation changes */
export function taskTemplateOf(settings: DaemonSettings, readKey: () => string): TaskTemplate {
  return {
    cpusMillis: Math.round(settings.cpus * 1000),
    memMillis: (settings.mem ?? externalMesosMemoryMib) * 1000,
    clusterName: settings.name,
    image: settings.image,
    containerizer: settings.containerizer ?? 'docker',
    network: settings.network,
    get authorizedKey() {
      return readKey();
    },
    storagePath: settings.storage === replicated ? undefined : settings.storage,
  };
}
