/**
 * Builds the node image: etcd, the wheels, the base (Debian and JupyterLab), and Regent's files on top. Each step ends with a rename, so
 * an interrupted build resumes after the last completed step.
 */
import { existsSync } from 'node:fs';
import { cp, link, mkdir, readdir, rename, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

import { MachineError } from '../../domain/errors.ts';
import { sha256Of } from '../engines/cache.ts';
import { planArchive } from './archive.ts';
import { requireCpuForNumpy } from './cpu-level.ts';
import { buildDebianLayer } from './debian-layer.ts';
import { provideEtcd } from './etcd-layer.ts';
import { buildExtension } from './extension.ts';
import {
  baseLocks,
  imageSources,
  imageConfig,
  nodeImage,
  renewedFile,
  reportScriptsDirectory,
  rootfsDirectory,
  defaultPackages,
  type NodeImage,
  type NotebookPackages,
} from './image.ts';
import { hasReportScripts } from '../needs/report-scripts.ts';
import { installWheel } from './own-wheel.ts';
import { resolvePackages } from './packages.ts';
import { runDownload, inTemporaryFolder, packLayer, run, settleAll, timed } from './steps.ts';
import { refuseUnsupported } from './unsupported.ts';
import { fetchWheels } from './wheels.ts';

/**
 * Builds the missing parts of the image, and installs etcd's programs in the cache's `bin/`. Needs root, mmdebstrap and pip.
 * @param log receives a line when a step starts, and one with its duration when it ends
 * @param renewed a timestamp that forces a new download of Debian's packages; the previous image is kept until the build succeeds
 * @throws {MachineError} if a download fails three times; the next call resumes at that step
 * @throws {MachineError} if a package of the base lacks something that Regent relies on
 * @throws {UsageError} if the user's packages cannot be installed
 */
export async function buildImage(
  cache: string,
  log: (line: string) => void,
  packages: NotebookPackages = defaultPackages,
  renewed?: string,
): Promise<NodeImage> {
  const { addedLock } = nodeImage(cache, packages, renewed);
  if (packages.requirements.trim() !== '' && !existsSync(addedLock))
    await timed(log, 'versions of your packages', () => resolvePackages(cache, packages, addedLock));
  await refuseUnsupported(cache, packages, addedLock);
  const image = nodeImage(cache, packages, renewed);
  await buildLowerLayers(cache, log, packages, renewed);
  if (!image.exists) {
    const { addedPath, basePath, debianPath } = image;
    if (debianPath !== null && !existsSync(debianPath))
      await timed(log, 'your Debian packages', () => buildDebianLayer(cache, basePath, packages.debian ?? [], debianPath));
    if (addedPath !== null && !existsSync(addedPath)) await timed(log, 'your packages', () => buildPythonLayer(cache, image, addedPath));
    await timed(log, `node image ${image.tag}`, () => packArchive(cache, image, renewed));
  }
  return image;
}

/** Builds etcd and the base, if they are missing. They take longest, so a first start builds them beside its other steps. */
export async function buildLowerLayers(
  cache: string,
  log: (line: string) => void,
  packages: NotebookPackages,
  renewed?: string,
): Promise<void> {
  const image = nodeImage(cache, packages, renewed);
  if (!image.exists && packages.kind === 'full') requireCpuForNumpy();
  await mkdir(dirname(image.path), { recursive: true });
  await settleAll([
    provideEtcd(cache, image.etcdPath, log, renewed !== undefined),
    ...(image.exists || existsSync(image.basePath) ? [] : [buildBase(cache, packages.kind, image.basePath, log)]),
  ]);
}

/** Builds the layer with the user's Python packages. */
async function buildPythonLayer(cache: string, image: NodeImage, target: string): Promise<void> {
  const wheels = await fetchWheels(cache, [image.addedLock]);
  await inTemporaryFolder(cache, async (folder) => {
    const wheelsCopy = join(folder, 'wheels');
    await cp(wheels, wheelsCopy, { recursive: true });
    await cp(image.addedLock, join(wheelsCopy, 'requirements.txt'));
    const tar = join(folder, 'added.tar');
    await run(join(imageSources, 'add-packages.sh'), [image.basePath, wheelsCopy, tar], { folder });
    await rename(tar, target);
  });
}

/** Builds the base layer. The wheels are downloaded while Debian's packages are installed, and customize.sh waits for their link. */
async function buildBase(cache: string, kind: NotebookPackages['kind'], target: string, log: (line: string) => void): Promise<void> {
  await inTemporaryFolder(cache, async (folder) => {
    const tar = join(folder, 'base.tar');
    const wheels = join(folder, 'wheels');
    const download = timed(log, 'JupyterLab from PyPI', () => fetchWheels(cache, baseLocks(kind)));
    await settleAll([
      download,
      download.catch(() => 'missing').then((path) => symlink(path, wheels)),
      timed(log, 'base of the node image from Debian 13', () =>
        runDownload("Debian's packages (trixie)", join(imageSources, 'base.sh'), [wheels, tar], { folder, usesApt: true, log }),
      ),
    ]);
    await rename(tar, target);
  });
}

/**
 * Packs the layers into the image archive, and prunes other images from the cache. Unlike a flat tar for `docker import`, the archive
 * includes the entry point and loads in half the time.
 */
async function packArchive(cache: string, image: NodeImage, renewed: string | undefined): Promise<void> {
  await inTemporaryFolder(cache, async (folder) => {
    const rootfs = join(folder, 'rootfs');
    await cp(rootfsDirectory, rootfs, { recursive: true, verbatimSymlinks: true });
    const lowerTars = [image.basePath, image.debianPath, image.etcdPath, image.addedPath].filter((tar) => tar !== null);
    const lowerDigests = Promise.all(lowerTars.map((tar) => sha256Of(tar)));
    await settleAll([installWheel(image.basePath, rootfs, folder), lowerDigests]);
    await buildExtension(rootfs);
    await copyReportScripts(rootfs);
    const topTar = join(folder, 'rootfs.tar');
    await packLayer(rootfs, topTar);
    const tars = [...lowerTars, topTar];
    const digests = [...(await lowerDigests), await sha256Of(topTar)];
    const { layers, texts } = planArchive({
      tag: image.tag,
      digests,
      config: imageConfig,
      created: (await stat(image.basePath)).mtime.toISOString(),
    });
    const content = join(folder, 'content');
    for (const path of [...layers, ...Object.keys(texts)]) await mkdir(dirname(join(content, path)), { recursive: true });
    await Promise.all(layers.map((layer, k) => link(tars[k] ?? '', join(content, layer))));
    await Promise.all(Object.entries(texts).map(([path, text]) => writeFile(join(content, path), text)));
    const tar = join(folder, 'image.tar');
    // The metadata comes first, so that a reader finds it without scanning the layers.
    await run('tar', ['--create', '--file', tar, '--directory', content, ...Object.keys(texts), ...layers]);
    await rename(tar, image.path);
  });
  if (renewed !== undefined) await writeFile(join(dirname(image.path), renewedFile), renewed);
  // The default image is kept too, because every command without package options uses it.
  const kept = new Set(
    [image, nodeImage(cache)]
      .flatMap(({ path, basePath, debianPath, addedPath }) => [path, basePath, debianPath ?? path, addedPath ?? path])
      .map((path) => basename(path)),
  );
  kept.add(renewedFile);
  for (const file of await readdir(dirname(image.path))) {
    if (!kept.has(file)) await rm(join(dirname(image.path), file), { recursive: true, force: true });
  }
}

async function copyReportScripts(rootfs: string): Promise<void> {
  if (!hasReportScripts())
    throw new MachineError('cannot build the node image: the scripts for reports are missing', { next: 'Run `./regent image`.' });
  await cp(reportScriptsDirectory, join(rootfs, 'opt/jupyter/share/jupyter/report-scripts'), { recursive: true, dereference: true });
}
