/** Installs this working tree with npm into a temporary prefix, from a copy that is deleted afterwards. */
import assert from 'node:assert/strict';
import { chmodSync, cpSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { installationRoot } from '../../src/util/installation.ts';
import { cacheDirectory } from '../../src/host/image/image.ts';
import { command } from '../../src/util/process.ts';

type Source = 'tarball' | 'git';

export const timeoutMs = 20 * 60_000;

/** /tmp may be a small tmpfs. Other accounts can read the folder. */
export function temporaryFolder(): string {
  const folder = mkdtempSync('/var/tmp/regent-package-');
  chmodSync(folder, 0o755);
  return folder;
}

/** The command that starts the machine's own npm, or the pinned one if it has none. Arguments for `env`. */
const machineNpm = (): readonly string[] => [`PATH=${process.env['PATH']}:${join(installationRoot, 'node_modules/node/bin')}`, 'npm'];

/** The options of the line in docs/operations/installation.md that installs from this source. */
function documentedOptions(source: Source): readonly string[] {
  const line = source === 'git' ? /sudo npm (install .*) git\+file:/ : /sudo npm (install .*) \S+\.tgz/;
  const options = line.exec(readFileSync(join(installationRoot, 'docs/operations/installation.md'), 'utf8'))?.[1];
  return options?.split(' ') ?? assert.fail(`docs/operations/installation.md has no line that installs from a ${source}`);
}

/** Installs with the machine's npm. Returns the prefix, whose name contains a space. */
export function install(folder: string, source: Source, ...options: readonly string[]): Promise<string> {
  return installWith(machineNpm(), folder, source, ...options);
}

/** @param program arguments for `env` that start npm */
export async function installWith(
  program: readonly string[],
  folder: string,
  source: Source,
  ...options: readonly string[]
): Promise<string> {
  const npm = (cwd: string, ...args: readonly string[]): Promise<string> =>
    command('env', ['--chdir', cwd, ...program, ...args, '--prefer-offline', '--cache', join(cacheDirectory(), 'npm')], { timeoutMs });
  const checkout = join(folder, 'checkout');
  const prefix = join(folder, `${source} prefix`);
  await copyWorkingTree(checkout);
  const spec = source === 'git' ? `git+${await commit(checkout)}` : join(checkout, (await npm(checkout, 'pack', '--silent')).trim());
  await npm(folder, ...documentedOptions(source), '--prefix', prefix, ...options, spec);
  rmSync(checkout, { recursive: true });
  return prefix;
}

export async function copyWorkingTree(target: string): Promise<void> {
  const files = await command('git', ['-C', installationRoot, 'ls-files', '-z', '--cached', '--others', '--exclude-standard']);
  for (const file of files.split('\0'))
    if (file !== '' && existsSync(join(installationRoot, file)))
      cpSync(join(installationRoot, file), join(target, file), { verbatimSymlinks: true });
}

/** Turns the folder into a repository, and returns its URL. */
export async function commit(checkout: string): Promise<string> {
  const git = ['-C', checkout, '-c', 'user.name=test', '-c', 'user.email=test@example.org', '-c', 'commit.gpgsign=false'];
  for (const args of [['init'], ['add', '--all'], ['commit', '--message=Test']]) await command('git', [...git, ...args], { timeoutMs });
  return `file://${checkout}`;
}
