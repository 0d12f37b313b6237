/** What a versioned copy contains. It has the layout of a checkout, without tests and development dependencies. */
import { createHash } from 'node:crypto';
import { chmodSync, constants, copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isOldPathLink } from './paths-0.8.0.ts';

/** A checkout or an installed package, with the programs that its launcher provided. */
export interface Installation {
  readonly root: string;
  readonly node: string;
  readonly etcdFolder: string;
}

/** These determine everything else: the lock file pins the modules, `tools` pins Node, and `image` pins etcd's minor release. */
const sources = ['package.json', 'package-lock.json', 'src', 'tools', 'image', 'packages/inspector/package.json', 'packages/inspector/src'];
const notSource = /^\.|^(__pycache__|tests)$|~$/;
/** Nested modules have their own entries in the lock file. */
const notLoaded = /^node_modules$|\.(map|[cm]?ts)$/;
const page = 'node_modules/.regent-page';
/** A server that builds the node image has no npm to download these. */
const reportScripts = 'node_modules/.regent-report-scripts';

export const nodeOf = (copy: string): string => join(copy, 'node_modules/.bin/node');
export const etcdOf = (copy: string): string => join(copy, '.cache/bin/etcd');
export const launcherOf = (copy: string): string => join(copy, 'regent');

/** Returns an installation's id, `VERSION-HASH`. It is the same for an installation and its copy. */
export function idOf(root: string): string {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { readonly version: string };
  return `${version}-${hashOf(root, sourceFiles(root))}`;
}

/** Copies Regent, Node and etcd to `target`. Uses no hard links, because they would share later edits with the installation. */
export function copyInstallation({ root, node, etcdFolder }: Installation, target: string): void {
  for (const file of [...ownFiles(root), ...moduleFiles(root)]) copyFile(join(root, file), join(target, file));
  copyNode(node, dirname(nodeOf(target)));
  for (const program of ['etcd', 'etcdctl', 'etcdutl']) copyFile(join(etcdFolder, program), join(dirname(etcdOf(target)), program));
  copyFile(join(import.meta.dirname, 'launcher.sh'), launcherOf(target));
  chmodSync(launcherOf(target), 0o755);
}

/** Lists Node's shared libraries, which it loads from the folder `lib` beside the executable. */
const librariesOf = (root: string, node: string): readonly string[] => filesUnder(root, join(dirname(node), 'lib'), notSource);

/** Copies a Node executable and its libraries into a folder. */
export function copyNode(node: string, folder: string): void {
  copyFile(node, join(folder, 'node'));
  for (const file of librariesOf(dirname(node), 'node')) copyFile(join(dirname(node), file), join(folder, file));
}

/** Identifies Node and the modules by the files that pin them. */
export const modulesIdOf = (root: string): string => hashOf(root, ['package-lock.json', ...filesUnder(root, 'tools/node', notSource)]);

function hashOf(root: string, files: readonly string[]): string {
  const hash = createHash('sha256');
  for (const file of files) hash.update(`\0${file}\0`).update(readFileSync(join(root, file)));
  return hash.digest('hex').slice(0, 12);
}

/** Adds the inspector's page to a copy that lacks it. The page is built on demand, possibly after the copy was created. */
export function addPage({ root }: Installation, copy: string): void {
  const source = join(root, page);
  const target = join(copy, page);
  if (existsSync(target) || !existsSync(source)) return;
  for (const file of filesUnder(source, '.', notSource)) copyFile(join(source, file), join(`${target}.partial`, file));
  renameSync(`${target}.partial`, target);
}

const sourceFiles = (root: string): readonly string[] =>
  sources.flatMap((path) => filesUnder(root, path, notSource)).filter((file) => !isOldPathLink(root, file));

export const ownFiles = (root: string): readonly string[] => [
  ...sourceFiles(root),
  ...['src/.installed', reportScripts].flatMap((path) => filesUnder(root, path, notSource)),
];
export const pageFiles = (root: string): readonly string[] => filesUnder(root, page, notSource);
export const nodeFiles = (root: string): readonly string[] => [nodeOf('.'), ...librariesOf(root, nodeOf('.'))];
export const moduleFiles = (root: string): readonly string[] =>
  productionModules(root).flatMap((folder) => filesUnder(root, folder, notLoaded));

function productionModules(root: string): readonly string[] {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as {
    readonly packages: Readonly<Record<string, { readonly dev?: boolean; readonly link?: boolean }>>;
  };
  return Object.entries(packages).flatMap(([path, { dev, link }]) =>
    path.startsWith('node_modules/') && dev !== true && link !== true ? [path] : [],
  );
}

/** Sorted paths relative to `root`. Symbolic links are followed. */
export function filesUnder(root: string, path: string, excluded: RegExp): readonly string[] {
  const stats = statSync(join(root, path), { throwIfNoEntry: false });
  if (stats?.isDirectory() !== true) return stats?.isFile() === true ? [path] : [];
  return readdirSync(join(root, path))
    .filter((entry) => !excluded.test(entry))
    .sort()
    .flatMap((entry) => filesUnder(root, join(path, entry), excluded));
}

function copyFile(source: string, target: string): void {
  mkdirSync(dirname(target), { recursive: true });
  copyFileSync(source, target, constants.COPYFILE_FICLONE);
}
