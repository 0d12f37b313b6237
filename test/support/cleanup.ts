/** Cleanup of the host that does not depend on the test's process. An interrupted test often dies of EPIPE, without an `exit` event. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';

/**
 * Runs a shell script when this process has ended in any way, or earlier when the returned function is called.
 *
 * @param args the script's positional parameters
 */
export function scheduleCleanup(script: string, args: readonly string[]): () => Promise<void> {
  // Detached, so that a signal to the process group does not reach it.
  const child = spawn('sh', ['-c', `read -r _; ${script}`, 'sh', ...args], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  const exited = once(child, 'exit');
  for (const handle of [child, child.stdin as Socket]) handle.unref();
  return async () => {
    child.ref();
    child.stdin.end();
    await exited;
  };
}
