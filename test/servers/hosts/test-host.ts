/**
 * A disposable Debian host: its own root file system, systemd as PID 1, and a network namespace with only loopback. Docker and GlusterFS
 * are installed but disabled. The real machine sees the host's processes, so cluster names must be unique across both.
 */
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { join, resolve } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { cacheDirectory } from '../../../src/host/image/image.ts';
import { command, tryCommand, type CommandResult } from '../../../src/util/process.ts';
import { until, within } from '../../support/deadline.ts';
import { baseArchive, type DebianRelease } from './base.ts';

export const thisCheckout: string = resolve(import.meta.dirname, '../../..');
export const sharedFolder = '/srv/site/share';
const machine = join(import.meta.dirname, 'machine.sh');
const typicalHost = readFileSync(join(import.meta.dirname, 'typical-host.sh'), 'utf8');
/** A checkout has the same path on a host. Debian 13 would hide one in /tmp under a tmpfs, and Debian 12 would delete it at a boot. */
const keepTmp = 'ln -sf /dev/null /etc/systemd/system/tmp.mount; ln -sf /dev/null /etc/tmpfiles.d/tmp.conf';
const slow = { timeoutMs: 600_000 };

export interface RunOptions {
  /** Default: 10 minutes. */
  readonly timeoutMs?: number;
  readonly input?: string;
}

/** Runs one checkout's `./regent` on a test host. */
export type Launcher = (args: readonly string[], options?: RunOptions) => Promise<CommandResult>;

export interface HostOptions {
  /** Default: 12. */
  readonly debian?: DebianRelease;
  /** A root file system to use instead of that of base.sh. */
  readonly archive?: string;
  /** Gives the host an ext4 image that loses unsynced writes in a power cut. Its files are visible only while the host runs. */
  readonly hasOwnDisk?: boolean;
  /** Omits the settings of typical-host.sh, under which earlier releases do not start. */
  readonly runsEarlierReleases?: boolean;
  /** A folder of this machine, to mount at `sharedFolder`. */
  readonly shared?: string;
  /** A shell script and its arguments, to run in the host's root before the first boot. */
  readonly setup?: readonly string[];
  /** Called early in each boot with the process id of the host's init. */
  connect?(pid: number): Promise<void>;
}

export class TestHost {
  readonly #folder: string;
  readonly #options: HostOptions;
  #supervisor: ChildProcessByStdio<Writable, Readable, null> | null = null;
  #pid: number | null = null;

  private constructor(folder: string, options: HostOptions) {
    this.#folder = folder;
    this.#options = options;
  }

