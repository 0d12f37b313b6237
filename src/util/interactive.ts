/** Runs programs on this terminal, and defers termination signals until the caller has cleaned up. */
import { spawn, type ChildProcess } from 'node:child_process';
import { constants } from 'node:os';

export interface Terminal {
  /**
   * Runs a program on this terminal, and returns its exit status as a shell would.
   *
   * @param out receives the program's standard output instead of the terminal
   */
  run(program: string, args: readonly string[], out?: (text: string) => void): Promise<number>;
}

const forwardedSignals = ['SIGTERM', 'SIGHUP'] as const;

/**
 * Runs `work` without letting a signal kill this process, so that its `finally` blocks run. SIGTERM and SIGHUP are forwarded to the running
 * program. SIGINT is ignored, because the terminal sends it to the program directly.
 */
export async function withTerminal<T>(work: (terminal: Terminal) => Promise<T>): Promise<T> {
  let child: ChildProcess | null = null;
  let received: NodeJS.Signals | null = null;
  const ignore = (): void => undefined;
  const forward = (signal: NodeJS.Signals): void => {
    received = signal;
    child?.kill(signal);
  };
  process.on('SIGINT', ignore);
  for (const signal of forwardedSignals) process.on(signal, forward);
  try {
    return await work({
      async run(program, args, out) {
        // The signal came before the program was started.
        if (received !== null) return statusOf(null, received);
        return new Promise((resolve, reject) => {
          child = spawn(program, args, { stdio: ['inherit', out === undefined ? 'inherit' : 'pipe', 'inherit'] });
          child.stdout?.setEncoding('utf8').on('data', (text: string) => out?.(text));
          child.on('error', reject);
          child.on('close', (code, signal) => resolve(statusOf(code, signal)));
        });
      },
    });
  } finally {
    process.off('SIGINT', ignore);
    for (const signal of forwardedSignals) process.off(signal, forward);
  }
}

/** Runs one program on this terminal, and resolves to its exit status. */
export function runInteractively(program: string, args: readonly string[], out?: (text: string) => void): Promise<number> {
  return withTerminal((terminal) => terminal.run(program, args, out));
}

function statusOf(code: number | null, signal: NodeJS.Signals | null): number {
  return code ?? (signal === null ? 1 : 128 + constants.signals[signal]);
}
