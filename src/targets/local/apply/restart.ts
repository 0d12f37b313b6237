/** Restarts the gateway and the daemons with new settings, as an upgrade does with a new version. */
import { hasCode } from '../../../api/errors.ts';
import { abortRollout, applyChange } from '../../../api/routes/rollout.ts';
import { nextGeneration } from '../../../domain/changes/changes.ts';
import { isAdvancing } from '../../../domain/changes/rollout.ts';
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import { parseListen, readSettings, type Settings } from '../../../domain/settings.ts';
import { needsStep } from '../../../domain/settings/effects.ts';
import type { Runtime } from '../../../provision/program.ts';
import { nodeOf } from '../../../provision/versions/contents.ts';
import { commandVersion } from '../../../provision/versions/manifest.ts';
import { withLock } from '../../../util/lock.ts';
import { phasesOf, type Output } from '../../../util/output.ts';
import { followRollout, rollOut, statusWithRetry } from '../../operations/rollout.ts';
import { localApi, readStatus } from '../access/api.ts';
import { readClusterFiles, socketPath } from '../access/cluster-files.ts';
import { servicesFolder, type LocalCluster } from '../description.ts';
import { addClusterServices } from '../lifecycle/cluster-services.ts';
import { certificateFor, hasOwnCertificate } from '../lifecycle/certificate.ts';
import { daemonServices, removeService, servicePid } from '../host/services.ts';
import { daemonNames } from '../settings/settings.ts';
import { awaitServices, healthProblem, restartService } from '../upgrade/restart.ts';
import { runSteps } from '../upgrade/sequence.ts';
import { prepareSpareGateway, switchGateway } from '../upgrade/switch-gateway.ts';
import { restoreServiceFiles, stableMs } from '../upgrade/switch-services.ts';
import { requireSameVersion } from '../versions/running.ts';
import { versions } from '../versions/store.ts';
import { recordPendingChange, saveSettings, settlePendingChange } from './pending-change.ts';
import { readRestartRecord, restartRecordFile, writeRestartRecord, type RestartRecord, type RolloutRecord } from './restart-record.ts';

const lockWaitMs = 30_000;

const configured = (name: string): Settings =>
  readSettings([{ place: (flag) => `the setting ${flag} of the running cluster`, values: readClusterFiles(name).settings }]);

function runtime(): Runtime {
  const sourceDir = versions.path(commandVersion());
  return { sourceDir, nodeProgram: nodeOf(sourceDir) };
}

/**
 * Continues the change at the record's step. Needs `upgradeLock`.
 * @throws {RegentError} `REGENT_ROLLED_BACK` after a rollback. Any other error leaves the record for the next attempt.
 */
export async function runRestart(name: string, record: RestartRecord, output: Output): Promise<void> {
  requireSameVersion(name);
  const { cluster } = readClusterFiles(name);
  const phase = phasesOf(output);
  let outcome = 'The cluster has its previous settings. Fix the cause, then repeat the command.';
  const steps = {
    services: () => phase('services', () => switchSettings(cluster, record, 'to')),
    containers: async () => record.rollout && replaceContainers(name, record.rollout, output).catch(rollBackIfFinal),
    commit: () => saveSettings(name, { saved: record.saved, daemon: {} }),
    // Another attempt would only restart the services of an unhealthy cluster again and again.
    rollback: () =>
      phase('previous settings', () => rollBack(cluster, record, output)).catch((error: unknown) => {
        if (hasCode(error, 'REGENT_BUSY')) throw error;
        outcome = `The previous settings fail too. Check \`./regent status\`: ${errorMessageOf(error)}`;
      }),
  };
  const failure = await runSteps(record, steps, (next) => {
    // Fails if `down` has stopped the cluster in the meantime.
    const settings = configured(name);
    // The next handover may be that of an upgrade's rollback, which runs the gateway's script as it is now.
    if (next === null) addClusterServices(cluster, runtime(), settings);
    writeRestartRecord(name, next);
  }).catch((error: unknown) => {
    const next = 'The cluster keeps trying. Follow the change with `./regent apply`, or cancel it with `./regent down`.';
    throw error instanceof RegentError && readRestartRecord(name) !== null ? Object.assign(error, { next }) : error;
  });
  if (failure !== null) throw new RegentError('REGENT_ROLLED_BACK', `the change was rolled back: ${failure}`, { next: outcome });
}

