/** Upgrades a local cluster by stopping it and starting it again. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hasCode } from '../../../api/errors.ts';
import { RegentError, UsageError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { isBootServiceInstalled, writeBootService } from '../lifecycle/boot-service.ts';
import { readDescription, type LocalCluster } from '../description.ts';
import { pruneImages } from '../docker/images.ts';
import { checkKernel } from '../lifecycle/host-checks.ts';
import { checkNotebookDir } from '../notebook-dir/start.ts';
import { chooseStorage } from '../share/choose-folder.ts';
import { restartMarker } from './record.ts';
import { runningVersion } from '../versions/running.ts';
import { commandVersion } from '../../../provision/versions/manifest.ts';
import { readConfig } from '../access/cluster-files.ts';
import type { Output } from '../../../util/output.ts';
import { checkStart } from '../lifecycle/check-settings.ts';
import { startCluster } from '../lifecycle/start.ts';
import { planStart, type StartPlan } from '../lifecycle/start-plan.ts';
import { stopCluster } from '../lifecycle/stop.ts';
import type { UpgradePlan } from '../../operations/upgrade-plan.ts';
import { prepareStep, prepareUpgrade } from './prepare.ts';

const stopStep = 'save the etcd keys and stop the cluster; Jupyter goes offline and its kernels stop';
const startStep = 'start the cluster with the same files, etcd keys, tokens and settings';
const notes = ['This upgrade cannot be rolled back.'];

export async function planRestart(cluster: LocalCluster, from: string | null, output: Output): Promise<UpgradePlan> {
  const { name } = cluster;
  const plan = await checkRestart(cluster, output);
  const run = async (): Promise<void> => {
    await checkKernel();
    await prepareUpgrade(cluster, plan, output);
    await restart(name, output);
  };
  return { name, from, to: commandVersion(), strategy: 'restart', steps: [prepareStep, stopStep, startStep], notes, run };
}

/** While the old cluster still runs, only the version that was checked and prepared may continue. */
export function canResumeRestart(name: string): boolean {
  const marker = restartMarker(name);
  return existsSync(marker) && (readFileSync(marker, 'utf8') === commandVersion() || readConfig(name) === null);
}

export function planResumedRestart(name: string, output: Output): UpgradePlan {
  const steps = [...(mustStop(name) ? [stopStep] : []), startStep];
  return { name, from: null, to: commandVersion(), strategy: 'restart', steps, notes, run: () => restart(name, output) };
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

const mustStop = (name: string): boolean => readDescription(name) !== null && runningVersion(name) !== commandVersion();

async function restart(name: string, output: Output): Promise<void> {
  writeFileSync(restartMarker(name), commandVersion(), { flush: true });
  try {
    if (mustStop(name)) await stopCluster(name, {}, output);
  } catch (error) {
    // The cluster is still running, so the next attempt must check and prepare again.
    if (hasCode(error, 'REGENT_KEYS_NOT_SAVED') || hasCode(error, 'REGENT_BUSY')) rmSync(restartMarker(name));
    throw error;
  }
  const { cluster } = await startCluster({ name }, output);
  await pruneImages(cluster, cluster.image);
  if (isBootServiceInstalled(name)) await writeBootService(name);
}
