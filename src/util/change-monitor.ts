/** Lets a periodic check skip its work while the kernel reports no change. If monitoring fails, every check runs. */
import { spawn } from 'node:child_process';

type Command = readonly string[];

export const nftMonitor: Command = ['nft', 'monitor'];
/** @param objects as in ip-monitor(8) */
export const ipMonitor = (...objects: readonly string[]): Command => ['ip', '-oneline', 'monitor', ...objects];

/**
 * Returns a function that tells whether anything may have changed since its previous call.
 *
 * @param commands programs that print something for each change. They are killed when this process exits
 * @param maxQuietMs a change is assumed after this time, because the kernel does not announce every setting
 */
export function monitorChanges(commands: readonly Command[], maxQuietMs = 90_000): () => boolean {
  const running = new Set<Command>();
  let hasChanged = false;
  let checkedAtMs = performance.now();

  const start = (command: Command): void => {
    running.add(command);
    const monitor = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], { stdio: ['ignore', 'pipe', 'pipe'] });
    monitor.on('error', () => running.delete(command)).on('exit', () => running.delete(command));
    // Lost notifications are reported on standard error.
    for (const output of [monitor.stdout, monitor.stderr]) output.on('data', () => (hasChanged = true));
  };

  return () => {
    const stopped = commands.filter((command) => !running.has(command));
    const isDue = hasChanged || stopped.length > 0 || performance.now() - checkedAtMs >= maxQuietMs;
    for (const command of stopped) start(command);
    // A new monitor misses changes until it has subscribed, so the next check runs too.
    hasChanged = stopped.length > 0;
    if (isDue) checkedAtMs = performance.now();
    return isDue;
  };
}
