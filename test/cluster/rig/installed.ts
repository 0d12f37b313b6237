/** Regent from an npm installation. The package suite shows that both sources install the same files; TEST_SOURCE=git selects the other. */
import { globSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory } from '../../../src/host/image/image.ts';
import { command } from '../../../src/util/process.ts';
import { install, timeoutMs } from '../../package/installation.ts';

const source = process.env['TEST_SOURCE'] === 'git' ? 'git' : 'tarball';

/** A cache with this checkout's downloads and node image. */
async function seedCache(cache: string): Promise<void> {
  mkdirSync(cache);
  const entries = (pattern: string): string[] => globSync(pattern, { cwd: cacheDirectory() });
  for (const entry of entries('{npm,python}')) symlinkSync(join(cacheDirectory(), entry), join(cache, entry));
  const copy = ['--archive', '--remove-destination', ...entries('{image,bin,etcd-*}').map((entry) => join(cacheDirectory(), entry)), cache];
  await command('cp', ['--link', ...copy]).catch(() => command('cp', copy, { timeoutMs }));
}

export interface Installation {
  readonly program: string;
  readonly env: NodeJS.ProcessEnv;
}

/** Installs into the folder, from a copy of the checkout that is deleted afterwards. */
export async function installRegent(folder: string): Promise<Installation> {
  const prefix = await install(folder, source, '--ignore-scripts');
  const cache = join(folder, 'my cache');
  await seedCache(cache);
  return { program: join(prefix, 'bin/regent'), env: { ...process.env, REGENT_CACHE: cache } };
}
