/** A temporary local cluster for benchmarks, started and removed through the command line. Needs root. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { deferCleanup } from './cleanup.ts';
import { freePort } from './free-port.ts';
import { median } from './median.ts';

/** The launcher sets up the compile cache, which saves each program 0.5 s and 30 MB. */
export const launcher = join(import.meta.dirname, '../regent');

/** Runs a command and returns its standard output. Its progress goes to the terminal. */
export function regent(...args: readonly string[]): string {
  return launch(launcher, args);
}

/** Runs a checkout's launcher. Another checkout uses its own cache. */
export function launch(program: string, args: readonly string[]): string {
  const env = program === launcher ? process.env : { ...process.env, REGENT_CACHE: undefined };
  return execFileSync(program, args, { env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
}

/** The options of `up` for the servers' storage engine. */
export const replicatedStorage: readonly string[] = ['--storage', 'replicated', '--storage-size', '4G'];

export interface OwnCluster {
  readonly name: string;
  readonly jupyterUrl: string;
  readonly token: string;
  readonly dockerHost: string;
}

/** @param options further options of `up` */
export async function withCluster<T>(work: (cluster: OwnCluster) => Promise<T>, options: readonly string[] = []): Promise<T> {
  const name = `bench${process.pid.toString(36)}`;
  using _cluster = deferCleanup(() => regent('down', '--name', name, '--purge', '--quiet'));
  const listen = `127.0.0.1:${await freePort()}`;
  const up = JSON.parse(regent('up', '--name', name, '--listen', listen, '--json', '--quiet', ...options)) as Omit<OwnCluster, 'name'>;
  return await work({ name, ...up });
}

/** Formats the median, minimum and maximum as `800 ms (700–950)`. */
export function spread(ms: readonly number[], unit = 'ms'): { readonly medianMs: number; readonly text: string } {
  const sorted = ms.toSorted((a, b) => a - b).map(Math.round);
  const medianMs = Math.round(median(ms));
  return { medianMs, text: `${medianMs} ${unit}${sorted[0] === sorted.at(-1) ? '' : ` (${sorted[0]}–${sorted.at(-1)})`}` };
}
