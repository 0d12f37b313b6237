/** Turns the arguments of `regent cp` into runs of scp. */
import { UsageError } from '../../domain/errors.ts';

export interface Transfer {
  /** `null` for the leader. */
  readonly container: string | null;
  /** The sources and the target for scp, given `USER@HOST`. */
  readonly operands: (host: string) => readonly string[];
}

interface Remote {
  readonly container: string | null;
  readonly path: string;
}

const usage = 'Write a path in the cluster as :PATH or CONTAINER:PATH, and a local name that contains a colon as ./NAME.';

/** @throws {UsageError} */
export function planCopy(args: readonly string[], kindOf: (localPath: string) => 'file' | 'folder' | null): readonly Transfer[] {
  const [sources, target = ''] = [args.slice(0, -1), args.at(-1)];
  if (sources.length === 0 || args.includes('')) throw new UsageError('cp needs a source and a target', { next: usage });
  const remoteTarget = parseRemote(target);
  const remoteSources = sources.flatMap((source) => parseRemote(source) ?? []);
  if (remoteSources.length !== (remoteTarget === null ? sources.length : 0))
    throw new UsageError('either all sources or the target must be in the cluster', { next: usage });

  if (remoteTarget !== null) {
    const missing = sources.find((source) => kindOf(source) === null);
    if (missing !== undefined) throw new UsageError(`there is no file "${missing}"`, { next: 'Check the path.' });
    return [{ container: remoteTarget.container, operands: (host) => [...sources.map(asLocal), `${host}:${remoteTarget.path}`] }];
  }
  if (sources.length > 1 && kindOf(target) !== 'folder')
    throw new UsageError(`"${target}" is not a folder`, { next: 'Several sources need an existing folder as their target.' });
  // scp expands wildcards in a remote source, so they are escaped. It connects once per source, so each is its own transfer.
  return remoteSources.map(({ container, path }) => ({
    container,
    operands: (host) => [`${host}:${path.replace(/[\\*?[\]{}]/g, '\\$&')}`, asLocal(target)],
  }));
}

/** A relative path starts at the folder that JupyterLab shows. */
function parseRemote(argument: string): Remote | null {
  const [, container, path] = /^([a-z][a-z0-9-]*)?:(.*)$/s.exec(argument) ?? [];
  if (path === undefined) return null;
  const absolute = /^~(\/|$)/.test(path) ? `/shared/home${path.slice(1)}` : path.startsWith('/') ? path : `/shared/notebooks/${path}`;
  return { container: container ?? null, path: absolute };
}

/** Prefixes a relative path with `./`, because scp treats a colon before the first slash as the end of a host name. */
const asLocal = (path: string): string => (path.startsWith('/') ? path : `./${path}`);
