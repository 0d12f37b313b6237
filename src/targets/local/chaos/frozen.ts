/** Tracks the processes that were sent SIGSTOP, and resumes them on `thaw`, SIGINT or SIGTERM. */
export class Frozen {
  readonly #pids = new Set<number>();
  #isWatched = false;

  signal(pid: number, signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
    process.kill(pid, signal);
    if (signal !== 'SIGSTOP') return void this.#pids.delete(pid);
    this.#pids.add(pid);
    if (this.#isWatched) return;
    this.#isWatched = true;
    for (const [interruption, status] of [
      ['SIGINT', 130],
      ['SIGTERM', 143],
    ] as const)
      process.once(interruption, () => {
        this.thaw();
        process.exit(status);
      });
  }

  thaw(): void {
    for (const pid of this.#pids) {
      try {
        process.kill(pid, 'SIGCONT');
      } catch {
        // The process has already exited.
      }
    }
    this.#pids.clear();
  }
}
