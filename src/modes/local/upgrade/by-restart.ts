/** Upgrades a local cluster by stopping it and starting it again. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { describeUpgrade, planStopAndStart } from '../../../domain/changes/local-plan.ts';
import { MachineError, RegentError, UsageError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { isBootServiceInstalled, writeBootService } from '../lifecycle/boot-service.ts';
import { readDescription, readFormerDescription, type LocalCluster } from '../description.ts';
import { pruneImages } from '../docker/images.ts';
import { checkKernel } from '../lifecycle/host-checks.ts';
import { checkNotebookDir } from '../notebook-dir/start.ts';
import { chooseStorage } from '../share/choose-folder.ts';
import { restartMarker } from './record.ts';
import { runningVersion } from '../versions/running.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import { readClusterFiles, readConfig } from '../access/cluster-files.ts';
import { phasesOf, type Output } from '../../../util/output.ts';
import { checkStart } from '../lifecycle/check-settings.ts';
import { startCluster } from '../lifecycle/start.ts';
import { planStart, type StartPlan } from '../lifecycle/start-plan.ts';
import { stopCluster } from '../lifecycle/stop.ts';
import type { UpgradePlan } from '../../../operations/upgrade-plan.ts';
import { prepareUpgrade } from './prepare.ts';
import { runChange, type Steps } from '../change/run.ts';
import type { KernelWaitRequest } from '../../../operations/kernel-wait.ts';
import { containerPids } from '../final-snapshot/replication-block.ts';
import { usesGluster } from '../share/choice.ts';
import { requireRoomToMigrate } from '../share/migration.ts';
import { clusterEvacuation } from '../../../operations/evacuate.ts';
import { supervisorsOf } from './supervisors.ts';
import { resumeService, suspendService } from './suspend.ts';

export async function planRestart(cluster: LocalCluster, from: string, wait: KernelWaitRequest, output: Output): Promise<UpgradePlan> {
  const start = await checkRestart(cluster, output);
  await requireRoom(cluster);
  return stopAndStart(cluster.name, from, wait, output, () => checkKernel().then(() => prepareUpgrade(cluster, start, output)));
}

/** While the old cluster still runs, only the version that was checked and prepared may continue. */
export function canResumeRestart(name: string): boolean {
  const marker = restartMarker(name);
  return existsSync(marker) && (readFileSync(marker, 'utf8') === commandVersion() || readConfig(name) === null);
}

/** @param prepare absent if the upgrade is resumed */
export function stopAndStart(
  name: string,
  from: string | null,
  wait: KernelWaitRequest,
  output: Output,
  prepare?: () => Promise<unknown>,
): UpgradePlan {
  const to = commandVersion();
  const former = readFormerDescription(name);
  const plan = planStopAndStart({ from, to }, prepare === undefined, former !== null && usesGluster(former));
  const kernels = clusterEvacuation(supervisorsOf(name), wait, output);
  /** The cluster, unless an interrupted command has removed its containers. The next start deletes the marker before it has any. */
  const unstopped = (): LocalCluster | null => {
    const isUntouched = prepare !== undefined || containerPids(name).length > 0;
    return isUntouched && readConfig(name) !== null ? readDescription(name) : null;
  };
  const ifUnstopped = (work: (cluster: LocalCluster) => Promise<void>) => async (): Promise<void> => {
    const cluster = unstopped();
    if (cluster !== null) await work(cluster);
  };
  const steps: Steps = {
    prepare: () => prepare?.(),
    evacuate: () => phasesOf(output)('kernels and jobs', () => kernels.evacuate()),
    findWork() {
      // A cluster that `down` has stopped during the wait must stay down.
      readClusterFiles(name);
      return kernels.findWork();
    },
    record: () => writeFileSync(restartMarker(name), to, { flush: true }),
    suspendService: ifUnstopped(suspendService),
    saveVariables: () => phasesOf(output)('variables', () => kernels.saveVariables()),
    checkRoom: ifUnstopped(requireRoom),
    resumeService: ifUnstopped(resumeService),
    async stopCluster() {
      kernels.reportOutcome();
      if (unstopped() !== null || (readDescription(name) !== null && runningVersion(name) !== to)) await stopCluster(name, {}, output);
    },
    async commit() {
      const { cluster } = await startCluster({ name }, output);
      await pruneImages(cluster, cluster.image);
      if (isBootServiceInstalled(name)) await writeBootService(name);
    },
    clearRecord: () => rmSync(restartMarker(name), { force: true }),
  };
  const notes = ['This upgrade cannot be rolled back.'];
  return { name, from, to, strategy: 'restart', steps: describeUpgrade(plan), notes, run: () => runChange(plan, steps) };
}

async function requireRoom(cluster: LocalCluster): Promise<void> {
  try {
    if (usesGluster(cluster)) await requireRoomToMigrate(cluster);
  } catch (error) {
    throw error instanceof MachineError ? new MachineError(error.message, { next: `Nothing was changed. ${error.next ?? ''}` }) : error;
  }
}

/** Fails now if the start would be refused after the stop. */
async function checkRestart({ name, mesos, image }: LocalCluster, output: Output): Promise<StartPlan> {
  try {
    if (mesos === 'external')
      throw new UsageError('a restart stops your own Mesos agents', { next: `Start them as ${hint('rig up', name)} describes.` });
    const plan = planStart({ name }, { ...output, err: () => undefined }, { afterStop: true });
    if (plan.settings.image === undefined && !image.startsWith('regent-node:'))
      throw new UsageError(`the archive of the image ${image} is unknown`, { next: 'Pass it with --image FILE.' });
    await checkStart(plan.settings);
    await checkNotebookDir(plan);
    await chooseStorage(plan.settings);
    return plan;
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    throw new RegentError('REGENT_MANUAL_UPGRADE', `cannot restart the cluster ${name} automatically: ${error.message}`, {
      next: `Nothing was changed. Upgrade with ${hint('down', name)} and ${hint('up', name)}. ${error.next ?? ''}`,
    });
  }
}
