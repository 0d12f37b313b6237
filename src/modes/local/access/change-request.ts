/** `apply` on a local cluster: checks the given settings, and plans the change. */
import { rmSync } from 'node:fs';
import { totalmem } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { hasCode, unsupportedByDaemon } from '../../../api/errors.ts';
import type { Change, ContainerSettings } from '../../../domain/changes/changes.ts';
import { RegentError, UsageError, errorMessageOf } from '../../../domain/errors.ts';
import { isActive } from '../../../domain/changes/rollout.ts';
import { defaultMemoryMib, externalMesosMemoryMib, givenValues } from '../../../domain/settings.ts';
import { describeSettings, planSettings } from '../../../domain/changes/local-plan.ts';
import { valuesOf } from '../../../domain/settings/effective.ts';
import type { LiveChange } from '../apply/live.ts';
import { settlePendingChange } from '../apply/pending-change.ts';
import type { SettingsUpdate } from '../apply/save-settings.ts';
import { clusterPaths, type LocalCluster } from '../description.ts';
import { saveImageArchive, savedArchivePath } from '../docker/image-archives.ts';
import { addImage } from '../docker/images.ts';
import { refuseNeighbourPorts } from '../network/neighbour-ports.ts';
import { readSavedSettings, type SavedSettings, type SettingValues } from '../settings/saved-settings.ts';
import { readUpgradeRecord } from '../upgrade/record.ts';
import { requireSameVersion } from '../versions/running.ts';
import { cacheDirectory, nodeImage, packagesOf } from '../../../host/image/image.ts';
import { changeOf, type ChangeRequest } from '../../../operations/change-request.ts';
import { readClusterFiles } from './cluster-files.ts';
import type { Options } from '../../../config/options.ts';
import type { Cluster } from '../../../operations/target.ts';
import { droppedBy, type MergedSettings } from '../settings/merge-settings.ts';
import { refuseNamedFiles } from '../../../storage/host-folders/named-files.ts';
import { phasesOf, type Output } from '../../../util/output.ts';
import { localSettings } from '../lifecycle/start-settings.ts';
import { checkRequirements, imageArchive } from '../../../host/image/provide.ts';
import { kernelWaitOf } from '../../../operations/kernel-wait.ts';
import { limitRolloutWait, planRollout } from '../../../operations/rollout.ts';
import { sourcesOf } from '../../../config/sources.ts';
import { imageFlags, readImageInputs, valuesInEffect } from '../lifecycle/start-plan.ts';
import { dataProblems, describeFolder, recordedFolders } from '../../../storage/data-folders/folder.ts';
import { checkDataFolders } from '../agents/data-folders.ts';
import { provideNeeds } from '../../../host/needs/needs.ts';
import { dataPrograms, imageToBuild } from '../lifecycle/needs.ts';
import { flagsWhere, needsRestart, needsStep } from '../../../domain/settings/effects.ts';
import { refuseFilesInShare } from '../share/choose-folder.ts';
import { mergeKeepingStorage } from '../share/setting.ts';
import { readRestartRecord } from '../apply/restart-record.ts';
import { resumeRestart } from '../apply/resume-restart.ts';

const changeable = flagsWhere(({ commands }) => commands.includes('apply'));

