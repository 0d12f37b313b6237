/** Finds and kills processes by cgroup, namespace, folder or exact command line, never by name alone. */
import { readdirSync, readlinkSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { tryRead } from '../../util/files.ts';

/** The pids in the network namespace that is mounted at `path`. */
export function processesIn(path: string): readonly number[] {
  let inode: number;
  try {
    inode = statSync(path).ino;
  } catch {
    return [];
  }
  return allProcesses().filter((pid) => {
    try {
      return readlinkSync(`/proc/${pid}/ns/net`) === `net:[${inode}]`;
    } catch {
      return false;
    }
  });
}

/** Process ids whose command line is exactly this. */
export function processesWithCommandLine(...argv: readonly string[]): readonly number[] {
  const wanted = argv.map((argument) => `${argument}\0`).join('');
  return allProcesses().filter((pid) => tryRead(`/proc/${pid}/cmdline`) === wanted);
}

/** Process ids whose working directory is below this folder. */
export function processesWorkingIn(folder: string): readonly number[] {
  return allProcesses().filter((pid) => {
    try {
      return readlinkSync(`/proc/${pid}/cwd`).startsWith(`${folder}/`);
    } catch {
      return false;
    }
  });
}

/** The file name of a process's executable; `null` if it cannot be read, as after the process has exited. */
export function programOf(pid: number): string | null {
  try {
    return basename(readlinkSync(`/proc/${pid}/exe`));
  } catch {
    return null;
  }
}

function allProcesses(): readonly number[] {
  return readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry))
    .map(Number)
    .filter((pid) => pid !== process.pid && pid !== 1);
}

/** Sends SIGTERM, then SIGKILL after `graceMs`. Resolves when no process is left, or 5 s after the grace period. */
export async function terminateProcesses(find: () => readonly number[], graceMs = 2_000): Promise<void> {
  const endMs = performance.now() + graceMs;
  signal(find(), 'SIGTERM');
  for (;;) {
    const left = find();
    if (left.length === 0 || performance.now() > endMs + 5_000) return;
    // Signal on every pass, because a process may fork while it is being killed.
    if (performance.now() > endMs) signal(left, 'SIGKILL');
    await delay(20);
  }
}

function signal(pids: readonly number[], name: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, name);
    } catch {
      // The process has already exited.
    }
  }
}
