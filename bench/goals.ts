/**
 * What the benchmarks' figures are judged against. A **goal** is what the project aims for, and is reported as met or missed. A **guard**
 * detects a regression, and decides the exit status. Lower figures are better. Never relax a goal because it is missed.
 */

interface Limits {
  /** A unit that starts with × makes the figure a ratio to the baseline that it names. */
  readonly unit: string;
  /** The figure that release 0.4.0 recorded; `null` if it lacked the feature. */
  readonly released: number | null;
  readonly goal: number;
  /** The released figure (or a newer feature's first one) plus noise, or the goal if that allows more. */
  readonly guard: number;
}

export const limits = {
  'servers.usable': { unit: 's', released: 5.49, goal: 8, guard: 8 },
  'servers.voters': { unit: 's', released: 19.24, goal: 30, guard: 30 },
  // On a slower machine, the servers saturate its cores, and 0.4.0 takes about 2. Runs of the same code differ by 0.4.
  'servers.killedLeader': { unit: '× local', released: 1.8, goal: 1.5, guard: 3 },
  // With the stand-in for Mesos, the local cluster takes half the time, which raises the ratio.
  'servers.killedLeaderOnStandIn': { unit: '× local', released: 4.09, goal: 1.5, guard: 4.5 },
  'failover.leader': { unit: '× Swarm', released: 0.17, goal: 0.25, guard: 0.25 },
  // On a slower machine, 0.4.0 takes 0.14.
  'failover.spread': { unit: '× Swarm', released: 0.12, goal: 0.15, guard: 0.2 },
  'release.save': { unit: '× release 0.4.0', released: 1, goal: 1.1, guard: 1.3 },
  'release.cell': { unit: '× release 0.4.0', released: 1, goal: 1.1, guard: 1.3 },
  'release.print': { unit: '× release 0.4.0', released: 1, goal: 1.1, guard: 1.3 },
  'release.failover': { unit: '× release 0.4.0', released: 1, goal: 1.05, guard: 1.3 },
  'release.idle': { unit: '× release 0.4.0', released: 1, goal: 1.05, guard: 1.3 },
  'release.memory': { unit: '× release 0.4.0', released: 1, goal: 1.05, guard: 1.1 },
  'incidents.open': { unit: 's', released: null, goal: 1, guard: 2.5 },
  'incidents.memory': { unit: '× without summaries', released: 1, goal: 1, guard: 1.3 },
  // Runs differ between 1.2 and 1.5.
  'incidents.cpu': { unit: '× without summaries', released: null, goal: 1.05, guard: 1.8 },
  // 0.4.0 had only the token.
  'logins.request': { unit: '× the token', released: 1, goal: 1.05, guard: 1.2 },
  'logins.guessing': { unit: '× the token', released: 1, goal: 1.05, guard: 1.3 },
  'logins.failover': { unit: '× the token', released: 1, goal: 1.05, guard: 1.3 },
  // The baseline takes only 4 to 9 ms, so this ratio is the noisiest.
  'everyday.save': { unit: '× plain', released: 5, goal: 3, guard: 8 },
  'everyday.open': { unit: '× plain', released: 2, goal: 3, guard: 3.5 },
  'everyday.status': { unit: '× release 0.3.0', released: 0.063, goal: 1 / 7, guard: 1 / 7 },
  'everyday.commit': { unit: '× release 0.3.0', released: 0.29, goal: 1 / 4, guard: 0.36 },
  'everyday.unpack': { unit: '× release 0.3.0', released: 0.59, goal: 1 / 1.5, guard: 0.8 },
  'everyday.remove': { unit: '× release 0.3.0', released: 0.52, goal: 1 / 2, guard: 0.65 },
  'everyday.install': { unit: '× plain', released: 2.51, goal: 2, guard: 3.1 },
  'everyday.sympy': { unit: '× plain', released: 1.07, goal: 1.2, guard: 1.3 },
  'everyday.pandas': { unit: '× plain', released: 1.09, goal: 1.2, guard: 1.3 },
  'everyday.list': { unit: '× release 0.3.0', released: 0.052, goal: 1 / 5, guard: 1 / 5 },
  'everyday.cell': { unit: '× release 0.3.0', released: 0.51, goal: 1.1, guard: 1.1 },
  'everyday.print': { unit: '× release 0.3.0', released: 0.96, goal: 1.1, guard: 1.15 },
  // 0.4.0 lacked `share-cache: 1s`. A guard below 1 fails if that cache has no effect. The releases run one after the other, so
  // a ratio of the same code varies by a factor of up to 1.6.
  'everyday-servers.status': { unit: '× release 0.4.0', released: null, goal: 1 / 5, guard: 0.6 },
  'everyday-servers.commitOne': { unit: '× release 0.4.0', released: null, goal: 1 / 8, guard: 0.6 },
  'everyday-servers.commit': { unit: '× release 0.4.0', released: null, goal: 1 / 3.5, guard: 0.7 },
  'everyday-servers.unpack': { unit: '× release 0.4.0', released: null, goal: 1 / 1.5, guard: 1.3 },
  'everyday-servers.save': { unit: '× release 0.4.0', released: null, goal: 1 / 2, guard: 0.8 },
  'everyday-servers.open': { unit: '× release 0.4.0', released: null, goal: 1 / 3, guard: 0.8 },
  'everyday-servers.list': { unit: '× release 0.4.0', released: null, goal: 1 / 3, guard: 1 / 3 },
  'everyday-servers.pieces': { unit: '× release 0.4.0', released: 1, goal: 1 / 2, guard: 1.7 },
  'everyday-servers.killedLeader': { unit: '× release 0.4.0', released: 1, goal: 1 / 1.3, guard: 1.3 },
  'everyday-servers.powerCut': { unit: '× release 0.4.0', released: 1, goal: 1, guard: 1.3 },
  'small-writes.local': { unit: '× on', released: null, goal: 1 / 3, guard: 1 / 3 },
  'notebook-dir.save': { unit: '× the share', released: null, goal: 1, guard: 1 },
  'notebook-dir.status': { unit: '× plain', released: null, goal: 1.5, guard: 3 },
  'notebook-dir.commit': { unit: '× plain', released: null, goal: 1.5, guard: 1.5 },
  'notebook-dir.unpack': { unit: '× plain', released: null, goal: 1.5, guard: 1.5 },
  'notebook-dir.pieces': { unit: '× plain', released: null, goal: 1.5, guard: 1.5 },
  'notebook-dir.sqlite': { unit: '× plain', released: null, goal: 1.5, guard: 1.5 },
  // 0.4.0 published no table of this benchmark. The import is that of `everyday`, and the listing is from before the release.
  'environment.import': { unit: '× a plain venv', released: 1.09, goal: 1.2, guard: 1.3 },
  'environment.list': { unit: "× Jupyter's own", released: 0.41, goal: 1 / 10, guard: 0.6 },
  'checkpoint.notebook': { unit: '× without', released: 1.06, goal: 1.025, guard: 1.12 },
  // 0.4.0 recorded only its own side. These divide it by an earlier run of the baseline, so the guards leave more room.
  'idle.cpuPercent': { unit: '× late 0.1.0', released: 0.44, goal: 1 / 2, guard: 0.7 },
  'idle.pssMb': { unit: '× late 0.1.0', released: 0.97, goal: 1, guard: 1.2 },
  'idle.anonymousMb': { unit: '× late 0.1.0', released: 0.91, goal: 1, guard: 1.15 },
  'daemon.cpu': { unit: '%', released: 2, goal: 3, guard: 3 },
  'daemon.memory': { unit: 'MB', released: 131, goal: 130, guard: 145 },
  // On a slower machine, 0.4.0 takes 1.08.
  'repair.follower': { unit: '× the script', released: 0.85, goal: 1, guard: 1.3 },
  'up.first': { unit: '× the script', released: 1.09, goal: 1.2, guard: 1.3 },
  'up.restart': { unit: '× the script', released: 0.71, goal: 0.7, guard: 0.85 },
  // On a slower machine, 0.4.0 takes 35 to 65. The benchmark also limits the ratio to an event without an inspector.
  'inspector-feed.event': { unit: 'µs', released: 26, goal: 30, guard: 90 },
  'inspector-feed.growth': { unit: 'MiB', released: null, goal: 24, guard: 24 },
  'inspector-page.loss': { unit: 'ms', released: 38, goal: 300, guard: 300 },
  'inspector-page.crowd': { unit: 'ms', released: 521, goal: 2_000, guard: 2_000 },
} as const satisfies Readonly<Record<string, Limits>>;

export type LimitName = keyof typeof limits;

/** A figure in the unit of its limits. */
export type Figure = readonly [LimitName, number];

/** A figure that is not a number, as after a round without samples, passes no guard. */
export const passesGuard = ([name, value]: Figure): boolean => value <= limits[name].guard;

const rounded = (value: number): number => Number(value.toFixed(3));

/** For example `≤ 1.5 × local: missed (1.80)`. */
export function describeGoal([name, value]: Figure): string {
  const { goal, unit } = limits[name];
  return `≤ ${rounded(goal)} ${unit}: ${value <= goal ? 'met' : 'missed'}${unit.startsWith('×') ? ` (${value.toFixed(2)})` : ''}`;
}

export function describeGuard(figure: Figure): string {
  const { guard, released } = limits[figure[0]];
  return `≤ ${rounded(guard)}${released === null ? '' : ` (0.4.0: ${released})`}: ${passesGuard(figure) ? 'passed' : 'FAILED'}`;
}
