/** Runs commands through one long-lived helper process in a container, so that each costs a fork instead of a Docker exec. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { RegentError } from '../../domain/errors.ts';
import type { ExecResult } from '../../ports/container-engine.ts';
import { FrameReader } from '../../protocols/docker/frames.ts';
import { createLines } from '../lines.ts';
import { tryJson } from '../../util/json.ts';

/** The helper's command line. Python's isolated mode (`-I`) ignores modules that the container's user has installed. */
export const runnerCommand = ['python3', '-I', '-c', readFileSync(join(import.meta.dirname, 'run-commands.py'), 'utf8')] as const;

/** In characters. Container output is untrusted, so a longer response is dropped. */
const maxLineLength = 16 * 1024 ** 2;

export class CommandRunner {
  readonly #stream: Duplex;
  readonly #pending = new Map<number, PromiseWithResolvers<ExecResult>>();
  #lastId = 0;
  /** Resolves once the helper accepts commands. Rejects if it cannot run in that container. */
  readonly ready: Promise<void>;
  #resolveReady!: () => void;

  /**
   * @param stream the attached standard input and output of `runnerCommand`
   * @param onEnd called once, when the stream closes
   */
  constructor(stream: Duplex, onEnd: () => void) {
    this.#stream = stream;
    const lines = createLines(maxLineLength, (line) => this.#handleLine(line));
    const frames = new FrameReader((output, bytes) => {
      if (output === 'stdout') lines.take(bytes.toString('utf8'));
    });
    this.ready = new Promise((resolve, reject) => {
      this.#resolveReady = resolve;
      stream.on('data', (bytes: Buffer) => frames.read(bytes));
      stream.on('error', () => undefined);
      stream.on('close', () => {
        onEnd();
        const ended = new RegentError('REGENT_DOCKER', 'the container or its command runner exited');
        reject(ended);
        for (const pending of this.#pending.values()) pending.reject(ended);
        this.#pending.clear();
      });
    });
    // `ready` may never be awaited; avoid an unhandled rejection.
    this.ready.catch(() => undefined);
  }

  /** @throws {RegentError} `REGENT_DOCKER` if the command does not exit within `timeoutMs`; the helper then kills it */
  run(command: readonly string[], timeoutMs: number): Promise<ExecResult> {
    const id = (this.#lastId += 1);
    const pending = Promise.withResolvers<ExecResult>();
    const timer = setTimeout(() => {
      this.#pending.delete(id);
      pending.reject(new RegentError('REGENT_DOCKER', `a command in a container timed out after ${timeoutMs / 1_000} s`));
    }, timeoutMs);
    this.#pending.set(id, pending);
    this.#stream.write(`${JSON.stringify({ id, command, seconds: timeoutMs / 1_000 })}\n`);
    return pending.promise.finally(() => clearTimeout(timer));
  }

  close(): void {
    this.#stream.destroy();
  }

  /** Validates each response, because the container's user controls the helper. */
  #handleLine(line: string): void {
    const response = tryJson(line) as Record<string, unknown> | null;
    if (typeof response !== 'object' || response === null) return this.close();
    if (response['ready'] === true) return this.#resolveReady();
    const { id, exitCode, stdout, stderr } = response;
    const pending = this.#pending.get(Number(id));
    if (pending === undefined) return;
    this.#pending.delete(Number(id));
    if (typeof exitCode === 'number' && typeof stdout === 'string' && typeof stderr === 'string')
      pending.resolve({ exitCode, stdout, stderr });
    else pending.reject(new RegentError('REGENT_DOCKER', 'a container returned an invalid command result'));
  }
}
