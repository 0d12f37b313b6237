/** A cluster's own archive of its node image, so that it can start without the cache or the user's file. */
import { constants, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { copyFile, link } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { cacheDirectory } from '../provision/image/image.ts';
import { rigPaths } from './description.ts';

export const keptArchive = (name: string, tag: string): string => join(rigPaths(name).state, 'images', `${encodeURIComponent(tag)}.tar`);

/** Resolves to the kept archive's path. Does nothing if the source is gone: the Docker engine may still have the image. */
export async function keepImageArchive(name: string, { tag, path }: { readonly tag: string; readonly path: string }): Promise<string> {
  const target = keptArchive(name, tag);
  if (existsSync(target) || !existsSync(path)) return target;
  mkdirSync(dirname(target), { recursive: true });
  const copy = async (): Promise<void> => {
    await copyFile(path, `${target}.partial`, constants.COPYFILE_FICLONE);
    renameSync(`${target}.partial`, target);
  };
  // Archives in the cache are never modified, but users may overwrite their own.
  await (dirname(path) === join(cacheDirectory(), 'image') ? link(path, target).catch(copy) : copy());
  return target;
}

export function removeOtherArchives(name: string, tag: string): void {
  const kept = keptArchive(name, tag);
  const folder = dirname(kept);
  if (!existsSync(folder)) return;
  for (const entry of readdirSync(folder)) if (join(folder, entry) !== kept) rmSync(join(folder, entry));
}
