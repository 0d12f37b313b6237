import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { command, tryCommand, type CommandResult } from '../../../../src/util/process.ts';
import { within } from '../../../support/deadline.ts';
import type { RunOptions } from '../test-host.ts';

export type PipedProcess = ChildProcessByStdio<Writable, Readable, null>;

/** Anonymous network and mount namespaces. They disappear with this process, because their holder exits at the end of its input. */
export class Namespace {
  readonly #holder: PipedProcess;

  private constructor(holder: PipedProcess) {
    this.#holder = holder;
  }

  static async create(): Promise<Namespace> {
    const holder = spawn('unshare', ['--net', '--mount', '--propagation=slave', 'sh', '-ec', 'ip link set lo up; echo; exec cat'], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    await within('the namespace exists', once(holder.stdout, 'data'));
    return new Namespace(holder);
  }

  get pid(): number {
    if (this.#holder.pid === undefined || !isAlive(this.#holder)) throw new Error('the namespace is gone');
    return this.#holder.pid;
  }

  run(argv: readonly string[], options?: RunOptions): Promise<CommandResult> {
    return tryCommand('nsenter', this.#enter(argv), { timeoutMs: 600_000, ...options });
  }

  /** Rejects if any command of the script fails. */
  sh(script: string, options?: RunOptions): Promise<string> {
    return command('nsenter', this.#enter(['sh', '-ec', script]), options);
  }

  /** The program leads its own process group. */
  spawn(argv: readonly string[]): PipedProcess {
    return spawn('nsenter', this.#enter(argv), { stdio: ['pipe', 'pipe', 'inherit'], detached: true });
  }

  destroy(): Promise<void> {
    return closeInput(this.#holder);
  }

  #enter(argv: readonly string[]): readonly string[] {
    return [`--target=${this.pid}`, '--net', '--mount', ...argv];
  }
}

export const isAlive = (child: PipedProcess): boolean => child.exitCode === null && child.signalCode === null;

/** Stops a program that exits at the end of its input. */
export async function closeInput(child: PipedProcess): Promise<void> {
  if (!isAlive(child)) return;
  child.stdin.end();
  await once(child, 'close');
}
