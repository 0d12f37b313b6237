/** The summary at the end of a test run. */
import type { Outcome } from './steps.ts';

const slowestFiles = 15;
const maxReasonLength = 600;

/**
 * @param totalMs the wall time, which is less than the sum if steps overlap
 * @param omissions what the run left out
 */
export function formatSummary(results: readonly Outcome[], totalMs: number, omissions: readonly string[] = []): string {
  const total = { name: 'total', ok: results.every(({ ok }) => ok), tookMs: totalMs };
  const width = Math.max(...[...results, total].map(({ name }) => name.length));
  const row = (name: string, result: string, time: string): string => `${name.padEnd(width)}  ${result.padEnd(6)}  ${time.padStart(6)}`;
  const files = results
    .flatMap(({ records }) => records.filter((record) => record.kind === 'file'))
    .toSorted((a, b) => b.tookMs - a.tookMs)
    .slice(0, slowestFiles);
  const sections = {
    'Slowest files': files.map(({ file, tookMs }) => `${formatTime(tookMs).padStart(6)}  ${file}`),
    Suites: [
      row('', 'result', 'min:s'),
      ...[...results, total].map(({ name, ok, tookMs }) => row(name, ok ? 'ok' : 'FAILED', formatTime(tookMs))),
    ],
    'Not run': omissions,
    Failed: results.filter(({ ok }) => !ok).flatMap(describeFailures),
  };
  return Object.entries(sections)
    .filter(([, lines]) => lines.length > 0)
    .map(([title, lines]) => `\n== ${title}\n${lines.join('\n')}\n`)
    .join('');
}

function describeFailures({ name, records }: Outcome): readonly string[] {
  const failures = records.filter((record) => record.kind === 'failure');
  if (failures.length === 0) return [`${name}: see its output above`];
  // CI may keep only the end of the output, so the reason is repeated here.
  return failures.flatMap((failure) => [
    `${failure.file}:${failure.line}  ${failure.name}`,
    `    ${failure.reason.replaceAll(/\s+/g, ' ').trim().slice(0, maxReasonLength)}`,
  ]);
}

export function formatTime(ms: number): string {
  const seconds = Math.round(ms / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}
