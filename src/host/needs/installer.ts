/** Runs the steps of an installation while holding the cache's lock, which the launcher takes too. */
import { spawn } from 'node:child_process';
import { closeSync, constants, mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { MachineError } from '../../domain/errors.ts';
import { canAccess, existingParent } from '../../util/files.ts';
import { flock } from '../../util/lock.ts';
import { command, exitOf } from '../../util/process.ts';
import { checkDisk } from '../checks/host.ts';
import { heldLock } from '../image/steps.ts';
import { yieldingToClusters } from '../low-priority.ts';

export type Log = (line: string) => void;

export interface Download {
  readonly source: string;
  readonly what: string;
  readonly logName: string;
  readonly command: readonly string[];
}

const lockReminderMs = 60_000;

export class Installer {
  readonly cache: string;
  readonly log: Log;

  /** Waits for the lock, removes what an interrupted run left, and runs `work`. */
  static async run(cache: string, log: Log, work: (installer: Installer) => Promise<void>): Promise<void> {
    for (const entry of ['.', 'lock', 'log', 'tmp', 'npm'])
      requireWritable(join(cache, entry), 'Set REGENT_CACHE to a folder of yours, for example: export REGENT_CACHE=~/.cache/regent');
    checkDisk(cache, 1024);
    mkdirSync(cache, { recursive: true });
    const lock = openSync(join(cache, 'lock'), 'w');
    try {
      for (let waitMs = 0; !(await flock(lock, waitMs)); waitMs = lockReminderMs) log('waiting for another regent to finish installing …');
      // An interrupted build may have left a mount.
      await command('rm', ['-rf', '--one-file-system', join(cache, 'tmp')], { timeoutMs: Infinity });
      mkdirSync(join(cache, 'tmp'), { recursive: true });
      await heldLock.run(lock, work, new Installer(cache, log));
    } finally {
      closeSync(lock);
    }
  }

  private constructor(cache: string, log: Log) {
    this.cache = cache;
    this.log = log;
  }

  /** Logs a step's start and its duration. A failure is logged at once, because its error is reported only after the other steps. */
  async step(what: string, work: () => Promise<unknown>): Promise<void> {
    const startedMs = performance.now();
    this.log(`installing ${what} …`);
    await work().catch((error: unknown) => {
      this.log(`could not install ${what}`);
      throw error;
    });
    this.log(`installed ${what} in ${((performance.now() - startedMs) / 1000).toFixed(1)} s`);
  }

  /** Runs a program in `/`, where it finds none of the caller's settings. It inherits the lock, because it may outlive this process. */
  execute(program: string, args: readonly string[]): ReturnType<typeof exitOf> {
    const env = { ...process.env, REGENT_CACHE: this.cache };
    const [first = program, ...rest] = yieldingToClusters([program, ...args]);
    const child = spawn(first, rest, { cwd: '/', env, stdio: ['ignore', 'pipe', 'pipe', heldLock.getStore()] });
    if (child.stdout !== null) createInterface({ input: child.stdout }).on('line', this.log);
    return exitOf(child);
  }

  /** @throws {MachineError} after three attempts, or at once if the cause is on this machine */
  async download({ source, what, logName, command: args }: Download): Promise<void> {
    const logFile = join(this.cache, 'log', `${logName}.log`);
    const { exitCode, stderr } = await this.execute(join(import.meta.dirname, 'download.sh'), [logFile, source, what, ...args]);
    if (exitCode === 0) return;
    const [, output = stderr, problem = `cannot install ${what}`, next = 'Repeat the command.'] =
      /^([^]*)regent: (.*)\nregent: +(.*)\n$/.exec(stderr) ?? [];
    throw new MachineError(problem, { cause: new Error(output.trim()), next });
  }
}

/** The path need not exist. */
export function requireWritable(path: string, next: string): void {
  if (!canAccess(existingParent(path), constants.W_OK))
    throw new MachineError(`cannot install dependencies: ${path} is not writable`, { next });
}
