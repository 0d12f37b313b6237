/** Upgrades a local cluster while it serves: first the services, then the containers. */
import { abortRollout } from '../../../api/routes/rollout.ts';
import { RegentError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { isActive } from '../../../domain/changes/rollout.ts';
import { parseListen, type Settings } from '../../../domain/settings.ts';
import { isBootServiceInstalled, writeBootService } from '../lifecycle/boot-service.ts';
import { addControlPlaneServices } from '../control-plane/control-plane.ts';
import { servicesFolder, writeDescription, type LocalCluster } from '../description.ts';
import { removeOtherArchives } from '../docker/image-archives.ts';
import { pruneImages } from '../docker/images.ts';
import { outdatedFolderWarnings } from '../notebook-dir/mount.ts';
import { withLock } from '../../../util/lock.ts';
import type { LocalSettings } from '../settings/settings.ts';
import { readUpgradeRecord, writeUpgradeRecord, type UpgradeRecord } from './record.ts';
import { healthProblem, runsFrom } from './restart.ts';
import { recordFor, runUpgrade, type UpgradeSteps } from './sequence.ts';
import { readServiceFiles, restoreServiceFiles, serviceGroups, switchInfraEtcd, switchServices } from './switch-services.ts';
import { commandVersion, isCommandInCopy } from '../../../provision/versions/manifest.ts';
import { versions } from '../versions/store.ts';
import { cacheDirectory, nodeImage, packagesOf } from '../../../provision/image/image.ts';
import { configPath, readClusterFiles, socketPath, writeConfig } from '../access/cluster-files.ts';
import type { KernelWaitRequest } from '../../operations/kernel-wait.ts';
import { phasesOf, type Output } from '../../../util/output.ts';
import { describePlan, followRollout, planRollout, rollOut } from '../../operations/rollout.ts';
import { gatherSettings } from '../../../config/sources.ts';
import { addClusterServices } from '../lifecycle/cluster-services.ts';
import { checkStart } from '../lifecycle/check-settings.ts';
import { startCluster } from '../lifecycle/start.ts';
import { planStart } from '../lifecycle/start-plan.ts';
import type { UpgradePlan } from '../../operations/upgrade-plan.ts';
import { prepareStep, prepareUpgrade } from './prepare.ts';
import { localApi, readStatus } from '../access/api.ts';

const lockWaitMs = 30_000;

export async function planRolling(cluster: LocalCluster, running: string, wait: KernelWaitRequest, output: Output): Promise<UpgradePlan> {
  const { name } = cluster;
  const to = commandVersion();
  const unfinished = readUpgradeRecord(name);
  const record = recordFor(to, unfinished, { from: running, previousFiles: readServiceFiles(cluster) });
  const plan = planStart({ name }, output);
  const { settings, imageInputs } = plan;
  await checkStart(settings);

  const keepsImage = settings.image !== undefined || isCommandInCopy();
  const packages = packagesOf(settings, imageInputs['requirements']);
  const image = keepsImage ? cluster.image : nodeImage(cacheDirectory(), packages).tag;
  const notes = settings.image === undefined ? [] : [`Your own image is kept. To replace it, run ${hint('apply --image FILE', name)}.`];
  const summary = { name, from: record.from, to, notes: [...notes, ...outdatedFolderWarnings(cluster)] };
  const status = await readStatus(socketPath(name));
  if (unfinished === null && isActive(status?.rollout))
    throw new RegentError('REGENT_NOT_NOW', 'a rollout is in progress', { next: `Wait for it with ${hint('apply', name)}, then upgrade.` });
  if (unfinished === null && running === to && image === (status?.applied?.image ?? cluster.image))
    return { ...summary, strategy: 'none', steps: [] };

  const steps =
    unfinished === null ? await describeSteps(cluster, settings, image) : [`resume the unfinished upgrade at its ${record.step} step`];
  const run = async (): Promise<void> => {
    const wanted = await prepareUpgrade(cluster, { ...plan, runningImage: null, ...(keepsImage && { lastImage: image }) }, output);
    if (unfinished !== null) await abortOtherRollout(name, wanted.imageTag, output);
    await runUpgrade(record, upgradeSteps(cluster, record, wanted, settings, wait, output), (next) => {
      // Fails if `down` has stopped the cluster in the meantime.
      readClusterFiles(name);
      writeUpgradeRecord(name, next);
    });
  };
  return { ...summary, strategy: 'rolling', steps, run };
}

/**
 * Lists the steps of a rolling upgrade.
 * @throws {RegentError} `REGENT_NOT_NOW` if the cluster is unhealthy, because a faulty new version could then not be detected
 */
async function describeSteps(cluster: LocalCluster, settings: Settings, image: string): Promise<readonly string[]> {
  const { name } = cluster;
  const problem = await healthProblem(settings);
  if (problem !== null)
    throw new RegentError('REGENT_NOT_NOW', `a rolling upgrade needs a healthy cluster: ${problem}`, {
      next: `Check ${hint('status', name)}, or upgrade with ${hint('down', name)} and ${hint('up', name)}.`,
    });
  const outdated = serviceGroups(cluster).filter(
    (group) => !group.every((service) => runsFrom(cluster, service, versions.path(commandVersion()))),
  );
  return [
    prepareStep,
    ...outdated.map((group) => `restart ${group.join(', ')}`),
    ...describePlan(await planRollout(localApi(name), { image })),
  ];
}

/** Aborts a rollout to another image, which an unfinished upgrade may have left running. */
async function abortOtherRollout(name: string, image: string, output: Output): Promise<void> {
  const rollout = (await readStatus(socketPath(name)))?.rollout;
  if (!isActive(rollout) || rollout?.to.image === image) return;
  const api = localApi(name);
  await followRollout(api, (await api.call(abortRollout, undefined)).rolloutId, output);
}

function upgradeSteps(
  cluster: LocalCluster,
  record: UpgradeRecord,
  wanted: LocalSettings,
  settings: Settings,
  wait: KernelWaitRequest,
  output: Output,
): UpgradeSteps {
  const { name } = cluster;
  const phase = phasesOf(output);
  const locked = (work: () => Promise<void>): Promise<void> => withLock(name, lockWaitMs, work);
  const upgraded: LocalCluster = { ...cluster, calicoBinDir: wanted.calicoBinDir, image: wanted.imageTag };
  const target = { gatewayPort: parseListen(settings.listen)?.port ?? 0, checkHealth: () => healthProblem(settings) };

  const services = async (): Promise<void> => {
    addControlPlaneServices(upgraded, servicesFolder(cluster), wanted);
    addClusterServices(upgraded, wanted, settings);
    await switchServices(cluster, { ...target, copy: wanted.sourceDir, isRollback: false });
  };
  const rollback = async (): Promise<void> => {
    restoreServiceFiles(record.previousFiles);
    versions.select(name, record.from);
    await switchServices(cluster, { ...target, copy: versions.path(record.from), isRollback: true });
    // An unfinished upgrade that this one superseded may have replaced the containers.
    const api = localApi(name);
    if ((await api.status()).applied?.image !== cluster.image) await rollOut(api, { image: cluster.image, ...wait }, output);
    await removeUnused(cluster);
  };
  const commit = async (): Promise<void> => {
    await locked(async () => {
      versions.select(name, record.to);
      writeDescription(upgraded);
      writeConfig(name, { ...gatherSettings({ config: configPath(name) }, {}), image: upgraded.image });
      await switchInfraEtcd(upgraded, wanted);
    });
    if (isBootServiceInstalled(name)) await writeBootService(name);
    // This applies the new version's network rules, storage options and daemon configuration.
    await startCluster({ name }, { ...output, quiet: true });
    await locked(() => removeUnused(upgraded));
  };
  return {
    services: () => phase('services', () => locked(services)),
    containers: () => phase('containers', () => rollOut(localApi(name), { image: upgraded.image, ...wait }, output)),
    commit: () => phase('host configuration and cleanup', commit),
    rollback: () => phase(`roll back to ${record.from}`, () => locked(rollback)),
  };
}

async function removeUnused(cluster: LocalCluster): Promise<void> {
  await pruneImages(cluster, cluster.image);
  removeOtherArchives(cluster.name, cluster.image);
  await versions.collect(cluster.name);
}
