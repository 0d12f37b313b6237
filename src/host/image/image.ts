/**
 * The node image is identified by a hash of all its inputs. Computing it reads only small files and runs no program, so it is cheap
 * enough for every start.
 */
import { createHash, type Hash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';
import type { Settings } from '../../domain/settings.ts';
import { cacheDirectory } from '../cache.ts';
import { archiveLayout } from './archive.ts';

/** The build scripts, package lists and root file system of the node image. */
export const imageSources: string = resolve(import.meta.dirname, '../../../image');

/** The inputs of the base layer. Changing one forces a full build. */
const baseInputs = ['base.sh', 'customize.sh', 'packages.txt'];

/** These files determine which etcd releases the layer may hold. */
const etcdPins = ['etcd/minimum-version', 'etcd/go.sum'];

/** The packages that notebooks can use, in addition to JupyterLab. */
export interface NotebookPackages {
  /** `full` includes numpy, pandas and matplotlib. */
  readonly kind: 'full' | 'minimal';
  /** The text of the user's pip requirements; may be empty. */
  readonly requirements: string;
  /** The requirements that the cluster has had so far, whose unsupported packages are tolerated. They do not affect the image. */
  readonly previous?: string;
  /** Names of extra Debian packages. Default: none. */
  readonly debian?: readonly string[];
}

/**
 * Returns the packages that the settings select for the node image.
 * @param requirements the text of the `requirements` file
 * @param previous its text as the cluster has had it so far
 */
export function packagesOf(
  { notebook, debianPackages }: Pick<Settings, 'notebook' | 'debianPackages'>,
  requirements = '',
  previous?: string,
): NotebookPackages {
  const debian = debianPackages && [...new Set(debianPackages)].toSorted();
  return { kind: notebook, requirements, ...(debian && { debian }), ...(previous !== undefined && { previous }) };
}

export const defaultPackages: NotebookPackages = { kind: 'full', requirements: '' };

/** The base's lock files, with versions and hashes: pip, JupyterLab and, for `full`, the scientific packages. */
export function pythonLocks(kind: NotebookPackages['kind']): readonly string[] {
  return ['installer.txt', 'requirements.txt', ...(kind === 'full' ? ['requirements-science.txt'] : [])].map((file) =>
    join(imageSources, file),
  );
}

/** All Python packages of the base. Only those of `pythonLocks` constrain the user's requirements. */
export function baseLocks(kind: NotebookPackages['kind']): readonly string[] {
  return [...pythonLocks(kind), ...['widgets', 'uv', 'build'].map((name) => join(imageSources, `requirements-${name}.txt`))];
}

/** Regent's own files, which go into the top layer unchanged. */
export const rootfsDirectory: string = join(imageSources, 'rootfs');

/** The sources of the JupyterLab extension, which is built into the top layer. */
export const extensionDirectory: string = join(imageSources, 'extension');

/** The browser scripts that reports embed, as image/report-scripts.txt lists them. */
export const reportScriptsDirectory: string = join(imageSources, '../node_modules/.regent-report-scripts');

/** The Python distribution, whose wheel is installed into the top layer. */
export const pythonDirectory: string = join(imageSources, 'python');

/** The wheel's inputs, without those in `rootfsDirectory`. */
export const wheelSources: readonly string[] = ['pyproject.toml', 'hatch_build.py', 'src', 'forwarding'].map((entry) =>
  join(pythonDirectory, entry),
);

export interface NodeImage {
  /** Name in the Docker engine, `regent-node:<hash>`. */
  readonly tag: string;
  /** The archive for `docker load --input`. */
  readonly path: string;
  /** The base layer: Debian and JupyterLab, without Regent's files. */
  readonly basePath: string;
  /** The layer with the etcd that replaces the base's. A renewal keeps this name. */
  readonly etcdPath: string;
  /** The layer with the user's Debian packages; `null` if there are none. */
  readonly debianPath: string | null;
  /** The layer with the user's Python packages; `null` if they add nothing to the base. */
  readonly addedPath: string | null;
  /** The lock file of that layer. The user's requirements are resolved once, and later builds reuse those versions. */
  readonly addedLock: string;
  /** Whether the archive is built. It is renamed into place, so an existing file is complete. */
  readonly exists: boolean;
}

export { cacheDirectory };

/** This file holds the time of the last `--renew`, and does not exist before the first. */
export const renewedFile = 'renewed';

/**
 * Describes the image for this checkout and these packages, whether or not it is built.
 * @param renewed the time of a renewal of Debian's packages. Default: the one recorded in the cache.
 */
export function nodeImage(
  cache: string = cacheDirectory(),
  packages: NotebookPackages = defaultPackages,
  renewed: string = renewedAt(cache),
): NodeImage {
  const base = createHash('sha256').update(renewed);
  const inputs = [...baseInputs.map((file) => join(imageSources, file)), ...baseLocks(packages.kind)];
  for (const file of inputs) base.update(`${basename(file)}\0`).update(readFileSync(file));
  const baseHash = shortDigest(base);

  const etcd = createHash('sha256');
  for (const file of etcdPins) etcd.update(readFileSync(join(imageSources, file)));
  const etcdHash = shortDigest(etcd);

  const image = createHash('sha256').update(`${baseHash} ${etcdHash} ${archiveLayout}`).update(JSON.stringify(imageConfig));
  const builders = [
    join(import.meta.dirname, 'extension.ts'),
    join(imageSources, 'install-wheel.sh'),
    join(imageSources, 'report-scripts.txt'),
  ];
  for (const file of [rootfsDirectory, extensionDirectory, ...wheelSources, ...builders].flatMap(filesUnder)) {
    const executable = (statSync(file).mode & 0o100) !== 0;
    image.update(`\0${relative(rootfsDirectory, file)}\0${executable ? 'x' : '-'}\0`).update(readFileSync(file));
  }
  const addedLock = join(cache, 'packages', `${shortDigest(createHash('sha256').update(`${baseHash} ${packages.requirements}`))}.txt`);
  const hasRequirements = packages.requirements.trim() !== '';
  const isResolved = !hasRequirements || existsSync(addedLock);
  const added = !hasRequirements ? '' : isResolved ? readFileSync(addedLock, 'utf8') : packages.requirements;
  if (added !== '') image.update(`\0${added}`);
  const debian = packages.debian?.join(' ') ?? '';
  if (debian !== '') image.update(`\0debian ${debian}`);

  const hash = shortDigest(image);
  const path = join(cache, 'image', `${hash}.tar`);
  const layerPath = (kind: string, content: string): string | null =>
    content === '' ? null : join(cache, 'image', `${kind}-${shortDigest(createHash('sha256').update(`${baseHash} ${content}`))}.tar`);
  return {
    tag: `regent-node:${hash}`,
    path,
    basePath: join(cache, 'image', `base-${baseHash}.tar`),
    etcdPath: join(cache, `etcd-${etcdHash}.tar`),
    debianPath: layerPath('debian', debian),
    addedPath: layerPath('added', added),
    addedLock,
    exists: isResolved && existsSync(path),
  };
}

function renewedAt(cache: string): string {
  const file = join(cache, 'image', renewedFile);
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

const shortDigest = (hash: Hash): string => hash.digest('hex').slice(0, 12);

/** The entry point and environment are stored in the image, so that no caller has to repeat them. */
export const imageConfig = {
  Entrypoint: ['/usr/bin/tini', '--', '/usr/lib/regent/confine', '/usr/lib/regent/init'],
  Env: ['PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', 'LANG=C.UTF-8'],
  WorkingDir: '/root',
  StopSignal: 'SIGTERM',
};

/** Lists the files at or below a path, sorted. Ignores bytecode, which tests leave beside the sources. */
function filesUnder(path: string): string[] {
  if (!statSync(path).isDirectory()) return [path];
  return readdirSync(path, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory() && basename(entry.parentPath) !== '__pycache__')
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}
