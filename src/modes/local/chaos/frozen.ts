import { constants } from 'node:os';
import { signalAll } from '../host/processes.ts';

/** Tracks the processes that were sent SIGSTOP, and resumes them on `thaw`, at exit, or on SIGHUP, SIGINT or SIGTERM. */
export class Frozen {
  readonly #pids = new Set<number>();
  #isWatched = false;

  signal(pid: number, signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
    process.kill(pid, signal);
    if (signal !== 'SIGSTOP') return void this.#pids.delete(pid);
    this.#pids.add(pid);
    if (this.#isWatched) return;
    this.#isWatched = true;
    process.once('exit', () => this.thaw());
    for (const interruption of ['SIGHUP', 'SIGINT', 'SIGTERM'] as const)
      process.once(interruption, () => process.exit(128 + constants.signals[interruption]));
  }

  thaw(): void {
    signalAll(this.#pids, 'SIGCONT');
    this.#pids.clear();
  }
}
