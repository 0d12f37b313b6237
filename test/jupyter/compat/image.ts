/**
 * The suite's node images, built as `apply` builds them. A build prunes the other images of its cache, so each one has
 * a cache of its own, which shares the base layers with the usual cache through hard links.
 */
import { existsSync, linkSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { buildImage } from '../../../src/host/image/build.ts';
import { baseLocks, cacheDirectory, nodeImage, renewedFile, type NotebookPackages } from '../../../src/host/image/image.ts';

/** The versions and hashes of what the tools add to the node image. */
const lockFile = join(import.meta.dirname, 'requirements.txt');

/** Returns the image's archive. The first call needs a package index, so make it outside a test's network namespace. */
export async function provideImage(name: string, packages: NotebookPackages): Promise<string> {
  const usual = cacheDirectory();
  const cache = join(usual, name);
  const { basePath, etcdPath } = nodeImage(usual);
  for (const file of [basePath, etcdPath, join(usual, 'image', renewedFile)]) {
    const link = join(cache, relative(usual, file));
    mkdirSync(dirname(link), { recursive: true });
    rmSync(link, { force: true });
    if (existsSync(file)) linkSync(file, link);
  }
  rmSync(join(cache, 'python'), { force: true });
  symlinkSync('../python', join(cache, 'python'));
  return (await buildImage(cache, (line) => process.stderr.write(`${name}: ${line}\n`), packages)).path;
}

/** Returns the archive of the image with the tools of docs/guides/packages.md#tested-extensions-and-tools. */
export function provideCompatImage(): Promise<string> {
  // If one requirement has a hash, pip needs one for every dependency, including those that the base has.
  const locks = baseLocks('full').filter((lock) => !lock.endsWith('-build.txt'));
  const requirements = [...locks, lockFile].map((file) => readFileSync(file, 'utf8')).join('');
  return provideImage('compat', { kind: 'full', requirements });
}

if (import.meta.main) await provideCompatImage();
