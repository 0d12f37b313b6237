/**
 * Writes benchmark results into the docs. The comment `<!-- npm run bench -- NAME -->` precedes each generated table, whose two header
 * lines are kept.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Row } from './run.ts';

const root = join(import.meta.dirname, '..');

/** A page shows no thresholds. Its ratio is the time divided by the baseline's, which is the inverse of `Row.ratio`. */
export function cellsOf({ what, measured, ratio, cells }: Row): readonly string[] {
  return cells ?? [what, measured, ratio === undefined ? '' : (1 / ratio).toFixed(2)];
}

/** Replaces the rows of the benchmark's tables. A table whose heading has fewer columns omits the last cells, such as the ratio. */
export function withRows(page: string, name: string, rows: readonly (readonly string[])[]): string {
  const table = new RegExp(`(<!-- npm run bench -- ${name} -->\\n\\n\\|.*\\n(\\|.*\\n))(?:\\|.*\\n)*`, 'g');
  return page.replaceAll(table, (_, heading: string, rule: string) => {
    const columns = rule.split(' | ').length;
    return heading + rows.map((cells) => `| ${cells.slice(0, columns).join(' | ')} |\n`).join('');
  });
}

/** @param rows cells of each row of the table */
export function writeRows(name: string, rows: readonly (readonly string[])[]): void {
  for (const file of globSync(['README*.md', 'docs/**/*.md'], { cwd: root })) {
    const text = readFileSync(join(root, file), 'utf8');
    const updated = withRows(text, name, rows);
    if (updated !== text) writeFileSync(join(root, file), updated);
  }
}
