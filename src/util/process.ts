/** Runs child processes and collects their output. */
import { spawn, type ChildProcess } from 'node:child_process';
import { MachineError } from '../domain/errors.ts';
import { programEnvironment } from './program-environment.ts';

export interface CommandResult {
  /** -1 if the program did not start, or was killed. */
  readonly exitCode: number;
  readonly stdout: string;
  /** The last MiB. If the program did not start or timed out, it ends with the reason. */
  readonly stderr: string;
}

export interface CommandOptions {
  readonly input?: string | undefined;
  /** Default: one minute. `Infinity` disables the timeout. */
  readonly timeoutMs?: number | undefined;
  /** The complete environment. Default: `programEnvironment()`. */
  readonly env?: NodeJS.ProcessEnv;
  /** The program is killed if it prints more characters than this. Default: 64 Mi. */
  readonly maxStdout?: number;
}

const maxStderr = 2 ** 20;

/** Waits for a process whose standard output the caller reads. Never rejects. */
export function exitOf(child: ChildProcess, timeoutMs = Infinity): Promise<Omit<CommandResult, 'stdout'>> {
  return new Promise((resolve) => {
    let stderr = '';
    const finish = (exitCode: number | null, reason = ''): void => {
      clearTimeout(timer);
      resolve({ exitCode: exitCode ?? -1, stderr: stderr + reason });
    };
    const timer = timeoutMs === Infinity ? undefined : setTimeout(() => abort(child, `timed out after ${timeoutMs / 1000} s`), timeoutMs);
    child.on('error', ({ message }) => finish(null, message)).on('close', (exitCode) => finish(exitCode));
    // A child has no streams if this process has run out of file descriptors.
    child.stderr?.setEncoding('utf8').on('data', (chunk: string) => (stderr = (stderr + chunk).slice(-maxStderr)));
  });
}

/** Kills a process without waiting for it: it may be blocked in the kernel, and its own children may hold the pipes open. */
function abort(child: ChildProcess, reason: string): void {
  child.kill('SIGKILL');
  child.stdout?.destroy();
  child.stderr?.destroy();
  child.emit('error', new Error(reason));
}

/** Writes the input to a process, and collects its output until it exits. Never rejects. */
export async function resultOf(child: ChildProcess, options: Omit<CommandOptions, 'env'> = {}): Promise<CommandResult> {
  const { input, timeoutMs = 60_000, maxStdout = 64 * 2 ** 20 } = options;
  let stdout = '';
  child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
    if (stdout.length + chunk.length > maxStdout) abort(child, 'too much output');
    else stdout += chunk;
  });
  // Ignore EPIPE: if the program exits before it has read its input, its exit code reports the failure.
  child.stdin?.on('error', () => undefined).end(input);
  const exit = await exitOf(child, timeoutMs);
  return { ...exit, stdout };
}

/** Runs a program, and resolves whatever its exit code is. */
export async function tryCommand(program: string, args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
  return resultOf(spawn(program, args, { env: options.env ?? programEnvironment() }), options);
}

/** Runs a program and returns its standard output. @throws {MachineError} unless it exits with 0 */
export async function command(program: string, args: readonly string[], options: CommandOptions = {}): Promise<string> {
  const { exitCode, stdout, stderr } = await tryCommand(program, args, options);
  if (exitCode === 0) return stdout;
  throw new MachineError(`${program} ${args.slice(0, 6).join(' ')} failed (${exitCode}): ${(stderr.trim() || stdout.trim()).slice(-600)}`);
}
