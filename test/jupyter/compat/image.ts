/**
 * The node image with the suite's tools, built as `--requirements` builds it. A build prunes the other images of its cache, so this one has
 * a cache of its own, which shares the base layers with the usual cache through hard links.
 */
import { existsSync, linkSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { buildImage } from '../../../src/provision/image/build.ts';
import { baseLocks, cacheDirectory, nodeImage, renewedFile, type NotebookPackages } from '../../../src/provision/image/image.ts';

/** The versions and hashes of what the tools add to the node image. */
const lockFile = join(import.meta.dirname, 'requirements.txt');

/** Returns the image's archive. The first call needs a package index, so make it outside a test's network namespace. */
export async function provideCompatImage(): Promise<string> {
  const usual = cacheDirectory();
  const cache = join(usual, 'compat');
  const { basePath, etcdPath } = nodeImage(usual);
  for (const file of [basePath, etcdPath, join(usual, 'image', renewedFile)]) {
    const link = join(cache, relative(usual, file));
    mkdirSync(dirname(link), { recursive: true });
    rmSync(link, { force: true });
    if (existsSync(file)) linkSync(file, link);
  }
  rmSync(join(cache, 'python'), { force: true });
  symlinkSync('../python', join(cache, 'python'));

  // If one requirement has a hash, pip needs one for every dependency, including those that the base has.
  const locks = baseLocks('full').filter((lock) => !lock.endsWith('-build.txt'));
  const requirements = [...locks, lockFile].map((file) => readFileSync(file, 'utf8')).join('');
  const packages: NotebookPackages = { kind: 'full', requirements };
  return (await buildImage(cache, (line) => process.stderr.write(`compat: ${line}\n`), packages)).path;
}

if (import.meta.main) await provideCompatImage();
