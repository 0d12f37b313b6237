/** The summary at the end of a test run. */
import type { TestRecord } from './reporter.ts';
import type { Outcome } from './steps.ts';

const slowestFiles = 5;
const maxFailures = 20;
const maxReasonLength = 600;

/**
 * Formats the slowest files, the table of steps, what did not run, and the failures.
 *
 * @param total the whole run; its time is less than the sum if steps overlap
 * @param omissions what the run left out
 */
export function formatSummary(
  outcomes: readonly Outcome[],
  total: Pick<Outcome, 'result' | 'tookMs'>,
  omissions: readonly string[] = [],
): string {
  const rows = [...outcomes, { ...total, name: 'total', records: outcomes.flatMap(({ records }) => records) }];
  const width = Math.max(...rows.map(({ name }) => name.length));
  const row = (name: string, result: string, time: string, counts: string): string =>
    `${name.padEnd(width)}  ${result.padEnd(7)}  ${time.padStart(6)}  ${counts}`.trimEnd();
  const failures = outcomes.flatMap(describeFailures);
  const sections = {
    'Slowest files': formatFileTimes(outcomes).slice(0, slowestFiles),
    Suites: [
      row('', 'result', 'min:s', 'tests'),
      ...rows.map(({ name, result, tookMs, records }) => row(name, result, formatTime(tookMs), formatCounts(records))),
    ],
    'Not run': omissions,
    Failed: failures.length > maxFailures ? [...failures.slice(0, maxFailures), `… and ${failures.length - maxFailures} more`] : failures,
  };
  return Object.entries(sections)
    .filter(([, lines]) => lines.length > 0)
    .map(([title, lines]) => `\n== ${title}\n${lines.join('\n')}\n`)
    .join('');
}

/** Returns one line for each test file, the slowest first. */
export function formatFileTimes(outcomes: readonly Outcome[]): readonly string[] {
  return outcomes
    .flatMap(({ records }) => records.filter((record) => record.kind === 'file'))
    .toSorted((a, b) => b.tookMs - a.tookMs)
    .map(({ file, tookMs }) => `${(tookMs / 1000).toFixed(1).padStart(6)} s  ${file}`);
}

/** Formats the numbers of tests, as in "12 passed, 1 failed". The text is empty if there were none. */
export function formatCounts(records: readonly TestRecord[]): string {
  const { pass, failure, skip } = Object.groupBy(records, ({ kind }) => kind);
  return Object.entries({ passed: pass, failed: failure, skipped: skip })
    .flatMap(([label, tests]) => (tests === undefined ? [] : `${tests.length} ${label}`))
    .join(', ');
}

function describeFailures({ name, result, records }: Outcome): readonly string[] {
  const failures = records.filter((record) => record.kind === 'failure');
  if (failures.length === 0 && result === 'FAILED') return [`${name}: see its output above`];
  // CI may keep only the end of the output, so the reason is repeated here.
  return failures.map(
    (failure) =>
      `${failure.file}:${failure.line}  ${failure.name}\n    ${failure.reason.replaceAll(/\s+/g, ' ').trim().slice(0, maxReasonLength)}`,
  );
}

export function formatTime(ms: number): string {
  const seconds = Math.round(ms / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}
