/** Resolves the paths in settings. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { UsageError } from '../domain/errors.ts';
import { excerpt } from '../domain/settings/messages.ts';

export interface GivenPath {
  readonly flag: string;
  readonly place: string;
  readonly text: string;
  /** Where a relative path starts. */
  readonly directory: string;
}

/** Expands a leading `~`, `~user` or `$HOME`; `null` for an unknown user or any other variable. */
export function expandHome(path: string, home: string | undefined): string | null {
  const [first = ''] = path.split('/');
  if (!/^[~$]/.test(first)) return path;
  const directory = ['~', '$HOME', '${HOME}'].includes(first)
    ? home || homeOf(String(process.getuid?.()))
    : first.startsWith('~') && homeOf(first.slice(1));
  return directory ? directory + path.slice(first.length) : null;
}

function homeOf(user: string): string | undefined {
  const { status, stdout } = spawnSync('getent', ['passwd', '--', user], { encoding: 'utf8', timeout: 5_000 });
  return status === 0 ? stdout.split(':')[5] : undefined;
}

/**
 * @returns an absolute path
 * @throws {UsageError} if the start of the path cannot be expanded, or if it would leave an existing key file behind
 */
export function resolvePath({ flag, place, text, directory }: GivenPath, home: string | undefined): string {
  const expanded = expandHome(text, home);
  if (expanded === null)
    throw new UsageError(`${place}: cannot expand "${excerpt(text)}"`, {
      next: 'Give an absolute path. Only ~, $HOME and ~USER of an existing user are expanded.',
    });
  const path = resolve(directory, expanded);
  // A missing key file is created, and a new key cannot open the cluster's secrets.
  const other = flag === 'key-file' && !existsSync(path) ? [resolve(text), resolve(directory, text)].find(existsSync) : undefined;
  if (other !== undefined)
    throw new UsageError(`${place}: "${path}" does not exist, but "${other}" does`, {
      next: 'Move the key file there, or give an absolute path.',
    });
  return path;
}
