import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { tryCommand } from '../../src/util/process.ts';

/** Mounts hanging_fuse.py over a folder, and makes every call on it hang. */
export async function mountFrozen(path: string): Promise<AsyncDisposable> {
  const mount = await mountHanging(path);
  await tryCommand('stat', [join(path, 'hang-all')], { timeoutMs: 1_000 });
  return mount;
}

/** Mounts hanging_fuse.py. Disposing of it frees every process that waits for it. */
export async function mountHanging(path: string): Promise<AsyncDisposable> {
  mkdirSync(path, { recursive: true });
  const program = ['python3', '-IBS', join(import.meta.dirname, 'hanging_fuse.py'), path];
  const server = spawn('setpriv', ['--pdeathsig=KILL', ...program], { stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(server, 'exit');
  assert.match(String(await Promise.race([once(server.stdout, 'data'), exited])), /mounted/);
  return {
    async [Symbol.asyncDispose]() {
      server.kill('SIGKILL');
      await exited;
      await tryCommand('umount', ['--lazy', '--no-canonicalize', path]);
    },
  };
}