function switchSettings(cluster: LocalCluster, record: RestartRecord, side: 'from' | 'to'): Promise<void> {
  const { name } = cluster;
  const { previous } = record;
  const flags = Object.keys(record.to);
  const folder = servicesFolder(cluster);
  const copy = runtime().sourceDir;
  return withLock(name, lockWaitMs, async () => {
    await saveSettings(name, { saved: {}, daemon: record[side] });
    const settings = configured(name);
    if (side === 'from') restoreServiceFiles(previous.tlsFiles);
    else if (hasOwnCertificate(settings)) certificateFor(settings);
    const services = addClusterServices(cluster, runtime(), settings, restartRecordFile(name));
    // The gateway comes first, because it may hold the inspector's port, which a daemon without standbys needs.
    if (needsStep(flags, 'gateway')) {
      const isOutdated = side === 'to' || servicePid(folder, 'gateway') !== previous.gatewayPid;
      if (isOutdated) prepareSpareGateway(cluster);
      await switchGateway(cluster, copy, parseListen(settings.listen)?.port ?? 0, isOutdated);
    }
    if (needsStep(flags, 'daemon')) {
      const wanted = daemonNames(settings.standbys);
      await Promise.all(
        daemonServices(folder).map((each) => (wanted.includes(each) ? restartService(cluster, each) : removeService(folder, each))),
      );
    }
    await awaitServices(cluster, services, copy, () => healthProblem(settings, previous.gatewayProblem), stableMs);
  });
}

/** Fails as soon as the rollout turns back, because the daemon must not give the new settings to the containers of that rollback. */
async function replaceContainers(name: string, { to, update, wait }: RolloutRecord, output: Output): Promise<void> {
  const api = localApi(name);
  const { image, cpus, memMib, generation } = to;
  const { rollout } = await statusWithRetry(api);
  const hasBegun = rollout !== undefined && rollout.to.generation === generation;
  const rolloutId = hasBegun ? rollout.id : (await api.call(applyChange, { image, cpus, memMib, generation, ...wait })).rolloutId;
  if (rolloutId === null) return;
  await recordPendingChange(name, { ...update, rolloutId, to });
  const { phase, reason } = await followRollout(api, rolloutId, output, isAdvancing);
  if (phase !== 'complete') throw new RegentError('REGENT_ROLLED_BACK', reason);
  await settlePendingChange(name);
}

/** A daemon that stays down, or that refuses the rollout, would fail every further attempt too. */
function rollBackIfFinal(error: unknown): never {
  const isFinal = hasCode(error, 'REGENT_NO_DAEMON') || hasCode(error, 'REGENT_USAGE');
  throw isFinal ? new RegentError('REGENT_ROLLED_BACK', errorMessageOf(error), { cause: error }) : error;
}

async function rollBack(cluster: LocalCluster, record: RestartRecord, output: Output): Promise<void> {
  const { name } = cluster;
  const { containers = [] } = (await readStatus(socketPath(name))) ?? {};
  const changed = containers.filter(({ taskId, address }) => address !== null && !record.previous.taskIds.includes(taskId));
  await switchSettings(cluster, record, 'from');
  const api = localApi(name);
  const { rollout } = await api.status();
  if (record.rollout === undefined || rollout === undefined || rollout.to.generation !== record.rollout.to.generation) return;
  if (isAdvancing(rollout)) await api.call(abortRollout, undefined);
  await followRollout(api, rollout.id, output);
  await settlePendingChange(name);
  if (!needsStep(Object.keys(record.to), 'rollout')) return;
  // A container that the rollback launched before the daemon's restart has the old generation, but the new settings.
  if ((await api.status()).containers.some(({ taskId }) => changed.some((each) => each.taskId === taskId)))
    await rollOut(api, { ...record.rollout.wait, generation: nextGeneration(rollout) }, output);
}
