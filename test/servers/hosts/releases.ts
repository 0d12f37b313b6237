/**
 * Checkouts of earlier releases with their modules and node images. Start their clusters only on a test host: 0.1.0 deletes the machine's
 * docker0 and probes its listeners.
 */
import { existsSync, linkSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory, nodeImage, type NodeImage } from '../../../src/host/image/image.ts';
import { command } from '../../../src/util/process.ts';
import { programEnvironment } from '../../../src/util/program-environment.ts';
import { isFullRun } from '../../support/extent.ts';
import { thisCheckout } from './test-host.ts';

export interface Release {
  readonly commit: string;
  readonly version: string;
}

/** The newest release, from which the upgrade tests start. */
export const lastRelease: Release = { commit: '4ac42b21', version: '0.8.0' };

/** The releases before it. Their stored data must open, but the tests do not upgrade them while they run. */
export const olderReleases: readonly Release[] = [
  { commit: '8e28db5', version: '0.1.0' },
  { commit: 'ebfde5d', version: '0.1.0' },
  { commit: '27ab5502', version: '0.3.0' },
  { commit: '48c385b3', version: '0.4.0' },
  { commit: '1656fd76', version: '0.5.0' },
  { commit: 'a038f423', version: '0.6.0' },
  { commit: '4c919674', version: '0.7.0' },
];

/** Those whose stopped clusters this run opens. The default run takes late 0.1.0. */
export const olderReleasesToOpen: readonly Release[] = isFullRun
  ? olderReleases
  : olderReleases.filter(({ commit }) => commit === 'ebfde5d');

let history: Promise<unknown> | undefined;

/** Returns the path of the checkout, which stays in the cache. Needs this checkout's node image. */
export async function prepareRelease(commit: string): Promise<string> {
  const checkout = join(cacheDirectory(), 'releases', commit);
  const cache = join(checkout, '.cache');
  const stamp = join(cache, 'image/stamp');
  if (existsSync(stamp)) return checkout;

  rmSync(checkout, { recursive: true, force: true });
  mkdirSync(join(cache, 'image'), { recursive: true });
  const archive = join(cache, 'source.tar');
  if (existsSync(join(thisCheckout, '.git/shallow')))
    await (history ??= command('git', ['-C', thisCheckout, 'fetch', '--unshallow'], { timeoutMs: 300_000 }));
  await command('git', ['-C', thisCheckout, '-c', 'tar.umask=022', 'archive', '--output', archive, commit]);
  await command('tar', ['--extract', '--file', archive, '--directory', checkout]);
  const isBefore030 = existsSync(join(checkout, 'src/rig/image/base.sh'));
  const builder = join(checkout, isBefore030 ? 'src/rig/image' : 'src/provision/image');
  await shareCache(builder, cache);
  const options = { timeoutMs: 900_000, env: { ...programEnvironment(), REGENT_CACHE: cache } };
  if (!isBefore030) {
    await command(join(checkout, 'regent'), ['image'], options);
    // Releases after 0.6.0 write no stamp.
    writeFileSync(stamp, '', { flag: 'a' });
    return checkout;
  }
  // These launchers have no `image` command. For `--version` they install only the modules.
  await command(join(checkout, 'regent'), ['--version'], options);
  await command(join(checkout, 'node_modules/.bin/node'), [join(builder, 'build.ts')], options);
  // The launcher compares this list to decide that the image is current.
  writeFileSync(stamp, await command('env', ['--chdir', builder, 'LC_ALL=C', 'sh', '-c', 'find . -type f -exec sha256sum {} + | sort']));
  return checkout;
}

/**
 * Gives a release this checkout's downloads and lower image layers, so that it builds only the layer with its own files. The base layer has
 * the packages of every release, including Debian 13's etcd for those without an etcd layer.
 */
async function shareCache(builder: string, cache: string): Promise<void> {
  const own = cacheDirectory();
  for (const entry of readdirSync(own)) if (/^(npm|python)$/.test(entry)) symlinkSync(join(own, entry), join(cache, entry));
  const release = (await import(join(builder, 'image.ts'))) as { nodeImage(cache: string): Partial<NodeImage> };
  for (const layer of ['basePath', 'etcdPath'] as const) {
    const target = release.nodeImage(cache)[layer];
    if (target !== undefined) linkSync(nodeImage()[layer], target);
  }
}
