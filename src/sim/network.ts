/**
 * The simulated network: partitions, latency and message loss. The response to an executed request can be lost, in which case the caller
 * sees only a timeout.
 */
import { RegentError } from '../domain/errors.ts';
import type { Random } from './random.ts';
import { quiet, type TimerId, type VirtualClock } from './virtual-clock.ts';

/** A network endpoint, such as `daemon-1`, `mesos`, `agent2` or a task id. */
export type Place = string;

export interface CallOptions {
  readonly timeoutMs: number;
  /** The error code for a timeout or a cancellation. */
  readonly code: `REGENT_${string}`;
  readonly signal?: AbortSignal;
}

/** The local clock of a place. It may drift, and its timers do not fire while the place is frozen. */
export interface PlaceClock {
  now(): number;
  setTimeout(fire: () => unknown, delayMs: number): TimerId;
  clearTimeout(id: TimerId): void;
}

export class Network {
  readonly #clock: VirtualClock;
  readonly #random: Random;
  readonly #dead = new Set<Place>();
  readonly #parents = new Map<Place, Place>();
  /** For each frozen place, the timers and messages that are deferred until it resumes. */
  readonly #held = new Map<Place, (() => unknown)[]>();
  readonly #drifts = new Map<Place, number>();
  /** Called before each `send`. It may kill the sender, in which case the message is not sent. */
  onSend: ((from: Place) => void) | null = null;
  /** `from>to` for each direction that is cut. */
  readonly #cuts = new Set<string>();
  /** Probability that a message is lost. */
  loss = 0;
  /** Maximum latency of one message. */
  slowestMs = 4;

