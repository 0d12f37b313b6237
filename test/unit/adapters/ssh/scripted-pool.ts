/** A fake connection pool that records the SSH adapter's requests, and returns scripted responses. */
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { SshConnection, SshResult } from '../../../../src/adapters/ssh/connection.ts';
import type { Credentials } from '../../../../src/adapters/ssh/credentials.ts';
import type { ConnectionPool } from '../../../../src/adapters/ssh/pool.ts';
import { script } from '../../../../src/adapters/ssh/scripts.ts';

export const node = { taskId: 'task', address: '127.0.0.1' };
export const { signal } = new AbortController();

type Answer = string | null | Partial<SshResult> | ((signal: AbortSignal) => Promise<string>);

const scripts = readdirSync(join(import.meta.dirname, '../../../../image/commands')).map((file) => basename(file, '.sh'));

/** A script's name and first argument, or the text of another command. */
export function nameOf(command: string): string {
  const name = scripts.find((candidate) => command.includes(script(candidate).replace(/.*/, '')));
  return name === undefined ? command : `${name} ${/^set -- '([^']*)'/.exec(command)?.[1] ?? ''}`.trim();
}

/** @param answers by script, or by `ask LINE` for Jupyter's control socket. The last answer of a list repeats. */
export function scriptedPool(answers: Readonly<Record<string, readonly Answer[]>> = {}) {
  const calls: string[] = [];
  const inputs: string[] = [];
  const follows: { readonly name: string; readonly onLine: (line: string) => void; readonly onEnd: (why: string) => void }[] = [];
  const answer = (call: string, until: AbortSignal, input = ''): Promise<unknown> => {
    if (calls.length > 40) throw new Error(`endless: ${calls.join(', ')}`);
    const list = answers[call] ?? [''];
    const next = list[Math.min(calls.filter((earlier) => earlier === call).length, list.length - 1)];
    calls.push(call);
    inputs.push(input);
    return typeof next === 'function' ? next(until) : Promise.resolve(next);
  };
  const connection: Pick<SshConnection, 'ask' | 'run' | 'follow'> = {
    ask: (_, line, until) => answer(`ask ${line}`, until) as Promise<string | null>,
    run: async (command, options) => ({
      exitCode: 0,
      stdout: '',
      stderr: '',
      ...((await answer(nameOf(command), options.signal, options.stdin)) as object),
    }),
    follow(command, onLine, onEnd) {
      follows.push({ name: nameOf(command), onLine, onEnd });
      return { stop: () => void calls.push('stop following') };
    },
  };
  const pool = {
    connection: () => Promise.resolve(connection),
    pin: (_: unknown, fingerprint: string) => answer(`pin ${fingerprint}`, signal),
    run: (_: unknown, _operation: string, command: string, until: AbortSignal, input?: string) => answer(nameOf(command), until, input),
  } as unknown as ConnectionPool;
  /** A repair finds modified files if its answer is not empty. */
  const credentials = {
    repair: async () => (await answer('repair', signal)) !== '',
    reinstall: () => answer('reinstall', signal),
  } as unknown as Credentials;
  return { pool, credentials, calls, inputs, follows };
}

/** A response that never arrives. */
export const hangs = (until: AbortSignal): Promise<string> =>
  new Promise((_, reject) => {
    // The timer of AbortSignal.timeout does not keep the process alive.
    const timer = setTimeout(() => undefined, 60_000);
    until.addEventListener('abort', () => (clearTimeout(timer), reject(new Error('cancelled'))));
  });
