import { spread } from '../own-cluster.ts';
import type { Row } from '../run.ts';
import { cellsPerSample, printedLines } from './cells.ts';
import { sizes, type Measurement, type Samples } from './jobs.ts';

export const previousRelease = '27ab5502';

type Results = Readonly<Record<'plain' | 'previous' | 'current', Samples>>;

/** Each job with its baseline, and the least ratio of the baseline's time to Regent's. */
const jobs: readonly (readonly [Measurement, what: string, baseline: 'plain' | 'previous', atLeast: number])[] = [
  ['save', 'Save a notebook', 'plain', 1 / 3],
  ['open', 'Open it', 'plain', 1 / 3],
  ['status', `\`git status\`, ${sizes.tracked} files`, 'previous', 7],
  ['commit', '`git add` and `commit` of them', 'previous', 4],
  ['unpack', 'Unpack them', 'previous', 1.5],
  ['remove', 'Remove them', 'previous', 2],
  ['install', '`%pip install sympy` from a wheel', 'plain', 1 / 2],
  ['sympy', 'Import it', 'plain', 1 / 1.2],
  ['pandas', 'Import pandas from `%pip`', 'plain', 1 / 1.2],
  ['list', `List ${sizes.listed} files in Jupyter`, 'previous', 5],
  ['cell', `Run ${cellsPerSample} trivial cells in turn`, 'previous', 1 / 1.1],
  ['print', `Print ${printedLines} lines`, 'previous', 1 / 1.1],
];

const idleJobs = [
  ['idleStatus', '`git status` after the cache has expired'],
  ['idleList', 'The listing after the cache has expired'],
] as const;

/** The cells for the docs are the job, plain JupyterLab, the previous release and this one. */
export function tableOf(results: Results, { hasTargets }: { readonly hasTargets: boolean }): readonly Row[] {
  const of = (subject: keyof Results, job: Measurement): ReturnType<typeof spread> => spread(results[subject][job] ?? []);
  const compared = jobs.map(([job, what, baseline, atLeast]): Row => {
    const [plain, previous, current] = [of('plain', job), of('previous', job), of('current', job)];
    return {
      what: `${what}, against ${baseline === 'plain' ? 'plain' : previousRelease}`,
      measured: `${current.text}; plain ${plain.medianMs} ms, ${previousRelease} ${previous.medianMs} ms`,
      ratio: of(baseline, job).medianMs / current.medianMs,
      ...(hasTargets && { atLeast }),
      cells: [what, plain.text, previous.text, current.text],
    };
  });
  const idle = idleJobs
    .filter(([job]) => job in results.current)
    .map(([job, what]) => ({ what, measured: `${of('current', job).medianMs} ms` }));
  return [...compared, ...idle.map((row) => ({ ...row, cells: [row.what, '', '', row.measured] }))];
}