  constructor(clock: VirtualClock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Locates `child` on the host `parent`, so that a partition of the host also affects it. */
  place(child: Place, parent: Place | null): void {
    if (parent === null) this.#parents.delete(child);
    else this.#parents.set(child, parent);
  }

  /** Marks a place as dead: it never sends or receives again. */
  end(place: Place): void {
    this.#dead.add(place);
  }

  isDead(place: Place): boolean {
    return this.#dead.has(place);
  }

  /** Simulates SIGSTOP: the process does nothing, and messages to it queue in its sockets. */
  freeze(place: Place): void {
    if (!this.#held.has(place)) this.#held.set(place, []);
  }

  /** Simulates SIGCONT: the deferred timers and messages run at once, in order. */
  wake(place: Place): void {
    const held = this.#held.get(place) ?? [];
    this.#held.delete(place);
    for (const act of held) this.#clock.setTimeout(() => this.#happen(place, act), 0);
  }

  isFrozen(place: Place): boolean {
    return this.#held.has(place);
  }

  /** @param fraction 0.02 for a clock that runs 2 % slow */
  drift(place: Place, fraction: number): void {
    this.#drifts.set(place, fraction);
  }

  clockOf(place: Place): PlaceClock {
    const rate = 1 + (this.#drifts.get(place) ?? 0);
    const clock = this.#clock;
    return {
      now: () => clock.now() / rate,
      setTimeout: (fire, delayMs) => {
        const timer = clock.setTimeout(() => this.#happen(place, fire, timer), delayMs * rate);
        return timer;
      },
      clearTimeout: (id) => clock.clearTimeout(id),
    };
  }

  /**
   * Runs `act` at a place. It is deferred while the place is frozen, and dropped if the place is dead.
   *
   * @param timer the timer that triggered `act`; an earlier deferred action may still clear it
   */
  #happen(place: Place, act: () => unknown, timer?: TimerId): unknown {
    if (this.#dead.has(place)) return quiet;
    if (this.#held.size > 0) {
      const held = this.#held.get(place);
      if (held !== undefined) {
        held.push(timer === undefined ? act : () => (this.#clock.isCleared(timer) ? quiet : act()));
        return quiet;
      }
    }
    return act();
  }

  /** Cuts both directions between a place and one other, or all others (`*`). */
  cut(a: Place, b: Place = '*'): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  cutOneWay(from: Place, to: Place): void {
    this.#cuts.add(`${from}>${to}`);
  }

  heal(a: Place, b: Place = '*'): void {
    this.#cuts.delete(`${a}>${b}`);
    this.#cuts.delete(`${b}>${a}`);
  }

  healAll(): void {
    this.#cuts.clear();
    for (const place of this.#held.keys()) this.wake(place);
    this.loss = 0;
    this.slowestMs = 4;
  }

  reaches(from: Place, to: Place): boolean {
    if (this.#dead.has(from) || this.#dead.has(to)) return false;
    if (from === to || this.#cuts.size === 0) return true;
    const ends = [this.#chain(from), this.#chain(to)] as const;
    // A partition of a host does not separate two places on that host.
    const froms = ends[0].filter((place) => !ends[1].includes(place));
    const tos = ends[1].filter((place) => !ends[0].includes(place));
    return (
      !froms.some((a) => this.#cuts.has(`${a}>*`) || tos.some((b) => this.#cuts.has(`${a}>${b}`))) &&
      !tos.some((b) => this.#cuts.has(`*>${b}`))
    );
  }

  /** Sends one message. Reachability and loss are evaluated at its arrival time. */
  send(from: Place, to: Place, arrive: () => unknown): void {
    if (this.#dead.has(from)) return;
    if (this.onSend !== null) {
      this.onSend(from);
      if (this.#dead.has(from)) return;
    }
    this.#clock.setTimeout(
      () => (this.reaches(from, to) && !(this.loss > 0 && this.#random.chance(this.loss)) ? this.#happen(to, arrive) : quiet),
      this.#random.int(1, this.slowestMs),
    );
  }

  /** Sends a message on an ordered stream, as in TCP: loss only delays it. Calls `broken` if the receiver is unreachable. */
  stream(from: Place, to: Place, after: { atMs: number }, arrive: () => unknown, broken: () => unknown): void {
    const lostMs = this.loss > 0 && this.#random.chance(this.loss) ? this.#random.int(200, 600) : 0;
    after.atMs = Math.max(after.atMs, this.#clock.now() + lostMs + this.#random.int(1, this.slowestMs));
    this.#clock.setTimeout(() => (this.reaches(from, to) ? this.#happen(to, arrive) : broken()), after.atMs - this.#clock.now());
  }

  /** Sends a request and awaits its response. If the caller is dead or dies meanwhile, the promise never settles. */
  call<T>(from: Place, to: Place, serve: () => T | Promise<T>, { timeoutMs, code, signal }: CallOptions): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      if (this.#dead.has(from)) return;
      let settled = false;
      const settle = (how: () => void): void => {
        if (settled || this.#dead.has(from)) return;
        settled = true;
        clock.clearTimeout(limit);
        how();
      };
      const clock = this.clockOf(from);
      const limit = clock.setTimeout(
        () => settle(() => reject(new RegentError(code, `${to} did not answer ${from} within ${timeoutMs} ms`))),
        timeoutMs,
      );
      signal?.addEventListener('abort', () => settle(() => reject(new RegentError(code, 'the request was cancelled'))));
      const answer = (how: () => void): void => this.send(to, from, () => settle(how));
      this.send(from, to, () => {
        new Promise<T>((done) => {
          done(serve());
        }).then(
          (value) => answer(() => resolve(value)),
          (error: unknown) => answer(() => reject(error instanceof Error ? error : new Error(String(error)))),
        );
      });
    });
  }

  /**
   * Sends a request to several places, and resolves with the responses once all have arrived or `timeoutMs` has passed. This is an idle
   * cluster's most frequent operation, so it avoids a promise per request.
   *
   * @param serve returns the response, or `null` for none
   * @param isEnough whether the responses so far suffice to resolve early
   */
  gather<T>(
    from: Place,
    to: readonly Place[],
    serve: (place: Place) => T | null,
    timeoutMs: number,
    isEnough: (answers: readonly T[]) => boolean = () => false,
  ): Promise<readonly T[]> {
    return new Promise((resolve) => {
      if (this.#dead.has(from)) return;
      const answers: (T | null)[] = to.map(() => null);
      let missing = to.length;
      const clock = this.clockOf(from);
      const done = (): void => {
        clock.clearTimeout(limit);
        if (!this.#dead.has(from)) resolve(answers.filter((answer) => answer !== null));
      };
      const limit = clock.setTimeout(done, timeoutMs);
      if (missing === 0) return done();
      to.forEach((place, k) => {
        this.send(from, place, () => {
          const answer = serve(place);
          if (answer === null) return quiet;
          this.send(place, from, () => {
            if (missing === 0 || answers[k] !== null) return quiet;
            answers[k] = answer;
            missing -= 1;
            if (missing > 0 && !isEnough(answers.filter((each) => each !== null))) return quiet;
            missing = 0;
            return done();
          });
          return quiet;
        });
      });
    });
  }

  #chain(place: Place): readonly Place[] {
    const parent = this.#parents.get(place);
    return parent === undefined ? [place] : [place, ...this.#chain(parent)];
  }
}
