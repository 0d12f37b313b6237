/** Stops a local cluster after saving its etcd keys. */
import { existsSync } from 'node:fs';
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import type { Snapshot } from '../../../domain/etcd/snapshots.ts';
import { settlePendingChange } from '../apply/pending-change.ts';
import { alignBootService, uninstallBootService, isBootServiceInstalled } from './boot-service.ts';
import {
  readDescription,
  readFormerDescription,
  requireKnownState,
  servicesFolder,
  clusterPaths,
  type LocalCluster,
} from '../description.ts';
import { removeClusterLocked, type Removal } from './down.ts';
import { markFrameworkRemoved } from '../control-plane/stale-records.ts';
import { requestInfraEtcdCheck } from '../control-plane/infra-etcd-snapshot.ts';
import { upkeepLockWaitMs, withLock } from '../../../util/lock.ts';
import { blockReplication, containerPids, unblockReplication } from '../final-snapshot/replication-block.ts';
import { memberDataFolder } from '../agents/member-data.ts';
import { removeFolder } from '../host/mounts.ts';
import { isRunning } from '../host/services.ts';
import { sharePath } from '../share/choice.ts';
import { keyPath, readConfig } from '../access/cluster-files.ts';
import { takeFinalSnapshot, type FinalSnapshot } from '../final-snapshot/final-snapshot.ts';
import { openMembers } from '../final-snapshot/members.ts';
import { phasesOf, warn, type Output } from '../../../util/output.ts';
import { leaveMesos, requireMesosReachable, startDaemons, stopDaemons } from './stop-daemons.ts';
import { exitOnInterrupt } from '../../../util/interrupted.ts';
import { requireRoot } from '../../../util/require-root.ts';
import type { Stopped, StopRequest } from '../../../operations/target.ts';
import { recordedFolders } from '../../../storage/data-folders/folder.ts';

export interface StopOptions {
  readonly purge?: boolean;
  readonly force?: boolean;
  /** Whether the caller is the cluster's systemd unit. A shutdown cannot be refused, but unlike `force` it never discards secrets. */
  readonly isShutdown?: boolean;
}

/** How long a shutdown waits for another command to release the cluster. */
const shutdownWaitMs = 60_000;

/**
 * Stops a local cluster, and with `purge` deletes its data.
 * @throws {RegentError} `REGENT_KEYS_NOT_SAVED` or `REGENT_FRAMEWORK_LEFT`, unless forced; the cluster then keeps running
 */
export async function stopCluster(
  name: string,
  { purge = false, force = false, isShutdown = false }: StopOptions,
  output: Output,
): Promise<Removal & { readonly snapshot: Snapshot | null }> {
  requireKnownState(name);
  // Without a daemon the outcome is unknown, and the saved settings stay as they are.
  if (!purge) await settlePendingChange(name).catch(() => undefined);
  const stopped = await withLock(name, isShutdown ? shutdownWaitMs : upkeepLockWaitMs, async () => {
    const phase = phasesOf(output);
    const cluster = readDescription(name);
    // Without the key file the stored secrets cannot be decrypted, and would keep the next daemon from starting.
    const forgetStore = force && cluster !== null && !existsSync(keyPath(name));
    const hasKeys = cluster !== null && readConfig(name) !== null && containerPids(name).length > 0;
    const saved = hasKeys && !purge ? await saveKeys(cluster, force || isShutdown, output) : null;
    if (cluster !== null) await phase('daemon and its framework', () => stopFramework(cluster, force || isShutdown));
    if (purge) await uninstallBootService(name);
    const removal = await removeClusterLocked(name, { purge, phase, forgetStore });
    // Unless the snapshot has every write, the next start needs the members' logs.
    if (saved?.isComplete === true) await removeFolder(memberDataFolder(clusterPaths(name).state));
    return { ...removal, snapshot: saved?.snapshot ?? null };
  });
  if (!isShutdown) await alignBootService(name, 'stop');
  return stopped;
}

/** Takes the final etcd snapshot. On success the daemons are stopped and etcd accepts no more writes. */
async function saveKeys(cluster: LocalCluster, force: boolean, output: Output): Promise<FinalSnapshot | null> {
  if (!force) await requireMesosReachable(cluster);
  let hasStoppedDaemons = false;
  try {
    return await phasesOf(output)('final etcd snapshot', async () => {
      const members = await openMembers(cluster);
      return takeFinalSnapshot(members, async () => {
        // A running daemon would restart Jupyter, and treat the block as a loss of quorum.
        hasStoppedDaemons = true;
        await stopDaemons(cluster);
        await members.stopJupyter();
        await blockReplication(cluster.name);
      });
    });
  } catch (cause) {
    const problem = `cannot save all etcd keys of ${cluster.name}: ${errorMessageOf(cause)}`;
    if (force) {
      warn(output, `${problem}. The next start recovers them from the members' logs, if it can.`);
      return null;
    }
    await unblockReplication(cluster.name);
    if (hasStoppedDaemons) await startDaemons(cluster);
    throw new RegentError('REGENT_KEYS_NOT_SAVED', problem, {
      cause,
      next:
        'The cluster is still running. Fix the cause and try again, ' +
        `or run ${hint('down --force', cluster.name)} and risk the changes since the newest snapshot.`,
    });
  }
}

async function stopFramework(cluster: LocalCluster, force: boolean): Promise<void> {
  try {
    await leaveMesos(cluster, force);
  } catch (error) {
    await unblockReplication(cluster.name);
    throw error;
  }
  await stopDaemons(cluster);
  markFrameworkRemoved(cluster.name);
  // If the infra etcd is down, its files may be damaged, so have the next `up` check them.
  if (!(await isRunning(servicesFolder(cluster), 'infra-etcd'))) requestInfraEtcdCheck(cluster.stateDir);
}

/** `down` for a local cluster. */
export async function stopOnRequest(name: string, { purge, force, confirmPurge }: StopRequest, output: Output): Promise<Stopped> {
  requireRoot();
  requireKnownState(name);
  const cluster = readFormerDescription(name);
  const folder = cluster?.notebookDir?.path;
  const share = cluster?.storage === undefined ? null : sharePath(cluster.storage);
  const dataFolders = recordedFolders(clusterPaths(name));
  if (purge && existsSync(clusterPaths(name).state)) await confirmPurge(name, [share ?? [], folder ?? []].flat());
  exitOnInterrupt(output.err, `Run ${hint(purge ? 'down --purge' : 'down', name)} to finish.`);
  const { removed, kept, snapshot } = await stopCluster(name, { purge, force }, output);
  const deleted = share === null ? (folder === undefined ? 'files' : 'home folder, history') : 'secrets';
  const notes = [
    ...(purge && removed ? [`Its ${deleted}, etcd keys and settings are deleted.`] : []),
    ...(share === null ? [] : [`The folder "${share}" stays as it is, with your files.`]),
    ...(folder === undefined ? [] : [`Your files in "${folder}" stay as they are.`]),
    ...(purge ? dataFolders.map(({ given }) => `The data folder "${given}" stays as it is.`) : []),
    ...(isBootServiceInstalled(name) ? [`It starts again at the next boot, unless you run ${hint('service uninstall', name)}.`] : []),
  ];
  return { name, removed, kept, snapshot, notes };
}
