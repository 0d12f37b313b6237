/** What `up` and `rig up` start: the settings, and the inputs of the image. */
import { existsSync } from 'node:fs';
import { totalmem } from 'node:os';
import { UsageError } from '../../../domain/errors.ts';
import { defaultMemoryMib, readSettings, type Settings, type SettingSource } from '../../../domain/settings.ts';
import { clusterPids } from '../host/cgroups.ts';
import { readFormerDescription, readDescription, requireKnownState, clusterPaths, type LocalCluster } from '../description.ts';
import {
  isFile,
  emptySavedSettings,
  readSavedSettings,
  savedSpecs,
  writeSavedSettings,
  type SavedSettings,
  type SettingValues,
} from '../settings/saved-settings.ts';
import { isCommandInCopy } from '../../../host/versions/manifest.ts';
import { readRequirements } from '../../../host/image/requirements-file.ts';
import { readConfig } from '../access/cluster-files.ts';
import { refuseNamedFiles } from '../../../storage/host-folders/named-files.ts';
import { refuseNeighbourPorts } from '../network/neighbour-ports.ts';
import { restoreRecordPath } from '../restore/record.ts';
import { mergeKeepingStorage } from '../share/setting.ts';
import { asOption, howToChange, type MergedSettings } from '../settings/merge-settings.ts';
import type { Output } from '../../../util/output.ts';
import { imageArchive } from '../../../host/image/provide.ts';
import { sourcesOf } from '../../../config/sources.ts';
import { requireOpenableHostPorts } from '../../../domain/settings/host-ports.ts';
import { defaultsOf, valuesOf } from '../../../domain/settings/effective.ts';

/** The settings that determine the node image. */
export const imageFlags: readonly string[] = ['image', 'notebook', 'requirements', 'debian-packages'];

/** The rest of the machine's memory is for the host and the cluster's services. */
const maxContainerShare = 2 / 3;

export interface StartPlan extends MergedSettings, Pick<SavedSettings, 'addresses' | 'imageInputs'> {
  /** The image of the running cluster, which stays until `down`; `null` if no cluster runs. */
  readonly runningImage: string | null;
  /** Set if a stopped cluster starts with the image that it last ran, whatever has happened to the image's inputs. */
  readonly lastImage?: string;
  /** The text of the requirements that the cluster last had. */
  readonly previousRequirements: string | undefined;
}

/**
 * Reports which saved settings apply, and changes nothing.
 *
 * @param afterStop plans as if the cluster had been stopped
 * @throws {UsageError} if a setting is invalid, or would change a running cluster
 */
export function planStart(options: Readonly<Record<string, unknown>>, output: Output, { afterStop = false } = {}): StartPlan {
  const sources = sourcesOf(options, process.env, { imageIsPath: true, isApplied: true });
  const { name } = readSettings(sources);
  requireKnownState(name);
  const cluster = readDescription(name) ?? readFormerDescription(name);
  const running = afterStop || clusterPids(name).length === 0 ? null : readDescription(name);
  const config = running === null ? null : readConfig(name);
  const saved = readSaved(name, cluster, options['reset'] === true);
  const existing = { saved: saved.settings, defaults: saved.defaults, running: valuesInEffect(running, config) };
  const merged = mergeKeepingStorage(sources, options, existing, cluster);
  if (merged.settings.notebookDir !== undefined) refuseNamedFiles(merged.settings.notebookDir, merged.settings, options['config']);
  if (cluster !== null)
    requireOpenableHostPorts({ ...merged.settings, egressMode: merged.settings.egressMode ?? cluster.egressMode ?? 'proxy' });
  // A saved entry must not keep the cluster from starting. The daemon leaves its port closed.
  if (!('egress' in merged.inherited)) refuseNeighbourPorts(name, merged.settings.egress);
  const warn = (message: string): void => output.err(`regent: ${message}\n`);
  const runningImage = config?.['image'] ?? null;
  const previousRequirements = saved.imageInputs['requirements'];

  if (runningImage !== null) {
    refuseOtherImage(merged, saved, runningImage, warn);
    return { ...saved, ...merged, runningImage, previousRequirements };
  }
  const inherited = asOptions(merged.inherited);
  if (inherited !== '' && !output.quiet && !output.json) warn(`using saved settings: ${inherited} (--unset NAME or --reset forgets them)`);
  // The state folder may have only the tag of a custom image, not the path of its archive.
  if (cluster !== null && !cluster.image.startsWith('regent-node:') && (merged.settings.image ?? saved.settings['image']) === undefined)
    warn(`this cluster last ran the image ${cluster.image}, and now gets the default image; pass --image FILE to use your own`);
  // An address that the user has changed or dropped must not come back as the previous one.
  const addresses = Object.entries(saved.addresses).filter(
    ([flag]) => options['reset'] !== true && saved.settings[flag] === merged.explicit[flag],
  );
  const plan = {
    ...withFittingMemory(merged, totalmem() / 1024 ** 2, warn),
    runningImage,
    previousRequirements,
    addresses: Object.fromEntries(addresses),
  };
  const isSameImage = imageFlags.every((flag) => saved.settings[flag] === merged.explicit[flag]);
  if (cluster?.isVersioned === true && isSameImage && isCommandInCopy())
    return { ...plan, imageInputs: saved.imageInputs, lastImage: cluster.image };
  return { ...plan, imageInputs: readImageInputs(merged, saved, warn) };
}

