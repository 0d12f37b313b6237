/** What git knows about the checkout's files. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { OptionError } from '../../contract/options.ts';

function git(root: string, ...args: readonly string[]): readonly string[] {
  try {
    const output = execFileSync('git', ['-C', root, ...args], { encoding: 'utf8', stdio: 'pipe', maxBuffer: 64 * 1024 ** 2 });
    return output.split('\0').filter((path) => path !== '');
  } catch (error) {
    throw new OptionError(3, `git ${args.join(' ')}: ${(error as { stderr?: string }).stderr?.trim() ?? String(error)}`);
  }
}

/** Lists the files that differ from the common ancestor of HEAD and `base`, including deleted, uncommitted and untracked ones. */
export function changedFiles(root: string, base: string): readonly string[] {
  return [
    ...git(root, 'diff', '-z', '--name-only', '--no-renames', '--merge-base', '--end-of-options', base, '--'),
    ...git(root, 'ls-files', '-z', '--others', '--exclude-standard'),
  ];
}

/** Hashes the names, modes and contents of all files that git does not ignore. A commit does not change the result. */
export function hashWorkingTree(root: string): string {
  const hash = createHash('sha256');
  for (const file of git(root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard').toSorted()) {
    const stats = statSync(join(root, file), { throwIfNoEntry: false });
    if (stats?.isFile() === true) hash.update(`\0${file}\0${stats.mode}\0`).update(readFileSync(join(root, file)));
  }
  return hash.digest('hex');
}
