/** Resolves the paths in settings. Earlier releases expanded nothing, and resolved every path against the working directory. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { UsageError } from '../domain/errors.ts';
import { excerpt } from '../domain/settings/messages.ts';

export interface GivenPath {
  readonly flag: string;
  readonly place: string;
  readonly text: string;
  /** The text as earlier releases read it. */
  readonly formerText: string;
  /** Where a relative path starts. */
  readonly directory: string;
}

/** The path settings that existed in earlier releases. Only these fall back to the old resolution. */
const releasedPaths =
  /^(image|requirements|tls-(cert|key)|mesos-(secret-file|ca)|calico-bin|infra-etcd-(ca|cert|key|login)|key-file|socket)$/;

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
 * @throws {UsageError} if the start of the path cannot be expanded
 */
export function resolvePath(given: GivenPath, home: string | undefined, warn: (message: string) => void): string {
  const { flag, place, text, directory } = given;
  const expanded = expandHome(text, home);
  const current = expanded === null ? null : resolve(directory, expanded);
  const former = findFormer(given, current);
  const keepFormer = (path: string, advice: string): string => {
    warn(`${place}: using "${path}", as earlier releases did. ${advice}`);
    return path;
  };
  if (current === null) {
    if (former !== undefined) return keepFormer(former, 'Give an absolute path.');
    throw new UsageError(`${place}: cannot expand "${excerpt(text)}"`, {
      next: 'Give an absolute path. Only ~, $HOME and ~USER of an existing user are expanded.',
    });
  }
  if (former === undefined) return current;
  if (!existsSync(current)) return keepFormer(former, `The path now means "${current}": move the file there, or give an absolute path.`);
  if (isSame(former, current)) return current;
  // The cluster's secrets are encrypted with the key that was in use before.
  if (flag === 'key-file')
    return keepFormer(former, `The path now means "${current}", which holds a different key. Give an absolute path.`);
  warn(`${place}: using "${current}"; earlier releases used "${former}"`);
  return current;
}

/** An existing path, other than `current`, that an earlier release used when it ran here or beside the configuration file. */
function findFormer({ flag, formerText, directory }: GivenPath, current: string | null): string | undefined {
  if (!releasedPaths.test(flag)) return undefined;
  // A socket exists only while its daemon runs.
  const byDirectory = flag === 'socket' && current !== null && !existsSync(dirname(current));
  return [resolve(formerText), resolve(directory, formerText)].find(
    (path) => path !== current && existsSync(byDirectory ? dirname(path) : path),
  );
}

/** Whether two paths are one file, or copies of a small one such as a key. */
function isSame(one: string, other: string): boolean {
  try {
    const areSmallFiles = [statSync(one), statSync(other)].every((stats) => stats.isFile() && stats.size < 2 ** 20);
    return realpathSync(one) === realpathSync(other) || (areSmallFiles && readFileSync(one).equals(readFileSync(other)));
  } catch {
    return false;
  }
}
