/**
 * Writes benchmark results into the docs. The comment `<!-- npm run bench -- NAME -->` precedes each generated table, whose two header
 * lines are kept.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Row } from './run.ts';

const root = join(import.meta.dirname, '..');

/** The pages that may have generated tables, relative to the repository's root. */
export const resultPages: readonly string[] = ['bench/RESULTS.md', 'docs/reference/performance.md'];

/** A page's ratio is the time divided by the baseline's, which is the inverse of `Row.ratio`. */
function cellsOf({ what, measured, ratio, cells }: Row): readonly string[] {
  return cells ?? [what, measured, ratio === undefined ? '' : (1 / ratio).toFixed(2)];
}

const subjectOf = (line: string): string | undefined => line.split(' | ')[0];

/**
 * Puts the rows into the benchmark's tables. A table whose heading has fewer columns omits the last cells, such as the ratio.
 * @param isPartial whether only some parts ran. Each row then replaces the one with the same first cell, and the others stay.
 */
export function withRows(page: string, name: string, rows: readonly Row[], isPartial = false): string {
  const table = new RegExp(`(<!-- npm run bench -- ${name} -->\\n\\n\\|.*\\n(\\|.*\\n))((?:\\|.*\\n)*)`, 'g');
  return page.replaceAll(table, (_, heading: string, rule: string, body: string) => {
    const columns = rule.split(' | ');
    const measured = rows.map(cellsOf).map((cells) => `| ${columns.map((_rule, k) => cells[k] ?? '').join(' | ')} |\n`);
    const kept = isPartial ? (body.match(/.*\n/g) ?? []) : [];
    const lines = new Map([...kept, ...measured].map((line) => [subjectOf(line), line]));
    return heading + [...lines.values()].join('');
  });
}

export function writeRows(name: string, rows: readonly Row[], isPartial: boolean): void {
  for (const file of resultPages) {
    const text = readFileSync(join(root, file), 'utf8');
    const updated = withRows(text, name, rows, isPartial);
    if (updated !== text) writeFileSync(join(root, file), updated);
  }
}
