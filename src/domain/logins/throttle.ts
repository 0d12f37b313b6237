/**
 * Decides the order and pace of password checks. Failures delay an attempt, but never lock an account: a guesser slows only its own
 * address, and a browser that has logged in before has a lane of its own (OWASP, "Slow Down Online Guessing Attacks with Device Cookies").
 */

export interface Attempt {
  readonly name: string;
  /** `null` for a browser that has logged in under this name before. */
  readonly address: string | null;
}

/** The pause of all checks after a failure. It bounds the guesses from many addresses, and the CPU time that they take. */
const restMs = 500;
const freeFailures = 3;
const maxBackoffMs = 5_000;
const forgetAfterMs = 15 * 60_000;
const maxWaitingInLane = 2;
const maxWaiting = 32;

const sourceOf = ({ name, address }: Attempt): string => address ?? `browser of ${name}`;
const laneOf = (attempt: Attempt): string => `${sourceOf(attempt)}\n${attempt.name}`;

export class Throttle<A extends Attempt> {
  /** The attempts of each source, and the consecutive failures of each lane. */
  readonly #history = new Map<string, { readonly count: number; readonly lastMs: number }>();
  #waiting: readonly A[] = [];
  #restsUntilMs = 0;

  /**
   * Returns the attempt that must be refused for lack of room. Among equals it is the oldest, or a guesser who keeps the queue full would
   * shut out a user at the same address.
   */
  add(attempt: A): A | undefined {
    const all = [...this.#waiting, attempt];
    const lane = all.filter((other) => laneOf(other) === laneOf(attempt));
    const refused = lane.length > maxWaitingInLane ? lane[0] : this.#inOrder(all.toReversed())[maxWaiting];
    this.#waiting = all.filter((each) => each !== refused);
    return refused;
  }

  /** Removes and returns an attempt that may be checked now. */
  take(nowMs: number): A | undefined {
    const next = nowMs < this.#restsUntilMs ? undefined : this.#inOrder(this.#waiting).find((each) => this.#dueMs(each) <= nowMs);
    this.#waiting = this.#waiting.filter((each) => each !== next);
    return next;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  record(attempt: A, isCorrect: boolean, nowMs: number): void {
    for (const [key, { lastMs }] of this.#history) if (nowMs - lastMs > forgetAfterMs) this.#history.delete(key);
    for (const key of [sourceOf(attempt), laneOf(attempt)]) this.#history.set(key, { count: this.#count(key) + 1, lastMs: nowMs });
    if (isCorrect) this.#history.delete(laneOf(attempt));
    else this.#restsUntilMs = nowMs + restMs;
  }

  #count(key: string): number {
    return this.#history.get(key)?.count ?? 0;
  }

  #inOrder(attempts: readonly A[]): readonly A[] {
    const rank = (each: A): number => (each.address === null ? 0 : 10) + this.#count(sourceOf(each)) + this.#count(laneOf(each));
    return attempts.toSorted((one, other) => rank(one) - rank(other));
  }

  #dueMs(attempt: A): number {
    const { count = 0, lastMs = 0 } = this.#history.get(laneOf(attempt)) ?? {};
    return count < freeFailures ? 0 : lastMs + Math.min(1_000 * 2 ** (count - freeFailures), maxBackoffMs);
  }
}
