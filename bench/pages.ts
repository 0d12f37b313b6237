/**
 * Writes benchmark results into the docs. The comment `<!-- npm run bench -- NAME -->` precedes each generated table, whose two header
 * lines are kept.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describeGoal } from './goals.ts';
import type { Row } from './run.ts';

const root = join(import.meta.dirname, '..');

/** A page's ratio is the time divided by the baseline's, which is the inverse of `Row.ratio`. */
function cellsOf({ what, measured, ratio, cells }: Row): readonly string[] {
  return cells ?? [what, measured, ratio === undefined ? '' : (1 / ratio).toFixed(2)];
}

const goalCell = ({ figure }: Row): string => (figure === undefined ? '' : describeGoal(figure).replace('missed', '**missed**'));

/**
 * Replaces the rows of the benchmark's tables. A table whose heading has fewer columns omits the last cells, such as the ratio. If its last
 * column is `Goal`, that gets each goal and whether it is met.
 */
export function withRows(page: string, name: string, rows: readonly Row[]): string {
  const table = new RegExp(`(<!-- npm run bench -- ${name} -->\\n\\n\\|.*\\n(\\|.*\\n))(?:\\|.*\\n)*`, 'g');
  return page.replaceAll(table, (_, heading: string, rule: string) => {
    const columns = rule.split(' | ').length;
    const cellsIn = (row: Row): readonly string[] =>
      heading.includes('| Goal |\n') ? [...cellsOf(row).slice(0, columns - 1), goalCell(row)] : cellsOf(row).slice(0, columns);
    return heading + rows.map((row) => `| ${cellsIn(row).join(' | ')} |\n`).join('');
  });
}

export function writeRows(name: string, rows: readonly Row[]): void {
  for (const file of globSync(['README*.md', 'docs/**/*.md'], { cwd: root })) {
    const text = readFileSync(join(root, file), 'utf8');
    const updated = withRows(text, name, rows);
    if (updated !== text) writeFileSync(join(root, file), updated);
  }
}
