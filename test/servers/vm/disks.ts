/** The disks of a guest: Debian, which is built once and kept in the cache, a copy of this checkout, and swap. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory } from '../../../src/host/image/image.ts';
import { withLock } from '../../../src/util/lock.ts';
import { command } from '../../../src/util/process.ts';
import { suites, type DebianRelease } from '../hosts/base.ts';
import { linkOrCopy, thisCheckout } from '../hosts/test-host.ts';

const script = join(import.meta.dirname, 'system.sh');
const slow = { timeoutMs: 900_000 };

export const diskNames = ['root', 'checkout', 'swap'] as const;
/** Where the guest finds the folder `mesos`, if `createDisks` was given one. */
export const guestMesos = '/opt/regent/.cache/mesos';

/** Folders of this machine, by their names in the guest's cache. */
export type Folders = Readonly<Record<string, string>>;

/** Resolves to the folder that system.sh has filled. */
export async function buildSystem(release: DebianRelease): Promise<string> {
  const hash = createHash('sha256').update(readFileSync(script)).digest('hex').slice(0, 12);
  const folder = join(cacheDirectory(), 'vm', `${suites[release]}-${hash}`);
  const build = async (): Promise<void> => {
    if (existsSync(folder)) return;
    const partial = `${folder}.partial`;
    await command('rm', ['-rf', '--one-file-system', partial], slow);
    mkdirSync(partial, { recursive: true });
    await command(script, [partial, suites[release]], slow);
    renameSync(partial, folder);
  };
  // Guests of the same release share the system.
  await withLock(suites[release], 2 * slow.timeoutMs, build, join(cacheDirectory(), 'vm', 'locks'));
  return folder;
}

/** Creates NAME.qcow2 in the folder for each of `diskNames`. Only that format can hold a saved guest. */
export async function createDisks(folder: string, system: string, folders: Folders): Promise<void> {
  const images = { root: join(system, 'root.img'), checkout: join(folder, 'checkout.img'), swap: join(folder, 'swap.img') };
  await packCheckout(join(folder, 'checkout'), images.checkout, folders);
  await command('truncate', ['--size=4G', images.swap]);
  await command('mkswap', ['--label=swap', images.swap]);
  for (const name of diskNames)
    await command('qemu-img', ['create', '-f', 'qcow2', '-F', 'raw', '-b', images[name], join(folder, `${name}.qcow2`)]);
}

/** The guest is offline, so the copy includes the modules and the node image. */
async function packCheckout(copy: string, image: string, folders: Folders): Promise<void> {
  mkdirSync(join(copy, '.cache'), { recursive: true });
  const sources = readdirSync(thisCheckout).filter((entry) => !['.git', '.cache', 'node_modules'].includes(entry));
  await command('cp', ['--archive', ...sources.map((entry) => join(thisCheckout, entry)), copy], slow);
  await linkOrCopy(join(thisCheckout, 'node_modules'), join(copy, 'node_modules'));
  for (const entry of ['image', 'bin']) await linkOrCopy(join(cacheDirectory(), entry), join(copy, '.cache', entry));
  for (const [name, source] of Object.entries(folders)) await linkOrCopy(source, join(copy, '.cache', name));
  await command(
    'mke2fs',
    ['-q', '-t', 'ext4', '-L', 'checkout', '-E', 'lazy_itable_init=0,lazy_journal_init=0', '-d', copy, image, '24G'],
    slow,
  );
  rmSync(copy, { recursive: true });
}
