/** One program in a container that runs commands there: to begin one costs a process, and not each time a new way into the container. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { RegentError } from '../../domain/errors.ts';
import type { ExecResult } from '../../ports/container-engine.ts';
import { FrameReader } from '../../protocols/docker/frames.ts';
import { createLines } from '../lines.ts';

/** What runs in the container; isolated (`-I`) from what its user has put beside Python's own modules. */
export const runnerCommand = ['python3', '-I', '-c', readFileSync(join(import.meta.dirname, 'run-commands.py'), 'utf8')] as const;

/** In characters: what a command inside writes is for the container's user to choose. A longer answer counts as none. */
const longestLine = 16 * 1024 ** 2;

interface Waiting {
  resolve(result: ExecResult): void;
  reject(error: Error): void;
}

export class CommandRunner {
  readonly #stream: Duplex;
  readonly #waiting = new Map<number, Waiting>();
  #lastId = 0;
  /** Resolves once it takes commands; rejects where it cannot run in that container. */
  readonly ready: Promise<void>;
  #isReady!: () => void;

  /**
   * @param stream standard input and output of `runnerCommand`, as the engine attaches them
   * @param onEnd called once, when it takes no more commands
   */
  constructor(stream: Duplex, onEnd: () => void) {
    this.#stream = stream;
    const lines = createLines(longestLine, (line) => this.#take(line));
    const frames = new FrameReader((output, bytes) => {
      if (output === 'stdout') lines.take(bytes.toString('utf8'));
    });
    this.ready = new Promise((resolve, reject) => {
      this.#isReady = resolve;
      stream.on('data', (bytes: Buffer) => frames.read(bytes));
      stream.on('error', () => undefined);
      stream.on('close', () => {
        onEnd();
        const ended = new RegentError('REGENT_DOCKER', 'the container or its command runner exited');
        reject(ended);
        for (const waiting of this.#waiting.values()) waiting.reject(ended);
        this.#waiting.clear();
      });
    });
    // It is asked for at the first command, or never.
    this.ready.catch(() => undefined);
  }

  /** @throws {RegentError} `REGENT_DOCKER` where the command did not end within `timeoutMs`; it is killed then */
  run(command: readonly string[], timeoutMs: number): Promise<ExecResult> {
    const id = (this.#lastId += 1);
    return new Promise<ExecResult>((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#waiting.delete(id);
        reject(new RegentError('REGENT_DOCKER', `a command in a container timed out after ${timeoutMs / 1_000} s`));
      }, timeoutMs);
      const settle =
        <T>(how: (value: T) => void) =>
        (value: T): void => {
          clearTimeout(timer);
          how(value);
        };
      this.#waiting.set(id, { resolve: settle(resolve), reject: settle(reject) });
      this.#stream.write(`${JSON.stringify({ id, command, seconds: timeoutMs / 1_000 })}\n`);
    });
  }

  close(): void {
    this.#stream.destroy();
  }

  /** What runs inside belongs to the container's user, who may write anything. */
  #take(line: string): void {
    const answer = parsed(line);
    if (answer === null) return this.close();
    if (answer['ready'] === true) return this.#isReady();
    const { id, exitCode, stdout, stderr } = answer;
    const waiting = this.#waiting.get(Number(id));
    if (waiting === undefined) return;
    this.#waiting.delete(Number(id));
    if (typeof exitCode === 'number' && typeof stdout === 'string' && typeof stderr === 'string')
      waiting.resolve({ exitCode, stdout, stderr });
    else waiting.reject(new RegentError('REGENT_DOCKER', 'a container returned an invalid command result'));
  }
}

function parsed(line: string): Record<string, unknown> | null {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : null;
  } catch {
    return null;
  }
}
