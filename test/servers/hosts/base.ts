/** The root file systems of test hosts, built once and kept in the cache folder. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory } from '../../../src/host/image/image.ts';
import { command } from '../../../src/util/process.ts';

export const suites = { 12: 'bookworm', 13: 'trixie' } as const;
export type DebianRelease = keyof typeof suites;

const baseScript = join(import.meta.dirname, 'base.sh');
const archives: Partial<Record<DebianRelease, Promise<string>>> = {};

/** Resolves to the path of the tar archive. Hosts that start together share one build. */
export const baseArchive = (release: DebianRelease = 12): Promise<string> =>
  (archives[release] ??= cachedArchive(baseScript, suites[release]));

/** Runs `script OUT.tar variant` unless its result is in the cache, and resolves to the archive's path. */
export async function cachedArchive(script: string, variant: string): Promise<string> {
  const folder = join(cacheDirectory(), 'test-host');
  const target = join(folder, `${variant}-${createHash('sha256').update(readFileSync(script)).digest('hex').slice(0, 12)}.tar`);
  if (existsSync(target)) return target;
  mkdirSync(folder, { recursive: true });
  const partial = `${target}.${process.pid}`;
  try {
    await command(script, [partial, variant], { timeoutMs: 900_000 });
    renameSync(partial, target);
  } finally {
    rmSync(partial, { force: true });
  }
  return target;
}
