/** The cache of wheels: one folder for each set of lock files, which is renamed into place when it is complete. */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { copyFile, readFile, rename, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { withLock } from '../../util/lock.ts';
import { imageSources } from './image.ts';
import { runDownload } from './steps.ts';

/** How long to wait for another process that downloads the same wheels. */
const downloadWaitMs = 3_600_000;

/** A Python with pip: the cache's own, if it has one. */
export function pythonOf(cache: string): string {
  const own = join(cache, 'python/bin/python3');
  return existsSync(own) ? own : 'python3';
}

async function folderOf(cache: string, locks: readonly string[]): Promise<string> {
  const hash = createHash('sha256');
  for (const lock of locks) hash.update(await readFile(lock));
  return join(cache, `wheels-${hash.digest('hex').slice(0, 12)}`);
}

/** Moves a folder with a lock file and its wheels into the cache. */
export async function cacheWheels(cache: string, folder: string, lock: string): Promise<void> {
  const target = await folderOf(cache, [lock]);
  await rm(target, { recursive: true, force: true });
  await rename(folder, target);
}

/** Returns the folder with these lock files and their wheels, after downloading them if necessary. */
export async function fetchWheels(cache: string, locks: readonly string[]): Promise<string> {
  const target = await folderOf(cache, locks);
  if (existsSync(target)) return target;
  await withLock(basename(target), downloadWaitMs, () => downloadWheels(cache, locks, target), join(cache, 'wheel-locks'));
  return target;
}

async function downloadWheels(cache: string, locks: readonly string[], target: string): Promise<void> {
  if (existsSync(target)) return;
  // After an interruption, pip reuses the complete files in it.
  const partial = `${target}.partial`;
  await runDownload('PyPI (JupyterLab and its dependencies)', pythonOf(cache), [
    // Isolated: nothing is imported from the working directory.
    '-I',
    join(imageSources, 'download_wheels.py'),
    '--no-deps',
    '--require-hashes',
    '--retries=0',
    `--dest=${partial}`,
    ...locks.flatMap((lock) => ['-r', lock]),
  ]);
  for (const lock of locks) await copyFile(lock, join(partial, basename(lock)));
  await rename(partial, target);
}
