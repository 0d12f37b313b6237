/** Turns the samples of Regent and a baseline into rows. */
import { withSlack, type LimitName } from './goals.ts';
import { spread } from './own-cluster.ts';
import { describeRatio, ratioOf } from './ratio.ts';
import { takeTurns } from './rounds.ts';
import type { Row } from './run.ts';

export interface Subject {
  readonly what: string;
  /** Default: `ms`. */
  readonly unit?: string;
  /** Without limits, the ratio is only reported. */
  readonly limits?: LimitName | undefined;
}

type Subjects = Readonly<Record<string, Subject>>;

/** The measurements of one side in one round, by the key of their subject. */
export type Sample = Readonly<Partial<Record<string, number>>>;

export interface Workload<Side> {
  readonly subjects: Subjects;
  readonly rounds: number;
  /** Sets a side up, and resolves to the function that measures one round on it. `cleanup` is disposed after the last round. */
  readonly prepare: (side: Side, cleanup: AsyncDisposableStack) => Promise<() => Promise<Sample>>;
}

/** Builds a row with the cells subject, baseline, Regent and ratio. Both lists have one sample per round. */
export function comparedRow({ what, unit, limits }: Subject, baseline: readonly number[], samples: readonly number[]): Row {
  const ratio = ratioOf(samples, baseline);
  const allowed = baseline.map((value) => (limits === undefined ? value : withSlack(limits, value)));
  const theirs = spread(baseline, unit).text;
  const ours = spread(samples, unit).text;
  return {
    what,
    measured: `${ours} against ${theirs}: ${describeRatio(ratio)}`,
    cells: [what, theirs, ours, describeRatio(ratio)],
    ...(limits !== undefined && { figure: [limits, ratioOf(samples, allowed)] }),
  };
}

/** Runs a workload on the baseline and the candidate in turns. `limitsOf` gives the limits for subjects that have none of their own. */
export async function compare<Side>(
  { subjects, rounds, prepare }: Workload<Side>,
  [baseline, candidate]: readonly [Side, Side],
  limitsOf: (key: string) => LimitName | undefined,
): Promise<readonly Row[]> {
  announce(subjects, rounds);
  await using cleanup = new AsyncDisposableStack();
  const [theirs = [], ours = []] = await takeTurns(rounds, [await prepare(baseline, cleanup), await prepare(candidate, cleanup)]);
  return rowsOf(subjects, theirs, ours, limitsOf);
}

/** Runs all rounds of a workload on one side. */
export async function sampleAlone<Side>({ subjects, rounds, prepare }: Workload<Side>, side: Side): Promise<readonly Sample[]> {
  announce(subjects, rounds);
  await using cleanup = new AsyncDisposableStack();
  return (await takeTurns(rounds, [await prepare(side, cleanup)])).flat();
}

function announce(subjects: Subjects, rounds: number): void {
  process.stderr.write(`  at ${Math.round(process.uptime())} s: ${rounds} rounds of ${Object.keys(subjects).join(', ')}\n`);
}

/** Builds one row per subject from the samples of the baseline and the candidate. */
export function rowsOf(
  subjects: Subjects,
  theirs: readonly Sample[],
  ours: readonly Sample[],
  limitsOf: (key: string) => LimitName | undefined,
): readonly Row[] {
  return Object.entries(subjects).map(([key, subject]) => {
    const valueOf = (sample: Sample): number => sample[key] ?? NaN;
    return comparedRow({ limits: limitsOf(key), ...subject }, theirs.map(valueOf), ours.map(valueOf));
  });
}
