/** Compares candidates that take turns in one process. It measures CPU time, including garbage collection, to exclude other load. */
import { median } from './median.ts';

export interface Contestant {
  readonly name: string;
  /** Does the work once. */
  readonly pass: () => void;
}

export interface Turns {
  /** The median CPU time of a pass, by name. */
  readonly passMs: Readonly<Record<string, number>>;
  /** The median over all turns of the second's time divided by the first's. */
  readonly ratio: (first: string, second: string) => number;
}

/**
 * @param turnMs the CPU time of each turn
 * @param turns the number of measured turns, which follow the warm-up turns
 */
export function alternate(contestants: readonly Contestant[], { turnMs = 40, turns = 41, warmUp = 10 } = {}): Turns {
  const measured = new Map(contestants.map(({ name }): [string, number[]] => [name, []]));
  for (let turn = -warmUp; turn < turns; turn += 1) {
    for (const { name, pass } of contestants) {
      let passes = 0;
      const before = process.cpuUsage();
      let usedMs = 0;
      do {
        for (let again = 0; again < 10; again += 1) pass();
        passes += 10;
        const { user, system } = process.cpuUsage(before);
        usedMs = (user + system) / 1000;
      } while (usedMs < turnMs);
      if (turn >= 0) measured.get(name)?.push(usedMs / passes);
    }
  }
  const of = (name: string): readonly number[] => measured.get(name) ?? [];
  return {
    passMs: Object.fromEntries(contestants.map(({ name }) => [name, median(of(name))])),
    ratio: (first, second) => median(of(second).map((ms, turn) => ms / (of(first)[turn] ?? NaN))),
  };
}
