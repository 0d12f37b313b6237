/** Upgrades a local cluster while it serves: first the services, then the containers. */
import { RegentError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { isActive } from '../../../domain/changes/rollout.ts';
import { parseListen, type Settings } from '../../../domain/settings.ts';
import { mountMemberData } from '../agents/member-data.ts';
import { isBootServiceInstalled, writeBootService } from '../lifecycle/boot-service.ts';
import { addControlPlaneServices, awaitControlPlane } from '../control-plane/control-plane.ts';
import { servicesFolder, writeDescription, type LocalCluster } from '../description.ts';
import { removeOtherImages } from '../docker/images.ts';
import type { LocalSettings } from '../settings/settings.ts';
import { readUpgradeRecord, recordFor, writeUpgradeRecord, type UpgradeRecord } from './record.ts';
import { describeUpgrade, planUpgrade } from '../../../domain/changes/local-plan.ts';
import type { Position } from '../../../machines/changes/local-change.machine.ts';
import { runChange, type Steps } from '../change/run.ts';
import {
  awaitServices,
  healthProblem,
  restartService,
  restoreFiles,
  runsFrom,
  stableMs,
  stillRecorded,
  whileUp,
} from '../change/services.ts';
import { prepareSpareGateway, switchGateway } from '../change/switch-gateway.ts';
import { adoptNewDefaults, outdatedConfigFile } from './new-defaults.ts';
import { readServiceFiles, selectVersion, serviceGroups, switchInfraEtcd } from './service-files.ts';
import { commandVersion, isCommandInCopy } from '../../../host/versions/manifest.ts';
import { versions } from '../versions/store.ts';
import { cacheDirectory, nodeImage, packagesOf } from '../../../host/image/image.ts';
import { configPath, socketPath, writeConfig } from '../access/cluster-files.ts';
import type { KernelWaitRequest } from '../../../operations/kernel-wait.ts';
import { phasesOf, type Output } from '../../../util/output.ts';
import { abortAndFollow, describePlan, planRollout, rollOut } from '../../../operations/rollout.ts';
import { gatherSettings } from '../../../config/sources.ts';
import { addClusterServices } from '../lifecycle/cluster-services.ts';
import { checkStart } from '../lifecycle/check-settings.ts';
import { startCluster } from '../lifecycle/start.ts';
import { planStart, type StartPlan } from '../lifecycle/start-plan.ts';
import type { UpgradePlan } from '../../../operations/upgrade-plan.ts';
import { addKeepers } from '../share/ceph/services.ts';
import { prepareUpgrade } from './prepare.ts';
import { localApi, readStatus } from '../access/api.ts';

export async function planRolling(cluster: LocalCluster, running: string, wait: KernelWaitRequest, output: Output): Promise<UpgradePlan> {
  const { name } = cluster;
  const to = commandVersion();
  const unfinished = readUpgradeRecord(name);
  const start = planStart({ name }, output);
  const previousFiles = { ...readServiceFiles(cluster), ...outdatedConfigFile(configPath(name), start.explicit) };
  const record = recordFor(to, unfinished, { from: running, previousFiles });
  const { settings, imageInputs } = start;
  await checkStart(settings);

  const keepsImage = settings.image !== undefined || isCommandInCopy();
  const packages = packagesOf(settings, imageInputs['requirements']);
  const image = keepsImage ? cluster.image : nodeImage(cacheDirectory(), packages).tag;
  const notes = settings.image === undefined ? [] : [`Your own image is kept. To replace it, run ${hint('apply --image FILE', name)}.`];
  const summary = { name, from: record.from, to, notes };
  const status = await readStatus(socketPath(name));
  if (unfinished === null && isActive(status?.rollout))
    throw new RegentError('REGENT_NOT_NOW', 'a rollout is in progress', { next: `Wait for it with ${hint('apply', name)}, then upgrade.` });
  if (unfinished === null && running === to && image === (status?.applied?.image ?? cluster.image))
    return { ...summary, strategy: 'none', steps: [] };

  const groups = serviceGroups(cluster).map((services) => ({
    services,
    isOutdated: !services.every((service) => runsFrom(cluster, service, versions.path(to))),
  }));
  const plan = planUpgrade({ from: record.from, to }, groups, unfinished && record);
  if (unfinished === null) await requireHealthy(settings);
  const rollout = unfinished === null ? describePlan(await planRollout(localApi(name), { image })) : [];
  const toInstall = { ...start, runningImage: null, ...(keepsImage && { lastImage: image }) };
  const run = (): Promise<void> => runChange(plan, upgradeSteps(cluster, record, toInstall, wait, output));
  return { ...summary, strategy: 'rolling', steps: [...describeUpgrade(plan), ...rollout], run };
}

/** In an unhealthy cluster, a faulty new version could not be detected. */
async function requireHealthy(settings: Settings): Promise<void> {
  const { name } = settings;
  const problem = await healthProblem(settings);
  if (problem !== null)
    throw new RegentError('REGENT_NOT_NOW', `a rolling upgrade needs a healthy cluster: ${problem}`, {
      next: `Check ${hint('status', name)}, or upgrade with ${hint('down', name)} and ${hint('up', name)}.`,
    });
}

function upgradeSteps(cluster: LocalCluster, record: UpgradeRecord, start: StartPlan, wait: KernelWaitRequest, output: Output): Steps {
  const { name } = cluster;
  const { settings } = start;
  const api = localApi(name);
  const phase = phasesOf(output);
  const checkHealth = (): Promise<string | null> => healthProblem(settings);
  let wanted: LocalSettings;
  let upgraded: LocalCluster;

  async function restartGroup({ group, side }: Position): Promise<void> {
    const copy = versions.path(record[side]);
    const outdated = group.filter((service) => !runsFrom(cluster, service, copy));
    if (group.includes('gateway')) await switchGateway(cluster, copy, parseListen(settings.listen)?.port ?? 0, outdated.length > 0);
    else await Promise.all(outdated.map((service) => restartService(cluster, service)));
    // A rollback cannot expect health before all services are back.
    if (side === 'from') return;
    await awaitControlPlane(cluster);
    await awaitServices(cluster, group, copy, checkHealth);
  }

  async function commit(): Promise<void> {
    await whileUp(name, async () => {
      selectVersion(cluster, record.to);
      writeDescription(upgraded);
      writeConfig(name, { ...gatherSettings({ config: configPath(name) }, {}, { isGenerated: true }), image: upgraded.image });
      await switchInfraEtcd(upgraded, wanted);
    });
    if (isBootServiceInstalled(name)) await writeBootService(name);
    // This applies the new version's network rules, storage options and daemon configuration.
    await startCluster({ name }, { ...output, quiet: true });
    await whileUp(name, () => removeUnused(upgraded));
  }

  return {
    async prepare() {
      wanted = await prepareUpgrade(cluster, start, output);
      await whileUp(name, () => Promise.all(cluster.agents.map((agent) => mountMemberData(cluster, agent))));
      upgraded = { ...cluster, calicoBinDir: wanted.calicoBinDir, image: wanted.imageTag };
      // An unfinished upgrade that this one supersedes may have left a rollout to another image running.
      const rollout = readUpgradeRecord(name) && (await readStatus(socketPath(name)))?.rollout;
      if (rollout != null && rollout.to.image !== upgraded.image) await abortAndFollow(api, () => true, output);
    },
    record: (progress) =>
      whileUp(name, () =>
        writeUpgradeRecord(name, { ...(progress.step === 'services' ? record : stillRecorded(readUpgradeRecord(name))), ...progress }),
      ),
    configure: ({ side }) =>
      whileUp(name, () => {
        if (side === 'to') {
          adoptNewDefaults(configPath(name), start.explicit);
          addControlPlaneServices(upgraded, servicesFolder(cluster), wanted);
          addClusterServices(upgraded, wanted, settings);
          if (cluster.ownShare === 'ceph') addKeepers(upgraded, servicesFolder(cluster), wanted);
        } else {
          restoreFiles(record.previousFiles);
          versions.select(name, record.from);
        }
        if (!runsFrom(cluster, 'gateway', versions.path(record[side]))) prepareSpareGateway(cluster);
      }),
    restartGroup: (position) =>
      phase(`${position.side === 'to' ? 'restart' : 'roll back'} ${position.group.join(', ')}`, () =>
        whileUp(name, () => restartGroup(position)),
      ),
    verifyServices: ({ side }) =>
      whileUp(name, () => awaitServices(cluster, serviceGroups(cluster).flat(), versions.path(record[side]), checkHealth, stableMs)),
    replaceContainers: () => phase('containers', () => rollOut(api, { image: upgraded.image, ...wait }, output)),
    async restoreContainers() {
      await abortAndFollow(api, ({ to }) => to.image !== cluster.image, output);
      if ((await api.status()).applied?.image !== cluster.image) await rollOut(api, { image: cluster.image, ...wait }, output);
    },
    commit: () => phase('host configuration and cleanup', commit),
    clearRecord: () =>
      whileUp(name, async () => {
        if (readUpgradeRecord(name)?.step === 'rollback') await removeUnused(cluster);
        writeUpgradeRecord(name, null);
      }),
  };
}

async function removeUnused(cluster: LocalCluster): Promise<void> {
  await removeOtherImages(cluster, cluster.image);
  await versions.collect(cluster.name);
}
