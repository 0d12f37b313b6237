/** Runs the command line and long-lived programs for the API tests. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { tryCommand, type CommandResult } from '../../../src/util/process.ts';

export const main = join(import.meta.dirname, '../../../src/bin/regent.ts');

export interface Background {
  readonly output: () => string;
  readonly exited: Promise<number | null>;
  stop(): Promise<unknown>;
}

export function start(program: string, ...args: readonly string[]): Background {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  const exited = once(child, 'close').then(() => child.exitCode);
  return {
    output: () => output,
    exited,
    stop() {
      child.kill();
      const timer = setTimeout(() => child.kill('SIGKILL'), 10_000);
      return exited.finally(() => clearTimeout(timer));
    },
  };
}

export const startRegent = (...args: readonly string[]): Background => start(process.execPath, main, ...args);

export const tryRegent = (...args: readonly string[]): Promise<CommandResult> =>
  tryCommand(process.execPath, [main, ...args], { timeoutMs: 240_000 });

/** Runs a command that must succeed, and returns its output. */
export async function regent(...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await tryRegent(...args);
  assert.equal(exitCode, 0, stdout + stderr);
  return stdout.trim();
}

export async function assertRefused(args: readonly string[], status: number, message: RegExp): Promise<void> {
  const { exitCode, stderr } = await tryRegent(...args);
  assert.match(stderr, message);
  assert.equal(exitCode, status, stderr);
}

export async function freeAddress(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return `127.0.0.1:${port}`;
}
