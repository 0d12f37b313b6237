/** The images that a running local cluster can launch. During a rollout there are two. */
import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { loadImage } from '../../../adapters/docker/load-image.ts';
import { command, tryCommand } from '../../../util/process.ts';
import type { LocalCluster } from '../description.ts';
import { removeOtherArchives } from './image-archives.ts';
import { imageFolder } from '../control-plane/mesos.ts';

/** Loads the archive, replacing an image with the same tag. */
export async function addImage(cluster: LocalCluster, { tag, path }: { readonly tag: string; readonly path: string }): Promise<void> {
  if (tag === cluster.image) return;
  await loadImage(command, ['-H', cluster.dockerHost], path);
  if (cluster.mesos !== 'external') return;
  const link = join(imageFolder(cluster), `${tag}.tar`);
  mkdirSync(dirname(link), { recursive: true });
  rmSync(link, { force: true });
  symlinkSync(path, link);
}

/** Removes the other tags of the kept image's repository. Docker keeps any that a container uses. */
export async function pruneImages({ dockerHost }: LocalCluster, kept: string): Promise<void> {
  const repository = kept.replace(/:[^:/]*$/, '');
  const { stdout } = await tryCommand('docker', ['-H', dockerHost, 'image', 'ls', '--format', '{{.Repository}}:{{.Tag}}', repository]);
  const others = stdout.split('\n').filter((tag) => tag !== '' && tag !== kept);
  if (others.length > 0) await tryCommand('docker', ['-H', dockerHost, 'image', 'rm', ...others]);
}

export async function removeOtherImages(cluster: LocalCluster, kept: string): Promise<void> {
  await pruneImages(cluster, kept);
  removeOtherArchives(cluster.name, kept);
}
