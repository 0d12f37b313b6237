/**
 * Inter-process locks based on flock(2), so the kernel releases them when their holder dies. Only root can enter their folder, so other
 * accounts cannot take them. The holder deletes the lock file on release.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fstatSync, ftruncateSync, mkdirSync, openSync, rmSync, statSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { MachineError, RegentError } from '../domain/errors.ts';
import { removeIfEmpty, tryRead } from './files.ts';
import { programEnvironment } from './program-environment.ts';
import { attempt } from './attempt.ts';

/** How long `up` and `down` wait for the cluster's lock, which the upkeep service holds during a repair. */
export const upkeepLockWaitMs = 3_000;

/** The host-wide lock, which guards address allocation and resources shared by all clusters. It is not a valid cluster name. */
export const machineLock = 'the whole machine';

/** Hidden, because every other folder in /run/regent is a cluster. */
const locks = '/run/regent/.locks';

/**
 * Runs `work` while holding the named lock.
 *
 * @param folder the folder of the lock files
 *
 * @throws {RegentError} `REGENT_BUSY`, naming the holder, if the lock is not free within `waitMs`
 */
export async function withLock<T>(lock: string, waitMs: number, work: () => Promise<T>, folder = locks): Promise<T> {
  const path = join(folder, lock);
  const endMs = performance.now() + waitMs;
  for (;;) {
    const file = open(path);
    try {
      if (!(await flock(file, Math.max(0, endMs - performance.now())))) {
        throw new RegentError('REGENT_BUSY', `another regent (process ${holderOf(path)}) holds the lock on ${lock}`, {
          next: 'Wait for it to finish, or stop it, then try again.',
        });
      }
      // Retry if the previous holder deleted the file: locking it would not exclude a process that creates a new one.
      if (!isAt(path, file)) continue;
      ftruncateSync(file);
      writeSync(file, String(process.pid), 0);
      try {
        return await work();
      } finally {
        rmSync(path, { force: true });
      }
    } finally {
      closeSync(file);
      for (const empty of [folder, dirname(folder)]) removeIfEmpty(empty);
    }
  }
}

function open(path: string): number {
  for (;;) {
    try {
      mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      return openSync(path, 'a+', 0o600);
    } catch (error) {
      // Another process removed the empty folder when it released its lock.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') continue;
      throw new MachineError(`cannot create the lock ${path}: ${String(error)}`, { cause: error, next: 'Run it as root.' });
    }
  }
}

/** Locks an open file with flock(1). The lock belongs to the open file description, so it outlives the child process. */
export async function flock(file: number, waitMs: number): Promise<boolean> {
  const child = spawn('flock', ['--exclusive', ...(waitMs === Infinity ? [] : ['--wait', (waitMs / 1_000).toFixed(3)]), '3'], {
    stdio: ['ignore', 'ignore', 'ignore', file],
    env: programEnvironment(),
  });
  await once(child, 'close');
  // Only status 1 means that the lock is held.
  if (child.exitCode !== 0 && child.exitCode !== 1) throw new MachineError(`flock failed (${child.signalCode ?? child.exitCode})`);
  return child.exitCode === 0;
}

function isAt(path: string, file: number): boolean {
  return attempt(() => statSync(path).ino === fstatSync(file).ino) ?? false;
}

const holderOf = (path: string): string => tryRead(path) || 'unknown';
