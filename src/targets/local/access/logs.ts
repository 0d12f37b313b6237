import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../../domain/errors.ts';
import { clusterPaths } from '../description.ts';
import { readClusterFiles } from './cluster-files.ts';
import { requireRoot } from '../../../util/require-root.ts';
import { runInteractively } from '../../../util/interactive.ts';
import type { Output } from '../../../util/output.ts';

export async function printLocalLogs(
  cluster: string,
  part: string | undefined,
  { follow, lines }: { readonly follow: boolean; readonly lines: number | undefined },
  output: Output,
): Promise<number> {
  requireRoot();
  // Logs outlive `down`. If there are none, `readClusterFiles` reports the missing cluster.
  const logDir = existsSync(clusterPaths(cluster).log) ? clusterPaths(cluster).log : readClusterFiles(cluster).cluster.logDir;
  const parts = readdirSync(logDir).sort();
  const folders = (part === undefined ? parts : servicesNamed(part, parts)).map((name) => join(logDir, name));
  if (part !== undefined && folders.length === 0)
    throw new UsageError(`unknown service "${part}"`, { next: `Services with logs: ${parts.join(', ')}.` });
  if (follow)
    return runInteractively(
      'tail',
      ['-n', String(lines), '-F', ...folders.map((folder) => join(folder, 'current')).filter((file) => existsSync(file))],
      output.out,
    );
  const hasHeadings = folders.length > 1 || !parts.includes(part ?? '');
  for (const folder of folders) {
    const files = logFiles(folder);
    if (hasHeadings && files.length > 0) output.out(`==> ${join(folder, 'current')} <==\n`);
    const text = files.map((file) => readFileSync(file, 'utf8')).join('');
    if (lines !== 0)
      output.out(
        lines === undefined
          ? text
          : text
              .split(/(?<=\n)/)
              .slice(-lines)
              .join(''),
      );
  }
  return 0;
}

/**
 * A service's name on servers is a prefix of its names here, such as `share` of `share-agent1`, and `docker` of `dockerd`.
 * `daemon` includes the standbys, because any of them may be the active one.
 */
export function servicesNamed(part: string, services: readonly string[]): readonly string[] {
  return part !== 'daemon' && services.includes(part) ? [part] : services.filter((service) => service.startsWith(part));
}

/**
 * The svlogd(8) files in a folder, oldest first. A rotated file is named `@` and a hexadecimal TAI64N timestamp, with the suffix `.s` if it
 * is complete, or `.u` if svlogd was interrupted.
 */
export function logFiles(folder: string): readonly string[] {
  if (!existsSync(folder)) return [];
  const names = readdirSync(folder);
  const rotated = names.filter((name) => /^@[0-9a-f]{24}\.[su]$/.test(name)).sort();
  return [...rotated, ...names.filter((name) => name === 'current')].map((name) => join(folder, name));
}
