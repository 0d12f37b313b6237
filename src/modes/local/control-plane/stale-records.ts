/** Deletes the infra etcd's records of containers that died with the cluster. After a power loss, no Mesos agent reports them. */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deleteContainerState } from '../../../adapters/store/delete-container-state.ts';
import { clusterPaths, type LocalCluster } from '../description.ts';

type Store = Pick<LocalCluster, 'name' | 'stateDir' | 'infraEtcd' | 'mesos'>;

const markerOf = (stateDir: string): string => join(stateDir, 'all-containers-dead');
const frameworkMarkerOf = (stateDir: string): string => join(stateDir, 'framework-ended');

/** Makes the next `up` register a new framework, whichever Mesos it uses. */
export function markFrameworkRemoved(name: string): void {
  const { state } = clusterPaths(name);
  if (existsSync(state)) writeFileSync(frameworkMarkerOf(state), '');
}

/** Records that none of the cluster's processes is alive. It uses a file, because after an interrupted `up` some are running again. */
export function markAllStopped(name: string): void {
  const { state } = clusterPaths(name);
  if (existsSync(state)) writeFileSync(markerOf(state), '');
}

/**
 * If `markAllStopped` was called, deletes the launch intents and hostnames and closes the route, without consulting Mesos, which may have
 * lost its state too. Secrets such as Jupyter's token are kept. Call it before a daemon starts.
 *
 * @throws {RegentError} `REGENT_STORE_UNREACHABLE`
 */
export async function deleteStaleRecords({ name, stateDir, infraEtcd, mesos }: Store): Promise<void> {
  if (!existsSync(markerOf(stateDir))) return;
  // Keep the framework id with an external Mesos, where the framework stays registered for its failover timeout.
  await deleteContainerState(infraEtcd, name, join(stateDir, 'key'), mesos === 'external' && !existsSync(frameworkMarkerOf(stateDir)));
  rmSync(frameworkMarkerOf(stateDir), { force: true });
  rmSync(markerOf(stateDir));
}
