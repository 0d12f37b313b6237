/** Runs the steps of an image build: temporary folders, child processes, download retries and progress lines. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { spawn, execFile } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, mkdtemp } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { MachineError } from '../../domain/errors.ts';
import { programEnvironment } from '../../util/program-environment.ts';
import { yieldingToClusters } from '../low-priority.ts';
import { imageSources } from './image.ts';

const maxAttempts = 3;
/** Also lets Ctrl-C take effect: Node may see a step die of SIGINT before it handles its own, and a new attempt would outlive it. */
const retryDelayMs = 2000;
const progressIntervalMs = 15_000;
const progressPrefix = 'progress: ';

/** The descriptor of a lock that the caller holds. The steps' programs inherit it, because they may outlive this process. */
export const heldLock = new AsyncLocalStorage<number>();

export async function inTemporaryFolder(cache: string, work: (folder: string) => Promise<void>): Promise<void> {
  await mkdir(join(cache, 'tmp'), { recursive: true });
  const folder = await mkdtemp(join(cache, 'tmp/image-'));
  try {
    // Inside mmdebstrap, apt reads the folder as an unprivileged user.
    await chmod(folder, 0o755);
    await work(folder);
  } finally {
    // Node's `rm` takes several times as long for an unpacked image.
    await run('rm', ['-rf', '--', folder]);
  }
}

/** Waits for all steps, so that none outlives its temporary folder. @throws the error of the first failed step in the list */
export async function settleAll(steps: readonly Promise<unknown>[]): Promise<void> {
  for (const result of await Promise.allSettled(steps)) if (result.status === 'rejected') throw result.reason;
}

interface StepOptions {
  /** The step's TMPDIR, from `inTemporaryFolder`. The step may execute programs and open devices in it. */
  readonly folder?: string;
  /** Whether the step downloads Debian packages, and so needs apt's proxy and Debian's keys. */
  readonly usesApt?: boolean;
  /** Receives the rest of each line of output that starts with "progress: ". */
  readonly log?: (line: string) => void;
}

interface DownloadOptions extends StepOptions {
  /** Returns the error to throw at once, if the program's output shows that a retry cannot help. */
  readonly explain?: (output: string) => Error | null;
  /** The advice after the last attempt. */
  readonly next?: string;
}

/** Runs a step that downloads from `source`, and retries it. @throws {MachineError} after the last attempt */
export async function runDownload(source: string, program: string, args: string[], options: DownloadOptions = {}): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await run(program, args, options);
    } catch (cause) {
      // Only downloads are retried. A failure of Regent's own script would recur.
      if (String(cause).includes('customize.sh')) throw cause;
      if (/no space left on device/i.test(String(cause)))
        throw new MachineError('cannot build the node image: the disk is full', { cause, next: 'Free some space, or set REGENT_CACHE.' });
      const explained = options.explain?.(String(cause)) ?? null;
      if (explained !== null) throw explained;
      if (attempt === maxAttempts)
        throw new MachineError(`${source}: failed ${maxAttempts} times. ${cause instanceof Error ? cause.message : String(cause)}`, {
          cause,
          next: options.next ?? 'Check the network and the package sources of this machine, then repeat the command.',
        });
      await sleep(retryDelayMs);
    }
  }
}

/** Runs a build step. @throws {Error} with the end of the program's output, unless it exits with 0 */
export async function run(program: string, args: string[], { folder, usesApt = false, log }: StepOptions = {}): Promise<void> {
  const env = {
    ...programEnvironment(),
    ...(usesApt && (await aptProxyVariables())),
    ...(folder !== undefined && { TMPDIR: folder }),
  };
  const wrappers = [...(folder === undefined ? [] : ['in-build-folder.sh']), ...(usesApt ? ['with-debian-keys.sh'] : [])];
  const [command = program, ...rest] = yieldingToClusters([...wrappers.map((script) => join(imageSources, script)), program, ...args]);
  // In `/`, a program finds none of the caller's settings.
  const child = spawn(command, rest, { cwd: '/', stdio: ['ignore', 'pipe', 'pipe', heldLock.getStore()], env });
  let output = '';
  // mmdebstrap sends the output of its hooks to standard error.
  for (const input of [child.stdout, child.stderr].filter((stream) => stream !== null))
    createInterface({ input }).on('line', (line) => {
      if (line.startsWith(progressPrefix)) log?.(line.slice(progressPrefix.length));
      else output = `${output}${line}\n`.slice(-4000);
    });
  await once(child, 'close');
  if (child.exitCode !== 0) throw new Error(`${basename(program)} exited with ${child.signalCode ?? child.exitCode}: ${output.trim()}`);
}

export const logToStderr = (line: string): void => void process.stderr.write(`regent: ${line}\n`);

/** Runs a step, and logs its start, its running time at intervals, and its duration. */
export async function timed<T>(log: (line: string) => void, step: string, work: () => Promise<T>): Promise<T> {
  log(`${step} …`);
  const start = performance.now();
  const timer = setInterval(() => log(`${step} … ${Math.round((performance.now() - start) / 1000)} s`), progressIntervalMs);
  const result = await work().finally(() => clearInterval(timer));
  log(`${step}: ${((performance.now() - start) / 1000).toFixed(1)} s`);
  return result;
}

/** Packs a directory as an image layer whose bytes do not depend on owners, times or the umask. */
export function packLayer(directory: string, tar: string): Promise<void> {
  const normalized = ['--sort=name', '--mtime=@0', '--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go=rX'];
  return run('tar', ['--create', '--file', tar, '--directory', directory, ...normalized, '.']);
}

/**
 * Variables that give mmdebstrap the proxy of the host's apt, unless the environment already names one.
 * mmdebstrap ignores the host's apt configuration, and an `--aptopt` would store the proxy, and its password, in the image.
 */
async function aptProxyVariables(): Promise<Record<string, string>> {
  if ((process.env['http_proxy'] ?? '') !== '') return {};
  const { stdout } = await promisify(execFile)('apt-config', ['dump', '--no-empty', '--format=%f %v%n', 'Acquire::http::Proxy']);
  // Entries for single hosts, and the values DIRECT and false, do not match.
  const proxy = /^Acquire::http::Proxy (\w+:\/\/.+)$/im.exec(stdout)?.[1];
  return proxy === undefined ? {} : { http_proxy: proxy };
}
