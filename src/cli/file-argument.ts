import { UsageError } from '../domain/errors.ts';
import type { Options } from '../config/options.ts';

/** The cluster file of `deploy` and `undeploy`, which also accept `--config` like the other commands. */
export function fileArgument([file]: readonly string[], { config }: Options): string {
  const given = new Set([file, config].filter((each) => typeof each === 'string'));
  const [path] = given;
  if (path === undefined || given.size > 1)
    throw new UsageError('give one cluster file', { next: 'It lists the servers; `./regent init` writes one.' });
  return path;
}
