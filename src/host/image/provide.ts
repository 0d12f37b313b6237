/** Provides the node image for `up` and `deploy`: built on demand, or the user's own archive. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../domain/errors.ts';
import { withLock } from '../../util/lock.ts';
import type { Phase } from '../../util/phase.ts';
import { isCommandInCopy } from '../versions/manifest.ts';
import { cacheDirectory, nodeImage, type NodeImage, type NotebookPackages } from './image.ts';
import { refuseUnsupported } from './unsupported.ts';

/** How long to wait for a concurrent image build, whose result is then reused. */
const buildLockWaitMs = 15 * 60_000;

export async function provideImage(image: string | undefined, packages: NotebookPackages, phase: Phase): Promise<NodeImage> {
  const built = nodeImage(cacheDirectory(), packages);
  // The image may have been built for another cluster.
  if (built.exists) await refuseUnsupported(cacheDirectory(), packages, built.addedLock);
  if (existsSync(join(cacheDirectory(), 'bin/etcdutl')) && (built.exists || image !== undefined)) return built;
  refuseBuildInCopy();
  return phase('node image', () =>
    withLock('the node image', buildLockWaitMs, async () => {
      const { buildImage } = await import('./build.ts');
      const { logToStderr } = await import('./steps.ts');
      const takesMinutes = !existsSync(built.basePath) || !existsSync(built.etcdPath);
      return buildImage(cacheDirectory(), takesMinutes ? logToStderr : () => undefined, packages);
    }),
  );
}

/**
 * Refuses the Python requirements that a build would refuse. It builds nothing, but a later build uses the versions that it has downloaded.
 *
 * @throws {UsageError} if a requirement cannot be satisfied or is unsupported
 */
export async function checkRequirements(cache: string, packages: NotebookPackages, log: (line: string) => void): Promise<void> {
  const { addedLock } = nodeImage(cache, packages);
  if (packages.requirements.trim() === '' || existsSync(addedLock)) return refuseUnsupported(cache, packages, addedLock);
  refuseBuildInCopy();
  const { resolvePackages } = await import('./packages.ts');
  const { Installer } = await import('../needs/installer.ts');
  await Installer.run(cache, log, async () => {
    log('downloading the requirements to check them …');
    if (!existsSync(addedLock)) await resolvePackages(cache, packages, addedLock);
    await refuseUnsupported(cache, packages, addedLock);
  });
}

function refuseBuildInCopy(): void {
  if (isCommandInCopy())
    throw new UsageError('a versioned copy of Regent cannot build images', { next: 'Use a checkout or the installed package.' });
}

/** Reads the tag and id from the manifest of a `docker save` archive. */
export function imageArchive(path: string): { readonly path: string; readonly tag: string; readonly id: string } {
  const next = 'Pass an archive written by `docker save`, or use the default image with --unset image.';
  if (!existsSync(path)) throw new UsageError(`--image: there is no file ${path}`, { next });
  try {
    const manifest = JSON.parse(
      execFileSync('tar', ['-xOf', path, 'manifest.json'], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }),
    ) as readonly { readonly Config?: string; readonly RepoTags?: readonly string[] }[];
    const tag = manifest[0]?.RepoTags?.[0];
    if (tag === undefined) throw new Error('its manifest names no tag');
    return { path, tag, id: manifest[0]?.Config ?? tag };
  } catch (cause) {
    throw new UsageError(`--image: ${path} is not an image archive`, { cause, next });
  }
}
