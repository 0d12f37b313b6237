/**
 * The fault schedule of a simulation run. It is generated from the seed in advance, so that it can be printed, shrunk and replayed. Each
 * fault has its own seed, so omitting one does not change the random choices of the others.
 */
import { Random } from '../../../src/sim/random.ts';

/** One fault injection. `atMs` is virtual time since the start of the run. */
export interface ScheduledFault {
  readonly atMs: number;
  readonly fault: string;
  readonly seed: number;
}

/** A period of faults, followed by a period in which the cluster must converge. */
export interface Round {
  readonly strikes: readonly ScheduledFault[];
  /** When all faults are lifted. */
  readonly overMs: number;
  /** When the next round begins. The cluster must become healthy before then, and stay healthy. */
  readonly endMs: number;
}

export interface Schedule {
  readonly seed: number;
  readonly size: number;
  readonly agents: number;
  readonly gateways: number;
  readonly standbys: number;
  readonly rounds: readonly Round[];
  /** Faults that are injected during the teardown. Their times are relative to its start. */
  readonly last: readonly ScheduledFault[];
}

export interface ScheduleOptions {
  readonly seed: number;
  /** Names of the faults to draw from. */
  readonly among: readonly string[];
  /** Number of containers. Default: 3, 5 or 7, depending on the seed. */
  readonly size?: number | undefined;
  readonly rounds?: number | undefined;
  /** Number of faults per round, if they fit into it. Default: random. */
  readonly strikes?: number | undefined;
}

/** Faults occur only in the first part of a round. The rest is long enough for the longest timeout, that of a launch (60 s). */
const roundMs = 300_000;
const faultsUntilMs = 115_000;
/** Approximate time that a cluster takes to form. Most runs inject their first fault after it. */
const formingMs = 20_000;
/** Mean interval between faults. It is shortened if the faults would not fit into the round. */
const meanIntervalMs = 4_500;
const maxUsualFaults = 8;
const maxBurstFaults = 30;
/** A recovery fails only if several of these overlap, which a uniform draw from all faults almost never produces. */
const quorumFaults = [
  'kill-majority',
  'crash-survivor',
  'power-loss',
  'lag-member',
  'restart-lagging-survivors',
  'interrupt-recovery',
  'power-cut-hosts',
  'power-cut-survivor',
  'power-cut-host',
  'partition-host',
];

export function drawSchedule({ seed, among, size, rounds = 2, strikes }: ScheduleOptions): Schedule {
  // The seed differs from the world's, or the first faults would correlate with the world's first delays.
  const random = new Random(seed ^ 0x5eed);
  // These faults start a daemon, which after a teardown would correctly create a new cluster.
  const teardownFaults = among.filter((name) => !['second-daemon', 'power-loss', 'interrupt-recovery'].includes(name));
  const favoured = among.filter((name) => quorumFaults.includes(name));
  return {
    seed,
    size: size ?? random.pick([3, 3, 3, 5, 7]),
    agents: random.pick([3, 3, 4, 5]),
    gateways: random.pick([1, 1, 3]),
    standbys: random.pick([0, 0, 2]),
    rounds: Array.from({ length: rounds }, (_, k) => {
      const beginMs = k * roundMs;
      const drawn: ScheduledFault[] = [];
      let atMs = beginMs + (k === 0 && random.chance(0.8) ? formingMs : 0);
      // One round in five has a burst of faults, which overlap and interrupt each other's repair.
      const count = strikes ?? (random.chance(0.2) ? random.int(maxUsualFaults + 1, maxBurstFaults) : random.int(1, maxUsualFaults));
      const lastMs = beginMs + faultsUntilMs - 10_000;
      const pace = Math.min(1, (lastMs - atMs) / (count * meanIntervalMs));
      // One round in four takes half of its faults from those that endanger the quorum.
      const targetsQuorum = favoured.length > 0 && random.chance(0.25);
      while (drawn.length < count) {
        // Most intervals are short, so that a fault often hits the repair of the previous one.
        atMs += Math.ceil(pace * (random.chance(0.7) ? random.int(1, 3_000) : random.int(3_000, 20_000)));
        if (atMs > lastMs) break;
        drawn.push({ atMs, fault: random.pick(targetsQuorum && random.chance(0.5) ? favoured : among), seed: random.int(1, 0x7fff_ffff) });
      }
      return { strikes: drawn, overMs: beginMs + faultsUntilMs, endMs: beginMs + roundMs };
    }),
    last:
      teardownFaults.length > 0 && random.chance(0.5)
        ? [{ atMs: random.int(0, 300), fault: random.pick(teardownFaults), seed: random.int(1, 0x7fff_ffff) }]
        : [],
  };
}

export function strikesOf({ rounds, last }: Schedule): readonly ScheduledFault[] {
  return [...rounds.flatMap(({ strikes }) => strikes), ...last];
}

/** A copy of the schedule that keeps only the given faults. */
export function withStrikes(schedule: Schedule, strikes: readonly ScheduledFault[]): Schedule {
  return {
    ...schedule,
    last: schedule.last.filter((strike) => strikes.includes(strike)),
    rounds: schedule.rounds.map((round) => ({ ...round, strikes: round.strikes.filter((strike) => strikes.includes(strike)) })),
  };
}
