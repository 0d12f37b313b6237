import { existsSync, mkdirSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { cpus, totalmem } from 'node:os';
import { basename, join } from 'node:path';
import { listedNetworks } from '../../../adapters/egress/listed-networks.ts';
import { defaultMemoryMib, type Settings } from '../../../domain/settings.ts';
import { replicated } from '../../../domain/settings/topics/infrastructure.ts';
import { embeddedCalico, isEmbeddedCalico } from '../../../host/calico.ts';
import { cacheDirectory, nodeImage, packagesOf, type NodeImage, type NotebookPackages } from '../../../host/image/image.ts';
import { isCalicoFolder, provideCalicoFolder } from '../../../host/engines/calico-folder.ts';
import { hasCeph, provideCeph } from '../../../storage/ceph/programs.ts';
import { attempt } from '../../../util/attempt.ts';
import { clusterPaths, readDescription } from '../description.ts';
import { routedNetworks } from '../network/addresses.ts';
import { savedArchivePath } from '../docker/image-archives.ts';
import type { Phase } from '../../../util/phase.ts';
import type { StartPlan } from './start-plan.ts';
import type { LocalSettings } from '../settings/settings.ts';
import { etcdOf, nodeOf } from '../../../host/versions/contents.ts';
import { commandVersion, isCommandInCopy } from '../../../host/versions/manifest.ts';
import { versions } from '../versions/store.ts';
import { imageArchive, provideImage } from '../../../host/image/provide.ts';
import { warnOfUnsupported } from '../../../host/image/unsupported.ts';

export type ImagePlan = Pick<StartPlan, 'settings' | 'imageInputs' | 'runningImage' | 'lastImage' | 'previousRequirements'>;

/**
 * Converts the user's settings into a local cluster's, and builds the node image and Ceph if they are missing.
 *
 * @throws {UsageError} if `calico-bin` lacks a program, the image archive is invalid, or a package cannot be installed
 *
 * @throws {MachineError} if a package source is unreachable
 */
export async function localSettings(plan: ImagePlan, phase: Phase, warn: (message: string) => void): Promise<LocalSettings> {
  const { settings } = plan;
  const sourceDir = versions.path(commandVersion());
  const calicoBinDir = await calicoFolder(settings, sourceDir, phase);
  const packages = packagesOf(settings, plan.imageInputs['requirements'], plan.previousRequirements);
  const image = await chooseImage(plan, packages, phase, warn);
  warnOfUnsupported(cacheDirectory(), packages, warn);
  if (settings.storage === replicated && !hasCeph(cacheDirectory()))
    await phase('build Ceph', () => provideCeph(cacheDirectory(), () => undefined));
  const machineMib = totalmem() / 1024 ** 2;
  return {
    name: settings.name,
    agents: settings.agents,
    pool: settings.pool,
    destinations: { listed: await listedNetworks(settings.egress), routed: await routedNetworks() },
    calicoBinDir,
    imagePath: image.path,
    imageTag: image.tag,
    etcdProgram: etcdOf(sourceDir),
    nodeProgram: nodeOf(sourceDir),
    sourceDir,
    isVersioned: true,
    mesos: settings.mesos === undefined ? 'embedded' : 'external',
    masters: settings.masters,
    isReplicated: settings.storage === replicated,
    storageSize: settings.storageSize,
    egressMode: settings.egressMode,
    standbys: settings.standbys,
    // Every agent offers all of the host's CPUs. That is harmless, because CPUs are allocated only as relative weights.
    agentCpus: Math.max(cpus().length, 4),
    agentMemMib: Math.max(Math.floor(machineMib / 2), settings.nodes * defaultMemoryMib(machineMib, settings.nodes)),
  };
}

/** A release is unpacked into the state folder, where it replaces that of an earlier start. */
async function calicoFolder({ name, calicoBinDir: source }: Settings, sourceDir: string, phase: Phase): Promise<string> {
  if (source === undefined || isEmbeddedCalico(source)) return embeddedCalico(sourceDir);
  if (isCalicoFolder(source)) return source;
  const { state } = clusterPaths(name);
  const parent = join(state, 'calico');
  mkdirSync(state, { recursive: true });
  try {
    const folder = await phase('Calico', () => provideCalicoFolder(source, parent));
    const others = readDescription(name) === null ? readdirSync(parent).filter((entry) => entry !== basename(folder)) : [];
    for (const entry of others) rmSync(join(parent, entry), { recursive: true, force: true });
    return folder;
  } finally {
    for (const folder of [parent, state]) attempt(() => rmdirSync(folder));
  }
}

/**
 * Chooses the node image, and builds it if necessary. A running cluster keeps its image, also after `image --renew`, so that its containers
 * never differ.
 */
async function chooseImage(
  { settings, runningImage, lastImage }: ImagePlan,
  packages: NotebookPackages,
  phase: Phase,
  warn: (message: string) => void,
): Promise<Pick<NodeImage, 'path' | 'tag'>> {
  const { image } = settings;
  if (lastImage !== undefined) return { tag: lastImage, path: savedArchivePath(settings.name, lastImage) };
  if (runningImage === null) {
    const built = await provideImage(image, packages, phase);
    return image === undefined ? built : imageArchive(image);
  }
  if (image === undefined && !isCommandInCopy() && nodeImage(cacheDirectory(), packages).tag !== runningImage)
    warn('the running cluster keeps its node image; to switch to the current one, run `./regent upgrade`');
  const kept = savedArchivePath(settings.name, runningImage);
  if (existsSync(kept)) return { tag: runningImage, path: kept };
  return { tag: runningImage, path: image ?? join(cacheDirectory(), 'image', `${runningImage.split(':').at(-1)}.tar`) };
}
