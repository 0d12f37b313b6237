/** Stops a local cluster after saving its etcd keys. */
import { existsSync } from 'node:fs';
import { RegentError, wordsOf } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import type { Snapshot } from '../../../domain/snapshots.ts';
import { settlePendingChange } from '../apply/pending-change.ts';
import { alignBootService, uninstallBootService } from '../boot-service.ts';
import { readRig, requireKnownState, servicesFolder, type RigDescription } from '../description.ts';
import { takeAway, type Removal } from '../down.ts';
import { noteFrameworkEnded } from '../forget.ts';
import { requestInfraEtcdCheck } from '../infra-etcd-copy.ts';
import { upkeepMs, withLock } from '../../../util/lock.ts';
import { blockReplication, containerPids, unblockReplication } from '../replication-block.ts';
import { isRunning } from '../services.ts';
import { keyPath, readConfig } from '../access/cluster-files.ts';
import { takeFinalSnapshot } from '../final-snapshot/final-snapshot.ts';
import { openMembers } from '../final-snapshot/members.ts';
import { phasesOf, warn, type Output } from '../../../util/output.ts';
import { leaveMesos, requireMesosReachable, startDaemons, stopDaemons } from './stop-daemons.ts';

export interface StopOptions {
  readonly purge?: boolean;
  readonly force?: boolean;
  /** Whether the caller is the cluster's systemd unit. A shutdown cannot be refused, but unlike `force` it never discards secrets. */
  readonly isShutdown?: boolean;
}

/** How long a shutdown waits for another command to release the cluster. */
const shutdownWaitMs = 60_000;

/** @throws {RegentError} `REGENT_KEYS_NOT_SAVED` or `REGENT_FRAMEWORK_LEFT`, unless forced; the cluster then keeps running */
export async function stopCluster(
  name: string,
  { purge = false, force = false, isShutdown = false }: StopOptions,
  output: Output,
): Promise<Removal & { readonly snapshot: Snapshot | null }> {
  requireKnownState(name);
  // Without a daemon the outcome is unknown, and the saved settings stay as they are.
  if (!purge) await settlePendingChange(name).catch(() => undefined);
  const stopped = await withLock(name, isShutdown ? shutdownWaitMs : upkeepMs, async () => {
    const phase = phasesOf(output);
    const rig = readRig(name);
    // Without the key file the stored secrets cannot be decrypted, and would keep the next daemon from starting.
    const forgetStore = force && rig !== null && !existsSync(keyPath(name));
    const hasKeys = rig !== null && readConfig(name) !== null && containerPids(name).length > 0;
    const snapshot = hasKeys && !purge ? await saveKeys(rig, force || isShutdown, output) : null;
    if (rig !== null) await phase('daemon and its framework', () => stopFramework(rig, force || isShutdown));
    if (purge) await uninstallBootService(name);
    return { ...(await takeAway(name, { purge, phase, forgetStore })), snapshot };
  });
  if (!isShutdown) await alignBootService(name, 'stop');
  return stopped;
}

/** On success the daemons are stopped and etcd accepts no more writes. */
async function saveKeys(rig: RigDescription, force: boolean, output: Output): Promise<Snapshot | null> {
  if (!force) await requireMesosReachable(rig);
  let hasStoppedDaemons = false;
  try {
    return await phasesOf(output)('final etcd snapshot', async () => {
      const members = await openMembers(rig);
      return takeFinalSnapshot(members, async () => {
        // A running daemon would restart Jupyter, and treat the block as a loss of quorum.
        hasStoppedDaemons = true;
        await stopDaemons(rig);
        await members.stopJupyter();
        await blockReplication(rig.name);
      });
    });
  } catch (cause) {
    const problem = `cannot save all etcd keys of ${rig.name}: ${wordsOf(cause)}`;
    if (force) {
      warn(output, `${problem}. Changes since the newest snapshot are lost.`);
      return null;
    }
    await unblockReplication(rig.name);
    if (hasStoppedDaemons) await startDaemons(rig);
    throw new RegentError('REGENT_KEYS_NOT_SAVED', problem, {
      cause,
      next:
        'The cluster is still running. Fix the cause and try again, ' +
        `or run ${hint('down --force', rig.name)} and lose the changes since the newest snapshot.`,
    });
  }
}

async function stopFramework(rig: RigDescription, force: boolean): Promise<void> {
  try {
    await leaveMesos(rig, force);
  } catch (error) {
    await unblockReplication(rig.name);
    throw error;
  }
  await stopDaemons(rig);
  noteFrameworkEnded(rig.name);
  // If the infra etcd is down, its files may be damaged, so have the next `up` check them.
  if (!(await isRunning(servicesFolder(rig), 'infra-etcd'))) requestInfraEtcdCheck(rig.stateDir);
}