export async function localRequest({ name, api }: Cluster, options: Options, output: Output): Promise<ChangeRequest> {
  if (readUpgradeRecord(name) !== null)
    throw new RegentError('REGENT_NOT_NOW', 'an upgrade is unfinished', { next: 'Finish it with `./regent upgrade` first.' });
  const warn = (message: string): void => output.err(`regent: ${message}\n`);
  const sources = sourcesOf({ ...options, name }, process.env, { imageIsPath: true, isApplied: true });
  const given = changeable.filter((flag) => flag in givenValues(sources) || droppedBy(options, sources).has(flag));
  // Closing egress must not wait for the work that holds up another change.
  const isLive = given.length > 0 && given.every((flag) => needsStep([flag], 'live'));
  const awaitsRestart = !isLive && options['dryRun'] !== true;
  if (awaitsRestart && readRestartRecord(name)?.step === 'containers') await limitRolloutWait(api, kernelWaitOf(options));
  if (awaitsRestart)
    await resumeRestart(name, output).catch((error: unknown) => {
      if (given.length === 0 || !hasCode(error, 'REGENT_ROLLED_BACK')) throw error;
      warn(`warning: ${errorMessageOf(error)}`);
    });
  const { rollout, applied, size } = await api.status();
  if (applied === undefined) throw unsupportedByDaemon();
  if (!isLive) await settlePendingChange(name);
  const { cluster, settings: config } = readClusterFiles(name);
  const saved = readSavedSettings(clusterPaths(name), cluster);
  const fixed = Object.entries(valuesInEffect(cluster, config)).filter(([flag]) => !changeable.includes(flag));
  const existing = { saved: saved.settings, defaults: saved.defaults, running: Object.fromEntries(fixed) };
  const merged = mergeKeepingStorage(sources, options, existing, cluster);
  const { settings, explicit, inherited, defaults } = merged;
  if (cluster.notebookDir !== undefined) refuseNamedFiles(cluster.notebookDir.path, settings, options['config']);
  refuseFilesInShare(cluster, settings, options);
  const isNamed = (flag: string): boolean =>
    !(flag in { ...inherited, ...defaults }) && flag in { ...explicit, ...saved.settings, ...saved.defaults };

  // Without any setting, `apply` follows the rollout in progress, or picks up a changed requirements file.
  const readsImage = imageFlags.some(isNamed) || (!changeable.some(isNamed) && !isActive(rollout));
  const imageInputs = readsImage ? readImageInputs(merged, saved, warn) : saved.imageInputs;
  const debianPackages = settings.debianPackages?.join(',');
  const isSameImage =
    isDeepStrictEqual(imageInputs, saved.imageInputs) &&
    settings.notebook === config['notebook'] &&
    debianPackages === config['debian-packages'];
  const defaultMib = cluster.mesos === 'embedded' ? defaultMemoryMib(totalmem() / 1024 ** 2, size) : externalMesosMemoryMib;
  const change: Change = {
    ...(readsImage && { image: isSameImage ? cluster.image : newImageTag(cluster, merged, imageInputs, saved) }),
    ...changeOf({ ...settings, mem: settings.mem ?? defaultMib }, isNamed),
  };
  if (isNamed('egress')) refuseNeighbourPorts(name, settings.egress);
  if (isNamed('data')) requireSameVersion(name);
  const shown = recordedFolders(clusterPaths(name));
  // No file that a setting names may be in a data folder.
  const namesFile = [...imageFlags, ...flagsWhere((spec) => needsRestart(spec) && spec.isPath !== undefined)].some(isNamed);
  const folders = isNamed('data') || namesFile ? await checkDataFolders(merged, options['config']) : shown;
  const added = folders.filter((folder) => !shown.some((each) => isDeepStrictEqual(each, folder)));
  const removed = shown.filter(({ given }) => !folders.some((each) => each.given === given));
  const savedValues = (flags: readonly string[]): SettingsUpdate['saved'] =>
    Object.fromEntries(flags.filter(isNamed).map((flag) => [flag, explicit[flag] ?? null]));
  const restarting = flagsWhere(needsRestart).filter(isNamed);
  const restart =
    restarting.length === 0
      ? null
      : await (await import('../apply/plan-restart.ts')).planRestart(merged, savedValues(restarting), options, output);

  const needsImage = change.image !== undefined && !isSameImage && !(isActive(rollout) && rollout?.to.image === change.image);
  const imagePlan = { settings, imageInputs, runningImage: null, previousRequirements: saved.imageInputs['requirements'] };
  if (options['dryRun'] === true && needsImage && settings.image === undefined && imageInputs['requirements'] !== undefined) {
    await provideNeeds({ python: true }, output);
    const packages = packagesOf(settings, imageInputs['requirements'], imagePlan.previousRequirements);
    await checkRequirements(cacheDirectory(), packages, (line) => {
      if (!output.quiet) warn(line);
    });
  }

  async function loadImage(): Promise<string> {
    const phase = phasesOf(output);
    await provideNeeds({ image: imageToBuild(imagePlan) }, output);
    const { imageTag: tag, imagePath } = await localSettings(imagePlan, phase, warn);
    if (tag === cluster.image) return tag;
    // An interrupted attempt may have left other content under this tag.
    rmSync(savedArchivePath(name, tag), { force: true });
    await phase('loading the image', async () => addImage(cluster, { tag, path: await saveImageArchive(name, { tag, path: imagePath }) }));
    return tag;
  }

  const requested = { ...change, generation: restart?.generation };
  const liveFlags = flagsWhere(({ effect }) => effect.includes('live')).filter(isNamed);
  const live: LiveChange = {
    daemon: Object.fromEntries(liveFlags.map((flag) => [flag, valuesOf(settings)[flag] ?? null])),
    saved: savedValues(liveFlags),
    ...(isNamed('data') && { folders: { from: shown, to: folders } }),
  };
  const updateOf = (to: ContainerSettings): SettingsUpdate => ({
    saved: savedValues(['cpus', 'mem', ...imageFlags]),
    daemon: {
      image: to.image,
      cpus: String(to.cpus),
      mem: String(to.memMib),
      ...(readsImage && {
        notebook: settings.notebook,
        requirements: settings.requirements ?? null,
        'debian-packages': debianPackages ?? null,
      }),
    },
    ...(readsImage && { imageInputs }),
  });
  async function install(): Promise<Change> {
    // The build comes first, because it can still refuse a package.
    const image = needsImage ? await loadImage() : change.image;
    if (isNamed('data') && folders.length > 0) await provideNeeds({ programs: dataPrograms }, output);
    return { image, cpus: change.cpus, memMib: change.memMib, generation: requested.generation };
  }

  const patches = { from: restart?.from ?? {}, to: restart?.to ?? {} };
  const replacesContainers = !isLive && (needsImage || (await planRollout(api, requested)).rolloutId !== null);
  const plan = planSettings({ ...patches, changesLive: liveFlags.length > 0, replacesContainers });
  return {
    change: requested,
    hostChanges: [
      ...describeSettings(patches, plan),
      ...(restart?.warnings ?? []).map((warning) => `warning: ${warning}`),
      ...added.map((folder) => `data: show ${describeFolder(folder)}`),
      ...removed.map(({ given }) => `data: stop showing ${given}`),
    ],
    async execute(rollOut) {
      const { applyLocally } = await import('../apply/apply.ts');
      const request = { name, plan, requested, live, restart, unchanged: savedValues(restarting), install, updateOf, rollOut };
      const done = await applyLocally({ ...request, hadRollout: isActive(rollout) }, output);
      if (isNamed('data')) for (const problem of dataProblems(clusterPaths(name))) warn(`warning: ${problem}`);
      return done;
    },
  };
}

function newImageTag(cluster: LocalCluster, { settings }: MergedSettings, inputs: SettingValues, saved: SavedSettings): string {
  if (settings.image === undefined) {
    requireSameVersion(cluster.name);
    return nodeImage(cacheDirectory(), packagesOf(settings, inputs['requirements'])).tag;
  }
  const { tag, id } = imageArchive(settings.image);
  if (tag === cluster.image && id !== (saved.imageInputs['image'] ?? imageArchive(savedArchivePath(cluster.name, tag)).id))
    throw new UsageError(`--image: the archive has new content under the running tag "${tag}", so a rollback would be impossible`, {
      next: 'Save the image under a new tag.',
    });
  return tag;
}