/** Drops the stored default of `mem` if the containers would not fit, as on a smaller machine. Each agent offers half of the machine. */
export function withFittingMemory(merged: MergedSettings, machineMib: number, warn: (message: string) => void): MergedSettings {
  const { mem: stored, ...defaults } = merged.defaults;
  const { mem = 0, nodes, agents } = merged.settings;
  const fits = nodes * mem <= maxContainerShare * machineMib && agents * Math.floor(machineMib / 2 / mem) >= nodes;
  if (stored === undefined || fits || mem <= defaultMemoryMib(machineMib, nodes)) return merged;
  warn(`warning: mem returns to its default, because this machine has no room for ${nodes} containers of ${mem} MiB`);
  return { ...merged, defaults, settings: { ...merged.settings, mem: undefined } };
}

/**
 * Saves the settings. Call it only once they have proved usable, so that a refused `up` leaves the saved ones unchanged.
 *
 * @param effective the daemon's settings, if one starts
 */
export function savePlan({ settings, explicit, defaults, addresses, imageInputs }: StartPlan, effective?: Settings): void {
  // The number of agents and the notebook folder may come from an interrupted `up`, and the shared storage depends on them.
  const agents = settings.agents === readSettings([]).agents ? {} : { agents: String(settings.agents) };
  const folder = settings.notebookDir === undefined ? {} : { 'notebook-dir': settings.notebookDir };
  const given = { ...explicit, ...agents, ...folder };
  const taken = effective === undefined ? defaults : defaultsOf(valuesOf(effective), given);
  writeSavedSettings(clusterPaths(settings.name), { settings: given, defaults: taken, addresses, imageInputs });
}

function readSaved(name: string, cluster: LocalCluster | null, isReset: boolean): SavedSettings {
  try {
    return readSavedSettings(clusterPaths(name), cluster);
  } catch (error) {
    if (isReset) return emptySavedSettings;
    throw error;
  }
}

export function valuesInEffect(cluster: LocalCluster | null, config: SettingValues | null): SettingSource['values'] {
  if (cluster === null) return {};
  // The two files are compared by content, in `refuseOtherImage`.
  const apart = ['image', 'requirements'];
  const flags = config === null ? [] : savedSpecs.map(({ flag }) => flag).filter((flag) => !apart.includes(flag));
  return {
    ...Object.fromEntries(flags.map((flag) => [flag, config?.[flag]])),
    ...(cluster.mesos === 'embedded' && { mesos: undefined }),
    agents: String(cluster.agents.length),
    pool: cluster.pool,
    'calico-bin': cluster.calicoBinDir,
    'notebook-dir': cluster.notebookDir?.given,
    'egress-mode': cluster.egressMode ?? 'proxy',
  };
}

function refuseOtherImage(
  { settings, inherited }: MergedSettings,
  saved: SavedSettings,
  tag: string,
  warn: (message: string) => void,
): void {
  const { name } = settings;
  for (const flag of ['requirements', 'image'] as const) {
    const path = settings[flag];
    const used = saved.imageInputs[flag];
    if (flag in inherited && !isFile(path ?? '')) continue;
    if (path === undefined ? used === undefined : readImageInput(flag, path, { name, saved, warn }) === used) continue;
    if (flag === 'image' && path !== undefined && used === undefined && imageArchive(path).tag === tag) continue;
    if (!(flag in inherited))
      throw new UsageError(`--${flag}: cannot change the image while the cluster ${name} is running`, {
        next: howToChange(name, { [flag]: path }),
      });
    warn(`${path} has changed, but the running cluster keeps its image. ${howToChange(name, { [flag]: path })}`);
  }
}

export function readImageInputs(
  { settings, inherited }: MergedSettings,
  saved: SavedSettings,
  warn: (message: string) => void,
): SettingValues {
  const { name, image, requirements } = settings;
  const packagesFlag = requirements !== undefined ? 'requirements' : settings.debianPackages && 'debian-packages';
  if (image !== undefined && packagesFlag !== undefined)
    throw new UsageError(`--${packagesFlag} cannot be combined with --image`, {
      next: 'Omit one of them, or drop a saved one with --unset.',
    });
  if (image !== undefined) return { image: imageArchive(image).id };
  if (requirements === undefined) return {};
  if ('requirements' in inherited && 'requirements' in saved.imageInputs && !isFile(requirements)) {
    warn(`${requirements} no longer exists; using its saved copy`);
    return saved.imageInputs;
  }
  return { requirements: readImageInput('requirements', requirements, { name, saved, warn }) };
}

function readImageInput(
  flag: 'requirements' | 'image',
  path: string,
  { name, saved, warn }: { readonly name: string; readonly saved: SavedSettings; readonly warn: (message: string) => void },
): string {
  if (flag === 'image') return imageArchive(path).id;
  // A restore may have saved the same file under another path.
  const isSaved = saved.settings[flag] === path || existsSync(restoreRecordPath(name));
  return readRequirements(path, '--requirements', { text: isSaved ? saved.imageInputs[flag] : undefined, warn });
}

/** The values that differ from their defaults, as they would be typed. Credentials in a URL are hidden. */
function asOptions(values: SettingValues): string {
  return savedSpecs
    .filter(({ flag, fallback }) => flag in values && values[flag] !== String(fallback))
    .map((spec) => asOption(spec, values[spec.flag]))
    .join(' ');
}
