import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { UsageError } from '../../../domain/errors.ts';
import { clusterPaths } from '../description.ts';
import { readClusterFiles } from './cluster-files.ts';
import { requireRoot } from '../../../util/require-root.ts';
import { runInteractively } from '../../../util/interactive.ts';
import type { LogRequest } from '../../../operations/target.ts';
import type { Output } from '../../../util/output.ts';

type Range = Omit<LogRequest, 'part'>;

export async function printLocalLogs(cluster: string, part: string | undefined, range: Range, output: Output): Promise<number> {
  requireRoot();
  // Logs outlive `down`. If there are none, `readClusterFiles` reports the missing cluster.
  const logDir = existsSync(clusterPaths(cluster).log) ? clusterPaths(cluster).log : readClusterFiles(cluster).cluster.logDir;
  return printLogsIn(logDir, part, range, output);
}

export async function printLogsIn(
  logDir: string,
  part: string | undefined,
  { follow, lines }: Range,
  output: Pick<Output, 'out'>,
): Promise<number> {
  const parts = readdirSync(logDir).sort();
  const folders = (part === undefined ? parts : servicesNamed(part, parts)).map((name) => join(logDir, name));
  if (part !== undefined && folders.length === 0)
    throw new UsageError(`unknown service "${part}"`, { next: `Services with logs: ${parts.join(', ')}.` });
  if (part === 'daemon' && folders.length > 1) return printMerged(folders, { follow, lines }, output);
  if (follow)
    return runInteractively(
      'tail',
      ['-n', String(lines), '-F', ...folders.map((folder) => join(folder, 'current')).filter((file) => existsSync(file))],
      output.out,
    );
  const hasHeadings = !parts.includes(part ?? '');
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

/** Prints one log without headings, so that it stays valid input for `jq`. */
async function printMerged(folders: readonly string[], { follow, lines }: Range, output: Pick<Output, 'out'>): Promise<number> {
  const logs = folders.map((folder) => logFiles(folder).map((file) => ({ file, content: readFileSync(file) })));
  const merged = logs
    .flatMap((files) => timedLines(files.map(({ content }) => content.toString()).join('')))
    .sort((a, b) => a.atMs - b.atMs);
  const shown = lines === undefined ? merged : merged.slice(Math.max(0, merged.length - lines));
  output.out(shown.map(({ line }) => line).join(''));
  if (!follow) return 0;
  const current = logs.flat().filter(({ file }) => basename(file) === 'current');
  return Math.max(0, ...(await Promise.all(current.map(({ file, content }) => followFrom(file, content.length, output)))));
}

/** A line without a time, such as one of a stack trace, stays behind its predecessor. */
function timedLines(text: string): readonly { readonly atMs: number; readonly line: string }[] {
  let atMs = 0;
  return (text.match(/[^\n]+/g) ?? []).map((line) => {
    atMs = Number(/"time":(\d+)/.exec(line)?.[1] ?? atMs);
    return { atMs, line: `${line}\n` };
  });
}

/** Prints only complete lines, because other files are followed at the same time. */
function followFrom(file: string, offset: number, output: Pick<Output, 'out'>): Promise<number> {
  let rest = '';
  return runInteractively('tail', ['-c', `+${offset + 1}`, '-F', file], (more) => {
    const text = rest + more;
    const end = text.lastIndexOf('\n') + 1;
    output.out(text.slice(0, end));
    rest = text.slice(end);
  });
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
