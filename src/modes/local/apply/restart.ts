/** The steps of an `apply` that restarts the gateway or the daemons. They need `upgradeLock`. */
import { applyChange } from '../../../api/routes/rollout.ts';
import { nextGeneration } from '../../../domain/changes/changes.ts';
import { isAdvancing } from '../../../domain/changes/rollout.ts';
import { RegentError } from '../../../domain/errors.ts';
import { parseListen, readSettings, type Settings } from '../../../domain/settings.ts';
import { needsStep } from '../../../domain/settings/effects.ts';
import type { Position } from '../../../machines/changes/local-change.machine.ts';
import { nodeOf } from '../../../host/versions/contents.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import { phasesOf, type Output } from '../../../util/output.ts';
import { abortAndFollow, followRollout, rollOut, statusWithRetry } from '../../../operations/rollout.ts';
import { localApi, readStatus } from '../access/api.ts';
import { readClusterFiles, socketPath } from '../access/cluster-files.ts';
import type { Steps } from '../change/run.ts';
import { awaitServices, healthProblem, restartService, restoreFiles, stableMs, stillRecorded, whileUp } from '../change/services.ts';
import { prepareSpareGateway, switchGateway } from '../change/switch-gateway.ts';
import { servicesFolder } from '../description.ts';
import { removeOtherImages } from '../docker/images.ts';
import { addClusterServices } from '../lifecycle/cluster-services.ts';
import { certificateFor, hasOwnCertificate } from '../lifecycle/certificate.ts';
import { daemonServices, removeService, servicePid } from '../host/services.ts';
import { daemonNames } from '../settings/settings.ts';
import { versions } from '../versions/store.ts';
import { liveToSave, setLive } from './live.ts';
import { saveRollout } from './pending-change.ts';
import { readRestartRecord, restartRecordFile, writeRestartRecord, type RestartRecord } from './restart-record.ts';
import { saveSettings, withSettings, writeSettings } from './save-settings.ts';

/** @param recordOf the first record, once the change is prepared */
export function restartSteps(
  name: string,
  recordOf: () => RestartRecord,
  output: Output,
  onWarnings?: (warnings: readonly string[]) => void,
): Steps {
  const api = localApi(name);
  const copy = versions.path(commandVersion());
  const runtime = { sourceDir: copy, nodeProgram: nodeOf(copy) };
  const { cluster } = readClusterFiles(name);
  const folder = servicesFolder(cluster);
  const record = (): RestartRecord => stillRecorded(readRestartRecord(name));
  const configured = (): Settings =>
    readSettings([{ place: (flag) => `the setting ${flag} of the running cluster`, values: readClusterFiles(name).settings }]);
  /** The containers that the daemon has started with the new settings, whatever their generation. */
  let changed: readonly string[] = [];

  async function configure({ side }: Position): Promise<void> {
    await saveSettings(name, { saved: {}, daemon: record()[side] });
    if (side === 'from') restoreFiles(record().previous.tlsFiles);
    else if (hasOwnCertificate(configured())) certificateFor(configured());
    addClusterServices(cluster, runtime, configured(), restartRecordFile(name));
  }

  async function restartGroup({ group, side }: Position): Promise<unknown> {
    const { previous } = record();
    if (group.includes('gateway')) {
      const isOutdated = side === 'to' || servicePid(folder, 'gateway') !== previous.gatewayPid;
      if (isOutdated) prepareSpareGateway(cluster);
      return switchGateway(cluster, copy, parseListen(configured().listen)?.port ?? 0, isOutdated);
    }
    const { containers = [] } = (side === 'from' ? await readStatus(socketPath(name)) : null) ?? {};
    changed = containers.flatMap(({ taskId, address }) => (address === null || previous.taskIds.includes(taskId) ? [] : taskId));
    const wanted = daemonNames(configured().standbys);
    return Promise.all(
      daemonServices(folder).map((each) => (wanted.includes(each) ? restartService(cluster, each) : removeService(folder, each))),
    );
  }

  return {
    record: (progress) =>
      whileUp(name, () => writeRestartRecord(name, { ...(progress.step === 'services' ? recordOf() : record()), ...progress })),
    async setLive({ side }) {
      const { live } = record();
      const warnings = live === undefined ? [] : await setLive(name, live, side);
      onWarnings?.(warnings);
    },
    configure: (position) => whileUp(name, () => configure(position)),
    restartGroup: (position) =>
      phasesOf(output)(`${position.side === 'to' ? 'restart' : 'roll back'} the ${position.group.join()}`, () =>
        whileUp(name, () => restartGroup(position)),
      ),
    verifyServices() {
      const settings = configured();
      const check = (): Promise<string | null> => healthProblem(settings, record().previous.gatewayProblem);
      return whileUp(name, () => awaitServices(cluster, ['gateway', ...daemonNames(settings.standbys)], copy, check, stableMs));
    },
    /** Fails as soon as the rollout turns back, because the daemon must not give the new settings to the containers of that rollback. */
    async replaceContainers() {
      const { to, wait } = record().rollout ?? {};
      if (to === undefined) return;
      const { image, cpus, memMib, generation } = to;
      const { rollout } = await statusWithRetry(api);
      const hasBegun = rollout !== undefined && rollout.to.generation === generation;
      const rolloutId = hasBegun ? rollout.id : (await api.call(applyChange, { image, cpus, memMib, generation, ...wait })).rolloutId;
      const ended = rolloutId === null ? null : await followRollout(api, rolloutId, output, isAdvancing);
      if (ended !== null && ended.phase !== 'complete') throw new RegentError('REGENT_ROLLED_BACK', ended.reason);
    },
    async restoreContainers() {
      const { to, rollout: own } = record();
      const rollout = await abortAndFollow(api, (latest) => latest.to.generation === own?.to.generation, output);
      if (own === undefined || rollout === undefined || rollout.to.generation !== own.to.generation) return;
      const isStale =
        needsStep(Object.keys(to), 'rollout') && (await api.status()).containers.some(({ taskId }) => changed.includes(taskId));
      if (isStale || rollout.phase === 'complete')
        await rollOut(api, { ...rollout.from, ...own.wait, generation: nextGeneration(rollout) }, output);
    },
    commit: () =>
      withSettings(name, () => {
        const { saved, rollout, live } = record();
        if (rollout !== undefined) saveRollout(readClusterFiles(name).cluster, rollout.update, rollout.to.image);
        writeSettings(name, { saved: { ...saved, ...liveToSave(name, live) }, daemon: {} });
      }),
    clearRecord: () =>
      whileUp(name, async () => {
        if (record().rollout !== undefined) await removeOtherImages(cluster, readClusterFiles(name).cluster.image);
        // The next handover may be that of an upgrade's rollback, which runs the gateway's script as it is now.
        addClusterServices(cluster, runtime, configured());
        writeRestartRecord(name, null);
      }),
  };
}
