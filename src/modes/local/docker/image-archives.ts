/** A cluster's own archive of its node image, so that it can start without the cache or the user's file. */
import { constants, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { copyFile, link } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { cacheDirectory } from '../../../host/image/image.ts';
import { command, tryCommand } from '../../../util/process.ts';
import { clusterPaths, type LocalCluster } from '../description.ts';

export const savedArchivePath = (name: string, tag: string): string =>
  join(clusterPaths(name).state, 'images', `${encodeURIComponent(tag)}.tar`);

const isInCache = (path: string): boolean => dirname(path) === join(cacheDirectory(), 'image');

/** An archive's manifest, which contains the image's id. Empty if the archive cannot be read. */
const manifestOf = async (path: string): Promise<string> => (await tryCommand('tar', ['-xOf', path, 'manifest.json'])).stdout;

/** Users may rebuild their image under the same tag. This drops the kept archive if theirs differs. */
export async function dropOutdatedArchive(name: string, tag: string, path: string): Promise<void> {
  const kept = savedArchivePath(name, tag);
  if (path === kept || isInCache(path) || !existsSync(path)) return;
  if ((await manifestOf(path)) !== (await manifestOf(kept))) rmSync(kept, { force: true });
}

/** Removes the tag from the Docker engine if the user's archive has another image under it. No container may be running. */
export async function dropOutdatedImage({ name, dockerHost }: LocalCluster, tag: string, path: string): Promise<void> {
  if (path === savedArchivePath(name, tag) || isInCache(path) || !existsSync(path)) return;
  const { stdout: id } = await tryCommand('docker', ['-H', dockerHost, 'image', 'inspect', '--format', '{{.Id}}', tag]);
  if (!(await manifestOf(path)).includes(id.trim().replace('sha256:', '')))
    await command('docker', ['-H', dockerHost, 'image', 'rm', '--force', tag]);
}

/** Resolves to the kept archive's path. Does nothing if the source is gone: the Docker engine may still have the image. */
export async function saveImageArchive(name: string, { tag, path }: { readonly tag: string; readonly path: string }): Promise<string> {
  const target = savedArchivePath(name, tag);
  if (existsSync(target) || !existsSync(path)) return target;
  mkdirSync(dirname(target), { recursive: true });
  const copy = async (): Promise<void> => {
    await copyFile(path, `${target}.partial`, constants.COPYFILE_FICLONE);
    renameSync(`${target}.partial`, target);
  };
  // Archives in the cache are never modified, but users may overwrite their own.
  await (isInCache(path) ? link(path, target).catch(copy) : copy());
  return target;
}

export function removeOtherArchives(name: string, tag: string): void {
  const kept = savedArchivePath(name, tag);
  const folder = dirname(kept);
  if (!existsSync(folder)) return;
  for (const entry of readdirSync(folder)) if (join(folder, entry) !== kept) rmSync(join(folder, entry));
}
