/** Polls only while something happens, so that an idle notebook causes no requests. */
const shortestPauseMs = 150;
const pauseMs = 1000;
/**
 * The number of polls after the last activity. The kernel does not broadcast an input request, an execute reply or the loss of its
 * container, but these follow a message that it does broadcast.
 */
const extraPolls = 3;

export class Poller {
  readonly #poll: () => Promise<boolean>;
  #left = 0;
  #isRunning = false;
  #isWoken = false;

  /** @param poll resolves to whether more is expected */
  constructor(poll: () => Promise<boolean>) {
    this.#poll = poll;
  }

  wake(): void {
    this.#left = extraPolls;
    this.#isWoken = true;
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#left-- > 0) {
      this.#isWoken = false;
      const startMs = performance.now();
      if (await this.#poll().catch(() => true)) this.#left = extraPolls;
      // The pause grows with the duration of the poll, so that a large output is rendered less often.
      await sleep(shortestPauseMs + Math.min(performance.now() - startMs, pauseMs));
      while (!this.#isWoken && performance.now() < startMs + pauseMs) await sleep(shortestPauseMs);
    }
    this.#isRunning = false;
  }
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
