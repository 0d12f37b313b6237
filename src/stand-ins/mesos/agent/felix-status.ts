/** Reads Felix's endpoint status files. A task should be reported as running only once Felix enforces its policy. */
import { existsSync, readdirSync, watch } from 'node:fs';

const timeoutMs = 5_000;

/** Waits for the endpoint's status file. Resolves to false on timeout, and to true at once if Felix has no status folder. */
export async function isProgrammed(folder: string, cniId: string): Promise<boolean> {
  if (!existsSync(folder)) return true;
  const hasStatusFile = (): boolean => readdirSync(folder, { recursive: true }).some((name) => String(name).includes(cniId));
  if (hasStatusFile()) return true;
  return new Promise((resolve) => {
    const done = (result: boolean): void => {
      watcher.close();
      clearTimeout(deadline);
      resolve(result);
    };
    const deadline = setTimeout(() => done(false), timeoutMs);
    const watcher = watch(folder, { recursive: true }, () => {
      if (hasStatusFile()) done(true);
    });
    if (hasStatusFile()) done(true);
  });
}
