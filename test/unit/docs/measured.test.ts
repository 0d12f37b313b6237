/** Checks the benchmark tables in the documentation and the code that writes them. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { withRows } from '../../../bench/pages.ts';
import type { Row } from '../../../bench/run.ts';

const root = join(import.meta.dirname, '../../..');
const marker = /<!-- npm run bench -- (\S+) -->\n\n((?:\|.*\n)*)/g;

test('each results table has a benchmark, and its rows have as many columns as its header', () => {
  const tables = globSync(['README*.md', 'docs/**/*.md'], { cwd: root }).flatMap((file) =>
    [...readFileSync(join(root, file), 'utf8').matchAll(marker)].map(([, name = '', table = '']) => ({ file, name, table })),
  );
  assert.ok(tables.length >= 2, 'the performance page has several');
  for (const { file, name, table } of tables) {
    assert.ok(existsSync(join(root, 'bench', `${name}.bench.ts`)), `${file}: there is no benchmark ${name}`);
    const rows = table.trimEnd().split('\n');
    assert.ok(rows.length > 2, `${file}: run \`npm run bench -- --write ${name}\``);
    assert.equal(new Set(rows.map((row) => row.split(' | ').length)).size, 1, `${file}: the table of ${name} is uneven`);
  }
});

const performancePage = readFileSync(join(root, 'docs/performance.md'), 'utf8');
const cellsIn = (row: string): readonly string[] => row.slice(2, -2).split(' | ');
const tables = new Map(
  [...performancePage.matchAll(marker)].map(([, name = '', table = '']) => [name, table.trimEnd().split('\n').map(cellsIn)]),
);

test('a benchmark writes its time relative to the baseline, and its goal if the table has that column', () => {
  const rows: readonly Row[] = [
    { what: 'baseline', measured: '100 ms' },
    { what: 'Regent', measured: '400 ms', ratio: 0.25, figure: ['repair.follower', 4] },
  ];
  const page = (body: string): string => `<!-- npm run bench -- x -->\n\n${body}\nText\n`;
  const [wide, narrow] = ['| A | B | Ratio |\n| --- | --- | --- |\n', '| A | B |\n| --- | --- |\n'];
  assert.equal(
    withRows(page(`${wide}| old | 1 | 2 |\n`), 'x', rows),
    page(`${wide}| baseline | 100 ms |  |\n| Regent | 400 ms | 4.00 |\n`),
  );
  assert.equal(withRows(page(narrow), 'x', rows), page(`${narrow}| baseline | 100 ms |\n| Regent | 400 ms |\n`));
  const goals = '| A | B | Goal |\n| --- | --- | --- |\n';
  assert.equal(
    withRows(page(goals), 'x', rows),
    page(`${goals}| baseline | 100 ms |  |\n| Regent | 400 ms | ≤ 1 × the script: **missed** (4.00) |\n`),
  );
  assert.equal(withRows(page(narrow), 'y', rows), page(narrow));
});

test('every published ratio is the time of its row divided by that of the baseline above it', () => {
  const compared = [...tables].filter(([, [heading]]) => heading?.[2] === 'Ratio');
  assert.ok(compared.length > 0);
  for (const [name, [, , ...rows]] of compared) {
    let baseline = Number.NaN;
    for (const [what, measured = '', ratio] of rows) {
      const time = Number.parseFloat(measured);
      if (ratio === '') baseline = time;
      else assert.ok(Math.abs(Number(ratio) - time / baseline) < 0.02, `${name}, ${what}: ${ratio} is not ${time} / ${baseline}`);
    }
  }
});

test('the list of missed goals agrees with the tables', () => {
  const [, section = ''] = /^## Missed goals\n([\s\S]*?)^## /m.exec(performancePage) ?? [];
  for (const [name, rows] of tables) {
    const goals = rows.slice(2).map((cells) => cells.at(-1) ?? '');
    if (goals.some((goal) => /: (met|\*\*missed)/.test(goal)))
      assert.equal(
        section.includes(`| \`${name}\` |`),
        goals.some((goal) => goal.includes('**missed**')),
        name,
      );
  }
});

test('the performance page shows no commit hashes or logs in place of figures', () => {
  assert.doesNotMatch(performancePage, /\b(?=\d*[a-f])(?=[a-f]*\d)[\da-f]{7}\b|```text/);
});

test("the README's figures match the performance page", () => {
  const seconds = (name: string, row: RegExp, column = 1): string => {
    const measured = tables.get(name)?.find(([what = '']) => row.test(what))?.[column] ?? assert.fail(`${name} has no row ${row.source}`);
    return `${(Number.parseFloat(measured) / (measured.includes(' ms') ? 1_000 : 1)).toFixed(1)} s`;
  };
  const [, section = ''] = /^## Performance\n([\s\S]*?)^## /m.exec(readFileSync(join(root, 'README.md'), 'utf8')) ?? [];
  assert.deepEqual(section.match(/\d[\d.]* s\b/g), [
    seconds('failover', /new kernel/),
    seconds('servers', /power cuts/),
    seconds('everyday', /commit/, 3),
    seconds('everyday-servers', /commit/, 2),
  ]);
});
