import { spread } from '../own-cluster.ts';
import type { Row } from '../run.ts';
import { cellsPerSample, printedLines } from './cells.ts';
import { sizes, type Measurement, type Samples } from './jobs.ts';

export const previousRelease = '27ab5502';

type Results = Readonly<Record<'plain' | 'previous' | 'current', Samples>>;

/** Each job with its baseline. */
const jobs = [
  ['save', 'Save a notebook', 'plain'],
  ['open', 'Open it', 'plain'],
  ['status', `\`git status\`, ${sizes.tracked} files`, 'previous'],
  ['commit', '`git add` and `commit` of them', 'previous'],
  ['unpack', 'Unpack them', 'previous'],
  ['remove', 'Remove them', 'previous'],
  ['install', '`%pip install sympy` from a wheel', 'plain'],
  ['sympy', 'Import it', 'plain'],
  ['pandas', 'Import pandas from `%pip`', 'plain'],
  ['list', `List ${sizes.listed} files in Jupyter`, 'previous'],
  ['cell', `Run ${cellsPerSample} trivial cells in turn`, 'previous'],
  ['print', `Print ${printedLines} lines`, 'previous'],
] as const;

const idleJobs = [
  ['idleStatus', '`git status` after the cache has expired'],
  ['idleList', 'The listing after the cache has expired'],
] as const;

/** The cells for the docs are the job, plain JupyterLab, the previous release and this one. */
export function tableOf(results: Results): readonly Row[] {
  const of = (subject: keyof Results, job: Measurement): ReturnType<typeof spread> => spread(results[subject][job] ?? []);
  const compared = jobs.map(([job, what, baseline]): Row => {
    const [plain, previous, current] = [of('plain', job), of('previous', job), of('current', job)];
    return {
      what: `${what}, against ${baseline === 'plain' ? 'plain' : previousRelease}`,
      measured: `${current.text}; plain ${plain.medianMs} ms, ${previousRelease} ${previous.medianMs} ms`,
      ratio: of(baseline, job).medianMs / current.medianMs,
      figure: [`everyday.${job}`, current.medianMs / of(baseline, job).medianMs],
      cells: [what, plain.text, previous.text, current.text],
    };
  });
  const idle = idleJobs
    .filter(([job]) => job in results.current)
    .map(([job, what]) => ({ what, measured: `${of('current', job).medianMs} ms` }));
  return [...compared, ...idle.map((row) => ({ ...row, cells: [row.what, '', '', row.measured] }))];
}
