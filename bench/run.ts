/**
 * Runs the benchmarks: `npm run bench [-- [--write] name …]`. Each `*.bench.ts` runs in its own process, and its default export returns
 * the measured rows. `--write` puts them into the docs. Exits with 1 if a figure fails its guard, but not for a missed goal.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { globSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describeVerdict, passesGuard, type Figure } from './goals.ts';
import { writeRows } from './pages.ts';
import { requestedParts } from './parts.ts';

/** One line of the table. */
export interface Row {
  /** Identifies the row in the docs, so it is unique in its benchmark and does not name the number of rounds. */
  readonly what: string;
  /** The measurement, with its unit. */
  readonly measured: string;
  /** The result relative to the baseline or target; higher is better. Absent if there is no comparison. */
  readonly ratio?: number;
  /** The minimum ratio that passes, for a requirement that has no separate goal, such as no failed request. */
  readonly atLeast?: number;
  /** What is judged against a goal and a guard. */
  readonly figure?: Figure;
  /** The cells for the docs, if their table has other columns. */
  readonly cells?: readonly string[];
}

if (import.meta.main) {
  const given = process.argv.slice(2);
  const names = given.filter((word) => !word.startsWith('--'));
  const updatesDocs = given.includes('--write');
  if (given.includes('--one')) await runOne(names[0] ?? '', updatesDocs);
  else await runAll(names, updatesDocs);
}

async function runAll(names: readonly string[], updatesDocs: boolean): Promise<void> {
  const files = globSync('*.bench.ts', { cwd: import.meta.dirname }).toSorted();
  const selected = names.length === 0 ? files : files.filter((file) => names.includes(basename(file, '.bench.ts')));
  if (selected.length === 0 || selected.length < names.length) {
    process.stderr.write(`bench: there is ${files.map((file) => basename(file, '.bench.ts')).join(', ')}\n`);
    process.exitCode = 2;
    return;
  }
  for (const file of selected) {
    process.stdout.write(`${basename(file, '.bench.ts')}\n`);
    const child = spawn(process.execPath, [import.meta.filename, '--one', ...(updatesDocs ? ['--write'] : []), file], { stdio: 'inherit' });
    const isInterrupted = await awaitExit(child);
    if (child.exitCode !== 0) process.exitCode = 1;
    if (isInterrupted) return;
  }
}

/** Waits for a benchmark to exit, and forwards signals so that it can clean up. Resolves to whether it was interrupted. */
async function awaitExit(child: ChildProcess): Promise<boolean> {
  let isInterrupted = false;
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  const forward = (signal: NodeJS.Signals): void => {
    isInterrupted = true;
    child.kill(signal);
  };
  for (const signal of signals) process.on(signal, forward);
  await once(child, 'exit');
  for (const signal of signals) process.off(signal, forward);
  return isInterrupted;
}

async function runOne(file: string, updatesDocs: boolean): Promise<void> {
  const { default: measure } = (await import(pathToFileURL(join(import.meta.dirname, file)).href)) as {
    default?: () => Promise<readonly Row[]>;
  };
  // A benchmark without a default export has already run, during the import.
  if (measure === undefined) return;
  const rows = await measure();
  const width = Math.max(...rows.map(({ what }) => what.length));
  for (const row of rows) {
    if (hasRegressed(row)) process.exitCode = 1;
    process.stdout.write(`  ${row.what.padEnd(width)}  ${row.measured.padStart(18)}   ${verdict(row)}`.trimEnd().concat('\n'));
  }
  if (updatesDocs) writeRows(basename(file, '.bench.ts'), rows, (requestedParts ?? 'all') !== 'all');
}

export function hasRegressed({ figure, ratio, atLeast }: Row): boolean {
  return (figure !== undefined && !passesGuard(figure)) || (atLeast !== undefined && !((ratio ?? Number.NaN) >= atLeast));
}

function verdict(row: Row): string {
  const { figure, ratio, atLeast } = row;
  if (figure !== undefined) return describeVerdict(figure);
  if (ratio === undefined) return '';
  if (atLeast === undefined) return `${ratio.toFixed(2)} ×`;
  return `${ratio.toFixed(2)} ×, at least ${Number(atLeast.toFixed(2))} ×: ${hasRegressed(row) ? 'FAILED' : 'passed'}`;
}
