/** Runs ruff, pyright and shellcheck on files given by absolute path. The first two are installed into the cache folder on first use. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { cacheDirectory, pythonDirectory } from '../../src/host/image/image.ts';
import { pythonOf } from '../../src/host/image/wheels.ts';
import { command, tryCommand, type CommandResult } from '../../src/util/process.ts';
import { installFixture } from '../fixtures/install.ts';
import { provideTestEnvironment } from '../support/python/environment.ts';

export const root: string = resolve(import.meta.dirname, '../..');
const python = pythonOf(cacheDirectory());
const slow = { timeoutMs: 600_000 };

export const shellcheck = (files: readonly string[]): Promise<CommandResult> =>
  tryCommand('shellcheck', ['--norc', '--external-sources', '--source-path=SCRIPTDIR', '--format=gcc', ...files], slow);

export async function ruff(files: readonly string[]): Promise<CommandResult> {
  const program = join(await installWheels('ruff', [join(import.meta.dirname, 'ruff.txt')]), 'bin/ruff');
  // Each file takes its nearest configuration. Files outside the checkout take that of the working directory.
  return tryCommand('env', [`--chdir=${root}`, program, 'check', '--no-cache', '--output-format=concise', ...files]);
}

/** Checks against the node image's Python version and packages. @param overrides further options of pyright */
export async function pyright(files: readonly string[], overrides: readonly string[] = []): Promise<CommandResult> {
  const installed = installFixture('pyright');
  const program = join(installed.folder, 'node_modules/pyright/index.js');
  const options = ['--warnings', '--project', pythonDirectory, '--pythonpath', await provideTestEnvironment()];
  return tryCommand(process.execPath, [program, ...options, ...overrides, ...files], slow);
}

async function installWheels(name: string, locks: readonly string[]): Promise<string> {
  const hash = createHash('sha256').update(Buffer.concat(locks.map((lock) => readFileSync(lock))));
  const folder = join(cacheDirectory(), 'fixtures', `${name}-${hash.digest('hex').slice(0, 12)}`);
  if (existsSync(folder)) return folder;
  const partial = `${folder}.${process.pid}.part`;
  const pip = ['-I', '-m', 'pip', 'install', '--quiet', '--no-deps', '--no-compile', '--require-hashes', '--only-binary=:all:'];
  try {
    await command(python, [...pip, '--target', partial, ...locks.flatMap((lock) => ['-r', lock])], slow);
    renameSync(partial, folder);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return folder;
}
