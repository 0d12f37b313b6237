import { existsSync } from 'node:fs';
import { RegentError, wordsOf } from '../../domain/errors.ts';
import { hint } from '../../domain/hint.ts';
import type { Snapshot } from '../../domain/snapshots.ts';
import { readRig, requireKnownState, rigPaths, servicesFolder, type RigDescription } from '../../local/description.ts';
import { takeAway } from '../../local/down.ts';
import { noteFrameworkEnded } from '../../local/forget.ts';
import { requestInfraEtcdCheck } from '../../local/infra-etcd-copy.ts';
import { upkeepMs, withLock } from '../../local/lock.ts';
import { blockReplication, containerPids, unblockReplication } from '../../local/replication-block.ts';
import { isRunning } from '../../local/services.ts';
import { keyPath, readConfig, requireRoot } from '../cluster-files.ts';
import { confirm } from '../confirm.ts';
import { takeFinalSnapshot } from '../final-snapshot/final-snapshot.ts';
import { openMembers } from '../final-snapshot/members.ts';
import { sayWhenInterrupted } from '../interrupted.ts';
import { phasesOf, type Output } from '../output.ts';
import { leaveMesos, requireMesosReachable, startDaemons, stopDaemons } from '../stop-daemons.ts';

/**
 * All of it under the rig's lock: nothing is ended while another process makes this rig.
 *
 * @throws {RegentError} `REGENT_KEYS_NOT_SAVED` or `REGENT_FRAMEWORK_LEFT`, unless forced; the cluster then keeps running
 */
export async function down(options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  requireRoot();
  const name = String(options['name']);
  const purge = options['purge'] === true;
  const force = options['force'] === true;
  requireKnownState(name);
  if (purge && options['yes'] !== true) await confirmPurge(name);
  return withLock(name, upkeepMs, async () => {
    sayWhenInterrupted(output.err, `${hint(purge ? 'down --purge' : 'down', name)} goes on from here.`);
    const phase = phasesOf(output);
    const rig = readRig(name);
    // Without the key file the stored secrets cannot be decrypted, and would keep the next daemon from starting.
    const forgetStore = force && rig !== null && !existsSync(keyPath(name));
    const hasKeys = rig !== null && readConfig(name) !== null && containerPids(name).length > 0;
    const snapshot = hasKeys && !purge ? await saveKeys(rig, force, output) : null;
    if (rig !== null) await phase('daemon and its framework', () => stopFramework(rig, force));
    const { removed, kept } = await takeAway(name, { purge, phase, forgetStore });
    if (output.json) output.out(`${JSON.stringify({ name, removed, kept, snapshot })}\n`);
    else {
      output.out(removed ? `The cluster ${name} is down.\n` : `No cluster called ${name} was up.\n`);
      if (purge && removed) output.out('Its files, etcd keys and settings are deleted.\n');
      if (snapshot !== null) output.out(`Its etcd keys are saved in the snapshot ${snapshot.file}.\n`);
      if (kept.length > 0)
        output.out(
          `Kept, so that the next \`up\` goes on from it (${hint('down --purge', name)} takes it ` +
            `away):\n${kept.map((path) => `  ${path}\n`).join('')}`,
        );
    }
    return 0;
  });
}

async function confirmPurge(name: string): Promise<void> {
  if (!process.stdin.isTTY || !process.stderr.isTTY || !existsSync(rigPaths(name).state)) return;
  if (await confirm(`Delete the cluster ${name} with all its files, etcd keys and tokens?`)) return;
  throw new RegentError('REGENT_CANCELLED', 'cancelled: nothing was stopped or deleted', {
    next: `To stop the cluster and keep its data, run ${hint('down', name)}.`,
  });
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
      output.err(`regent: warning: ${problem}. Changes since the newest snapshot are lost.\n`);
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
  // Damaged files are one reason why it may not be running.
  if (!(await isRunning(servicesFolder(rig), 'infra-etcd'))) requestInfraEtcdCheck(rig.stateDir);
}
