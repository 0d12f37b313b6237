/** Finds and kills processes by cgroup, namespace, folder or exact command line, never by name alone. */
import { readdirSync, readlinkSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { tryRead } from '../../../util/files.ts';
import { attempt } from '../../../util/attempt.ts';

/** The pids in the network namespace that is mounted at `path`. */
export function processesIn(path: string): readonly number[] {
  const inode = attempt(() => statSync(path).ino);
  return inode === null ? [] : allProcesses().filter((pid) => procLink(pid, 'ns/net') === `net:[${inode}]`);
}

/** Process ids whose command line is exactly this. */
export function processesWithCommandLine(...argv: readonly string[]): readonly number[] {
  const wanted = argv.map((argument) => `${argument}\0`).join('');
  return allProcesses().filter((pid) => tryRead(`/proc/${pid}/cmdline`) === wanted);
}

/** Process ids whose working directory is below this folder. */
export function processesWorkingIn(folder: string): readonly number[] {
  return allProcesses().filter((pid) => procLink(pid, 'cwd')?.startsWith(`${folder}/`));
}

/** The file name of a process's executable; `null` if it cannot be read, as after the process has exited. */
export function programOf(pid: number): string | null {
  const executable = procLink(pid, 'exe');
  return executable === null ? null : basename(executable);
}

const procLink = (pid: number, link: string): string | null => attempt(() => readlinkSync(`/proc/${pid}/${link}`));

function allProcesses(): readonly number[] {
  return readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry))
    .map(Number)
    .filter((pid) => pid !== process.pid && pid !== 1);
}

/** Sends SIGTERM, then SIGKILL after `graceMs`. Resolves when no process is left, or 5 s after the grace period. */
export async function terminateProcesses(find: () => readonly number[], graceMs = 2_000): Promise<void> {
  const endMs = performance.now() + graceMs;
  signalAll(find(), 'SIGTERM');
  for (;;) {
    const left = find();
    if (left.length === 0 || performance.now() > endMs + 5_000) return;
    // Signal on every pass, because a process may fork while it is being killed.
    if (performance.now() > endMs) signalAll(left, 'SIGKILL');
    await delay(20);
  }
}

/** Ignores the processes that have already exited. */
export function signalAll(pids: Iterable<number>, name: NodeJS.Signals): void {
  for (const pid of pids) attempt(() => process.kill(pid, name));
}
