/**
 * Checkouts of earlier releases with their modules and node images. Start their clusters only on a test host: 0.1.0 deletes the machine's
 * docker0 and probes its listeners.
 */
import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, linkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { command } from '../../src/util/process.ts';
import { programEnvironment } from '../../src/util/program-environment.ts';
import { cacheDirectory, nodeImage } from '../../src/provision/image/image.ts';
import { thisCheckout } from './test-host.ts';

/** Returns the path of the checkout, which stays in the cache. Needs a clone with that commit. */
export async function prepareRelease(commit: string): Promise<string> {
  const checkout = join(cacheDirectory(), 'releases', commit);
  const cache = join(checkout, '.cache');
  const stamp = join(cache, 'image/stamp');
  if (existsSync(stamp)) return checkout;

  rmSync(checkout, { recursive: true, force: true });
  mkdirSync(join(cache, 'image'), { recursive: true });
  const archive = join(cache, 'source.tar');
  if (existsSync(join(thisCheckout, '.git/shallow')))
    await command('git', ['-C', thisCheckout, 'fetch', '--unshallow'], { timeoutMs: 300_000 });
  await command('git', ['-C', thisCheckout, '-c', 'tar.umask=022', 'archive', '--output', archive, commit]);
  await command('tar', ['--extract', '--file', archive, '--directory', checkout]);
  shareDownloads(cache);
  const options = { timeoutMs: 900_000, env: { ...programEnvironment(), REGENT_CACHE: cache } };
  if (!existsSync(join(checkout, 'src/rig/image/base.sh'))) {
    // From 0.3.0 on, the launcher builds the image without starting anything. That release's etcd may have left Debian.
    const { etcdPath } = ((await import(join(checkout, 'src/provision/image/image.ts'))) as { nodeImage: typeof nodeImage }).nodeImage(
      cache,
    );
    linkSync(nodeImage().etcdPath, etcdPath);
    await command(join(checkout, 'regent'), ['image'], options);
    return checkout;
  }
  // For this command the launcher installs only the modules.
  await command(join(checkout, 'regent'), ['--version'], options);
  const image = join(checkout, 'src/rig/image');
  await command(join(checkout, 'node_modules/.bin/node'), [join(image, 'build.ts')], options);
  // The launcher compares this list to decide that the image is current.
  writeFileSync(stamp, await command('env', ['--chdir', image, 'LC_ALL=C', 'sh', '-c', 'find . -type f -exec sha256sum {} + | sort']));
  return checkout;
}

/** Base layers are named after the hash of their inputs, so a release reuses only what it would build itself. */
function shareDownloads(cache: string): void {
  const own = cacheDirectory();
  for (const entry of readdirSync(own)) if (/^(npm|python|node-wheel)$/.test(entry)) symlinkSync(join(own, entry), join(cache, entry));
  for (const entry of readdirSync(join(own, 'image')))
    if (entry.startsWith('base-')) linkSync(join(own, 'image', entry), join(cache, 'image', entry));
}