  /** Creates and boots a host. Its host name is `name` with a unique suffix. */
  static async start(name: string, options: HostOptions = {}): Promise<TestHost> {
    await shareCpu();
    const base = options.archive ?? (await baseArchive(options.debian));
    // /tmp may be a tmpfs, and Docker and GlusterFS need a disk.
    const host = new TestHost(mkdtempSync(`/var/tmp/test-host-${name}-`), options);
    try {
      if (options.hasOwnDisk === true) await command(machine, ['make-disk', host.#folder], slow);
      await command(machine, ['with-root', host.#folder, machine, 'unpack', host.#folder, base, ...(options.setup ?? [])], slow);
      const inRoot = ['with-root', host.#folder, 'chroot', join(host.#folder, 'root'), 'sh'];
      if (options.runsEarlierReleases !== true) await command(machine, inRoot, { input: typicalHost });
      if (thisCheckout.startsWith('/tmp/')) await command(machine, inRoot, { input: keepTmp });
      if (options.shared !== undefined) writeFileSync(join(host.#folder, 'bind'), `${options.shared}:${sharedFolder}`);
      await host.boot();
      return host;
    } catch (error) {
      await host.destroy();
      throw error;
    }
  }

  /** The process id of the host's init. Each boot has a new network namespace: `ip link set LINK netns PID` connects it. */
  get pid(): number {
    if (this.#pid === null) throw new Error('the test host is powered off');
    return this.#pid;
  }

  get isRunning(): boolean {
    return this.#pid !== null;
  }

  /** A path of the host as this process sees it. While the host is powered off, only its disk is visible. */
  path(inside: string): string {
    return join(this.#pid === null ? join(this.#folder, 'root') : `/proc/${this.#pid}/root`, inside);
  }

  /** Resolves when systemd has started all enabled units. */
  async boot(): Promise<void> {
    if (this.#supervisor !== null) throw new Error('the test host is already running');
    // Detached, so that it survives Ctrl-C and cleans up.
    this.#supervisor = spawn(machine, ['boot', this.#folder], { stdio: ['pipe', 'pipe', 'inherit'], detached: true });
    const nspawn = Number(String(await within('systemd-nspawn starts', once(this.#supervisor.stdout, 'data'), 60_000)));
    try {
      this.#pid = await until('systemd starts', () => initOf(nspawn), 120_000, 100);
      await this.#options.connect?.(this.#pid);
      const isBooted = async (): Promise<boolean> =>
        /^(running|degraded)/.test((await this.run(['systemctl', 'is-system-running', '--wait'])).stdout);
      await until('the boot completes', isBooted, 180_000, 200);
    } catch (cause) {
      throw new Error(`the test host did not boot:\n${readFileSync(join(this.#folder, 'console.log'), 'utf8')}`, { cause });
    }
  }

  /** Runs a program as root. A timeout kills it (exit code 137). */
  run(argv: readonly string[], { timeoutMs = slow.timeoutMs, input = '' }: RunOptions = {}): Promise<CommandResult> {
    const limited = ['timeout', '--foreground', '--signal=KILL', String(timeoutMs / 1000), ...argv];
    return tryCommand(machine, ['enter', String(this.pid), ...limited], { input, timeoutMs: timeoutMs + 10_000 });
  }

  /** Starts a program as root, with pipes for its input and output. */
  spawn(argv: readonly string[]): ChildProcessByStdio<Writable, Readable, null> {
    return spawn(machine, ['enter', String(this.pid), ...argv], { stdio: ['pipe', 'pipe', 'inherit'] });
  }

  /** Runs a Bash script as root and resolves to its output. Rejects if any command fails. */
  async sh(script: string, options?: RunOptions): Promise<string> {
    const { exitCode, stdout, stderr } = await this.run(['bash', '--norc', '-euo', 'pipefail', '-c', script], options);
    if (exitCode !== 0) throw new Error(`exit code ${exitCode} from: ${script}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Copies a checkout to the same path on the host. The host is offline, so the modules and the node image must exist already. */
  async install(
    checkout = thisCheckout,
    cache = checkout === thisCheckout ? cacheDirectory() : join(checkout, '.cache'),
  ): Promise<Launcher> {
    const target = this.#options.hasOwnDisk === true ? this.path(checkout) : join(this.#folder, 'root', checkout);
    mkdirSync(join(target, '.cache'), { recursive: true });
    const sources = readdirSync(checkout).filter((entry) => !['.git', '.cache', 'node_modules'].includes(entry));
    await command('cp', ['--archive', ...sources.map((entry) => join(checkout, entry)), target], slow);
    await linkOrCopy(join(checkout, 'node_modules'), join(target, 'node_modules'));
    for (const entry of ['image', 'bin']) await linkOrCopy(join(cache, entry), join(target, '.cache', entry));
    // With the etcd layer and a Python, the host can rebuild the image's top layer offline.
    for (const layer of readdirSync(cache).filter((entry) => /^etcd-.*\.tar$/.test(entry)))
      copyFileSync(join(cache, layer), join(target, '.cache', layer));
    await this.run(['python3', '-m', 'venv', '--without-pip', join(checkout, '.cache/python')]);
    return (args, options) => this.run([join(checkout, 'regent'), ...args], options);
  }

  /** Stops all units in order, as before a reboot. */
  async shutDown(): Promise<void> {
    await this.run(['systemctl', 'poweroff']);
    await until('the host shuts down', () => !existsSync(`/proc/${this.pid}`), 180_000, 100);
    await this.powerOff();
  }

  /** Kills every process at once. The page cache survives, unless the host has its own disk. */
  async powerOff(): Promise<void> {
    const supervisor = this.#supervisor;
    this.#supervisor = null;
    this.#pid = null;
    if (supervisor === null || supervisor.exitCode !== null) return;
    supervisor.stdin.end('\n');
    await once(supervisor, 'exit');
  }

  async destroy(): Promise<void> {
    await this.powerOff();
    await rm(this.#folder, { recursive: true, force: true });
  }
}

let cpuShare: Promise<void> | undefined;

/** Gives this process and its future children the CPU weight of a test host, until it exits. */
export function shareCpu(): Promise<void> {
  return (cpuShare ??= startCpuShare());
}

async function startCpuShare(): Promise<void> {
  const script = join(import.meta.dirname, 'share-cpu.sh');
  const helper = spawn(script, [String(process.pid)], { stdio: ['pipe', 'pipe', 'inherit'], detached: true });
  await within('this process has its CPU weight', once(helper.stdout, 'data'), 60_000);
  for (const handle of [helper, helper.stdin as Socket, helper.stdout as Socket]) handle.unref();
}

async function initOf(nspawn: number): Promise<number | null> {
  if (!existsSync(`/proc/${nspawn}`)) throw new Error('systemd-nspawn exited');
  const { stdout } = await tryCommand('ps', ['-o', 'pid=,comm=', '--ppid', String(nspawn)]);
  const pid = /(\d+) systemd$/m.exec(stdout)?.[1];
  return pid === undefined ? null : Number(pid);
}

/** Only for files that are never modified in place: hard links share their content with the original. */
export async function linkOrCopy(source: string, target: string): Promise<void> {
  const args = ['--archive', '--remove-destination', `${source}/.`, target];
  if ((await tryCommand('cp', ['--link', ...args], slow)).exitCode !== 0) await command('cp', args, slow);
}
