/** Runs ruff, pyright and shellcheck on files given by absolute path. The first two are installed into the cache folder on first use. */
import { createHash } from 'node:crypto';
import { existsSync, mkdtempDisposableSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { cacheDirectory, pythonLocks, rootfsDirectory } from '../../src/provision/image/image.ts';
import { pythonOf } from '../../src/provision/image/wheels.ts';
import { command, tryCommand, type CommandResult } from '../../src/util/process.ts';
import { installFixture } from '../fixtures/install.ts';

export const root: string = resolve(import.meta.dirname, '../..');
const python = pythonOf(cacheDirectory());
const imagePython = '3.13';
const slow = { timeoutMs: 600_000 };

export const shellcheck = (files: readonly string[]): Promise<CommandResult> =>
  tryCommand('shellcheck', ['--norc', '--external-sources', '--source-path=SCRIPTDIR', '--format=gcc', ...files], slow);

export async function ruff(files: readonly string[]): Promise<CommandResult> {
  const program = join(await installWheels('ruff', [join(import.meta.dirname, 'ruff.txt')]), 'bin/ruff');
  // ruff resolves the paths in an explicit configuration against its working directory.
  return tryCommand('env', [`--chdir=${root}`, program, 'check', '--no-cache', '--config=ruff.toml', '--output-format=concise', ...files]);
}

/** Checks against the node image's Python version and packages. */
export async function pyright(files: readonly string[]): Promise<CommandResult> {
  const installed = installFixture('pyright');
  const platforms = ['manylinux_2_28_x86_64', 'manylinux2014_x86_64'].map((platform) => `--platform=${platform}`);
  const packages = await installWheels('jupyter', pythonLocks('minimal'), [`--python-version=${imagePython}`, ...platforms]);
  using project = mkdtempDisposableSync(join(tmpdir(), 'regent-pyright-'));
  const config = {
    pythonVersion: imagePython,
    pythonPlatform: 'Linux',
    typeCheckingMode: 'standard',
    extraPaths: [join(rootfsDirectory, 'usr/lib/regent/python'), packages],
  };
  writeFileSync(join(project.path, 'pyrightconfig.json'), JSON.stringify(config));
  const program = join(installed.folder, 'node_modules/pyright/index.js');
  return await tryCommand(process.execPath, [program, '--warnings', '--project', project.path, '--pythonpath', python, ...files], slow);
}

async function installWheels(name: string, locks: readonly string[], options: readonly string[] = []): Promise<string> {
  const hash = createHash('sha256').update(Buffer.concat(locks.map((lock) => readFileSync(lock))));
  const folder = join(cacheDirectory(), 'fixtures', `${name}-${hash.digest('hex').slice(0, 12)}`);
  if (existsSync(folder)) return folder;
  const partial = `${folder}.${process.pid}.part`;
  const pip = ['-I', '-m', 'pip', 'install', '--quiet', '--no-deps', '--no-compile', '--require-hashes', '--only-binary=:all:'];
  try {
    await command(python, [...pip, ...options, '--target', partial, ...locks.flatMap((lock) => ['-r', lock])], slow);
    renameSync(partial, folder);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return folder;
}
