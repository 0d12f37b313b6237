/** The workstation's end of probe.py. */
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { MachineError } from '../../../domain/errors.ts';
import { exitOf } from '../../../util/process.ts';
import { readMessage, writeMessage } from '../protocol.ts';

export interface ShareHost {
  readonly label: string;
  /** Starts a program as root. */
  spawn(command: readonly string[]): ChildProcess & { readonly stdin: Writable; readonly stdout: Readable };
}

/** The methods of the class `Probe` in probe.py. */
interface Operations {
  enter(share: string): { readonly type: string; readonly isMountPoint: boolean };
  create(name: string): null;
  sees(path: string): boolean;
  join(name: string, own: string, uid: number): null;
  operate(own: string): null;
  lock(folder: string, kind: 'fcntl' | 'flock'): boolean;
  postdate(folder: string): null;
  count(folder: string): number;
  read(path: string): string | null;
  names(folder: string): readonly string[];
  add(path: string, text: string): null;
  replace(staged: string, path: string): null;
  release(): null;
  remove(): null;
}

/** The file system has failed on a host. After any other error, the test cannot continue. */
export class Violation extends MachineError {
  /** The hosts whose mounts may be the cause. The first one has observed it. */
  readonly probes: readonly Probe[];

  constructor(probes: readonly [Probe, ...Probe[]], observation: string) {
    super(`${probes[0].label}: ${observation}`);
    this.probes = probes;
  }
}

const commandNotFound = 127;

export class Probe implements Disposable {
  readonly label: string;
  /** The name of this host's folder. */
  readonly folder: string;
  /** The type of its mount, as `findmnt` prints it. */
  type = '';
  readonly #process: ReturnType<ShareHost['spawn']>;
  readonly #exit: ReturnType<typeof exitOf>;
  readonly #deadline: AbortSignal;

  constructor(host: ShareHost, folder: string, deadline: AbortSignal) {
    this.label = host.label;
    this.folder = folder;
    this.#deadline = deadline;
    this.#process = host.spawn(['python3', '-IBSc', readFileSync(join(import.meta.dirname, 'probe.py'), 'utf8')]);
    // The exit status reports why the input was not read.
    this.#process.stdin.on('error', () => undefined);
    this.#exit = exitOf(this.#process);
  }

  /** One call at a time. @throws {Violation} if the file system returns an error */
  async call<K extends keyof Operations>(operation: K, ...input: Parameters<Operations[K]>): Promise<ReturnType<Operations[K]>> {
    writeMessage(this.#process.stdin, { operation, input });
    const message = await readMessage(this.#process.stdout, this.#deadline).catch(async () => Promise.reject(await this.#explain()));
    const { reply, failure } = message as { readonly reply: ReturnType<Operations[K]>; readonly failure?: string };
    if (failure !== undefined) throw new Violation([this], failure);
    return reply;
  }

  /** At the end of its input, the probe deletes what it has created. */
  [Symbol.dispose](): void {
    this.#process.stdin.end();
  }

  async #explain(): Promise<MachineError> {
    const failure = (problem: string, next: string): MachineError => new MachineError(`${this.label}: ${problem}`, { next });
    if (this.#deadline.aborted)
      return failure('the share did not respond in time', 'Check the mount and the file server. A restarted NFS server needs 90 s.');
    const { exitCode, stderr } = await this.#exit;
    if (exitCode === commandNotFound) return failure('python3 is missing', 'Install the package python3 on every host.');
    return failure(stderr.trim().split('\n').at(-1) || 'the connection closed', 'Fix the cause, then repeat the command.');
  }
}
