/** Finds a process's descendants through the host's /proc, across container boundaries (proc(5)). */
import { readdirSync, readFileSync } from 'node:fs';
import { tryRead } from '../util/files.ts';

/** Reads every thread's `children` file, because each lists only the processes that this thread started (proc(5)). */
function childrenOf(pid: number): readonly number[] {
  try {
    return readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
      readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8')
        .trim()
        .split(' ')
        .filter((word) => word !== '')
        .map(Number),
    );
  } catch {
    return [];
  }
}

/** The nearest process that matches, among `pid` and its descendants; `null` if there is none. */
export function findNearest(pid: number, matches: (pid: number) => boolean): number | null {
  for (let generation: readonly number[] = [pid]; generation.length > 0; generation = generation.flatMap(childrenOf)) {
    const found = generation.find(matches);
    if (found !== undefined) return found;
  }
  return null;
}

/** The nearest process named `program` among `pid` and its descendants, or `null`. */
export function findDescendant(pid: number, program: string): number | null {
  return findNearest(pid, (one) => tryRead(`/proc/${one}/comm`)?.trim() === program);
}

/** Field 22 of /proc/PID/stat, which tells a process from a later one with the same pid. `null` if there is no such process. */
export function startTicksOf(pid: number): string | null {
  const stat = tryRead(`/proc/${pid}/stat`);
  return stat?.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? null;
}
