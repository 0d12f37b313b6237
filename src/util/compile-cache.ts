/**
 * Node's TypeScript type stripper keeps about 60 MB of memory once it is loaded. A long-running program avoids that by flushing the compile
 * cache and re-executing itself, so that it loads only cached code.
 */
import { statSync } from 'node:fs';
import { flushCompileCache, getCompileCacheDir } from 'node:module';

const marker = 'REGENT_COMPILED';

/** Re-executes the process under the same pid if it compiled anything. Returns if it did not, or if there is no compile cache. */
export function restartIfCompiled(): void {
  const folder = getCompileCacheDir();
  const isNew = process.env[marker] === undefined;
  // Child processes must not inherit the marker, because they may need their own restart.
  delete process.env[marker];
  if (folder === undefined || !isNew) return;
  // Node writes each cache file by a rename, so the folder's mtime changes even if an existing entry is replaced.
  const before = statSync(folder).mtimeMs;
  flushCompileCache();
  if (statSync(folder).mtimeMs === before) return;
  process.execve?.(process.execPath, [process.execPath, ...process.execArgv, ...process.argv.slice(1)], {
    ...process.env,
    [marker]: 'yes',
  });
}
