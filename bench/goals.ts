/**
 * What the benchmarks' figures are judged against. A **goal** is what the project aims for, and is only reported. A **guard** detects a
 * regression, and decides the exit status. Lower figures are better. Never relax a goal or a guard because a run misses it.
 */
import type { Ratio } from './ratio.ts';

interface Limits {
  /** A unit that starts with × makes the figure a ratio to the baseline that it names. */
  readonly unit: string;
  readonly goal?: number;
  readonly guard: number;
  /** A time within this many milliseconds of the baseline's meets the guard, whatever the ratio. */
  readonly slackMs?: number;
}

export const limits = {
  // Against the last release.
  'release.noSlower': { unit: '× the baseline', guard: 1.15 },
  'release.serverFailover': { unit: '× the baseline', goal: 0.6, guard: 1.15 },
  'release.coldStart': { unit: '× the baseline', goal: 0.65, guard: 1.15 },
  'release.memory': { unit: '× the baseline', guard: 1.1 },

  // Against a peer.
  'failover.leader': { unit: '× Swarm', goal: 0.1, guard: 0.25 },
  'failover.spread': { unit: '× Swarm', goal: 0.1, guard: 0.2 },
  // For each everyday job without limits of its own.
  'everyday.job': { unit: '× plain, or 15 ms more', goal: 1.5, guard: 1.5, slackMs: 15 },
  'everyday.sympy': { unit: '× plain', goal: 1.2, guard: 1.3 },
  'everyday.pandas': { unit: '× plain', goal: 1.2, guard: 1.3 },
  'notebook-dir.status': { unit: '× plain', goal: 1.5, guard: 3 },
  'notebook-dir.commit': { unit: '× plain', goal: 1.5, guard: 1.5 },
  'notebook-dir.unpack': { unit: '× plain', goal: 1.5, guard: 1.5 },
  'notebook-dir.pieces': { unit: '× plain', goal: 1.5, guard: 1.5 },
  'notebook-dir.sqlite': { unit: '× plain', goal: 1.5, guard: 1.5 },
  'small-writes.replicated': { unit: '× plain', goal: 10, guard: 34 },
  'upload.replicated': { unit: '× plain', goal: 3, guard: 3 },
  'upload.folder': { unit: '× plain', goal: 1.5, guard: 1.5 },
  'data.read': { unit: '× the host', goal: 1.1, guard: 1.1 },
  'jobs.run': { unit: '× papermill', goal: 1.2, guard: 1.2 },
  'egress.download': { unit: '× the host', goal: 1.3, guard: 1.3 },
  'egress.queries': { unit: '× the host', goal: 1.3, guard: 1.3 },
  'jobs.report': { unit: '× papermill and nbconvert', goal: 1, guard: 1 },
  'jobs.open': { unit: '× JupyterLab', goal: 0.333, guard: 0.333 },
  'host-load.program': { unit: '× the load outside Regent', goal: 1.5, guard: 1.5 },
  'repair.follower': { unit: '× the script', goal: 1, guard: 1.3 },
  'up.first': { unit: '× the script', goal: 1.2, guard: 1.3 },
  'up.restart': { unit: '× the script', goal: 0.7, guard: 0.85 },

  // Against the same work without the feature.
  'checkpoint.pandas': { unit: '× without checkpoints', goal: 1.1, guard: 1.15 },
  'checkpoint.polars': { unit: '× without checkpoints', goal: 1.1, guard: 1.3 },
  'checkpoint.inertCell': { unit: '× without checkpoints', goal: 1.5, guard: 1.5 },
  'checkpoint.memory': { unit: '× without checkpoints', goal: 1.2, guard: 1.2 },

  // Absolute limits.
  'servers.usable': { unit: 's', goal: 8, guard: 8 },
  'servers.voters': { unit: 's', goal: 30, guard: 30 },
  'incidents.open': { unit: 's', goal: 1, guard: 2.5 },
  'host-load.elections': { unit: 'elections', goal: 0, guard: 0 },
  'daemon.cpu': { unit: '%', goal: 3, guard: 4 },
  'daemon.memory': { unit: 'MB', goal: 130, guard: 145 },
  // A slow machine takes 35 to 65. The benchmark also limits the ratio to an event without an inspector.
  'inspector-feed.event': { unit: 'µs', goal: 30, guard: 90 },
  'inspector-feed.growth': { unit: 'MiB', goal: 24, guard: 24 },
  'inspector-page.loss': { unit: 'ms', goal: 300, guard: 300 },
  'inspector-page.crowd': { unit: 'ms', goal: 2_000, guard: 2_000 },
} as const satisfies Readonly<Record<string, Limits>>;

export type LimitName = keyof typeof limits;

/** A figure in the unit of its limits. */
export type Figure = readonly [LimitName, number | Ratio];

/** Returns the name if it has limits. */
export const findLimits = (name: string): LimitName | undefined => (name in limits ? (name as LimitName) : undefined);

/** Raises a short time of the baseline, so that the guard allows the limit's slack. */
export function withSlack(name: LimitName, baselineMs: number): number {
  const { guard, slackMs }: Limits = limits[name];
  return slackMs === undefined ? baselineMs : Math.max(baselineMs, (baselineMs + slackMs) / guard);
}

/** Places a figure's interval relative to a limit. NaN, as after a run without samples, is beyond every limit. */
function position(value: number | Ratio, limit: number): 'within' | 'across' | 'beyond' {
  const { low, high } = typeof value === 'number' ? { low: value, high: value } : value;
  if (high <= limit) return 'within';
  return low <= limit ? 'across' : 'beyond';
}

/** Tests a figure against its guard. A ratio fails only if its whole confidence interval lies beyond the guard. */
export function passesGuard([name, value]: Figure): boolean {
  return position(value, limits[name].guard) !== 'beyond';
}

const verdicts = {
  goal: { within: 'met', across: 'inconclusive', beyond: 'missed' },
  guard: { within: 'passed', across: 'passed, but inconclusive', beyond: 'FAILED' },
};

/** Describes how a figure compares with its limits, as in `goal ≤ 1 s: missed; guard ≤ 2.5 s: passed`. */
export function describeVerdict([name, value]: Figure): string {
  const own: Limits = limits[name];
  return (['goal', 'guard'] as const)
    .flatMap((kind) => (own[kind] === undefined ? [] : `${kind} ≤ ${own[kind]} ${own.unit}: ${verdicts[kind][position(value, own[kind])]}`))
    .join('; ');
}
