import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { basename } from 'node:path';
import { MachineError } from '../../domain/errors.ts';
import { programEnvironment } from '../../util/program-environment.ts';
import type { RunOptions } from './part.ts';

export interface Outcome {
  /** `null` if the program did not start, or was killed. */
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Waits for a process whose standard output the caller reads. Never rejects. */
export function exitOf(child: ChildProcessWithoutNullStreams, timeoutMs?: number): Promise<Omit<Outcome, 'stdout'>> {
  return new Promise((resolve) => {
    let stderr = '';
    const finish = (status: number | null, reason = ''): void => {
      clearTimeout(timer);
      resolve({ status, stderr: stderr + reason });
    };
    const expire = (): void => {
      child.kill('SIGKILL');
      finish(null, `timed out after ${Number(timeoutMs) / 1000} s`);
    };
    const timer = timeoutMs === undefined ? undefined : setTimeout(expire, timeoutMs);
    child.stderr.setEncoding('utf8').on('data', (chunk: string) => (stderr = (stderr + chunk).slice(-16_384)));
    child.on('error', ({ message }) => finish(null, message)).on('close', (status) => finish(status));
  });
}

export async function outcomeOf(child: ChildProcessWithoutNullStreams, timeoutMs?: number): Promise<Outcome> {
  let stdout = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => (stdout += chunk));
  const exit = await exitOf(child, timeoutMs);
  return { ...exit, stdout };
}

/** The `run` of a part's hooks. */
export async function runProgram(program: string, args: readonly string[], options: RunOptions = {}): Promise<string> {
  const child = spawn(program, args, { env: { ...programEnvironment(), ...options.env } });
  child.stdin.on('error', () => undefined).end(options.input);
  const { status, stdout, stderr } = await outcomeOf(child, options.timeoutMs ?? 60_000);
  if (status === 0) return stdout;
  const command = [basename(program), ...args.filter((arg) => !arg.startsWith('-')).slice(0, 3)].join(' ');
  throw new MachineError(`${command} failed: ${(stderr.trim() || stdout.trim()).slice(-1_500) || `exit status ${status}`}`);
}
