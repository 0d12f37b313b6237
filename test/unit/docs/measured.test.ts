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

const performancePage = readFileSync(join(root, 'docs/reference/performance.md'), 'utf8');
const cellsIn = (row: string): readonly string[] => row.slice(2, -2).split(' | ');
const tables = new Map(
  [...performancePage.matchAll(marker)].map(([, name = '', table = '']) => [name, table.trimEnd().split('\n').map(cellsIn)]),
);

test('a benchmark writes its time relative to the baseline if the table has that column', () => {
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
  assert.equal(withRows(page(narrow), 'y', rows), page(narrow));
});

test('a run of some parts updates its own rows, and keeps the others in place', () => {
  const page = (body: string): string => `<!-- npm run bench -- x -->\n\n| A | B |\n| --- | --- |\n${body}\nText\n`;
  const rows = ['new', 'save'].map((what) => ({ what, measured: '9' }));
  assert.equal(
    withRows(page('| open | 1 |\n| save | 2 |\n| save twice | 3 |\n'), 'x', rows, true),
    page('| open | 1 |\n| save | 9 |\n| save twice | 3 |\n| new | 9 |\n'),
  );
});

test('every published ratio agrees with the times of Regent and its baseline', () => {
  const compared = [...tables.values()].flatMap(([heading, , ...rows]) => (heading?.[3] === 'Ratio' ? rows : []));
  assert.ok(compared.length > 0);
  for (const [what, baseline = '', own = '', ratio = ''] of compared.filter((cells) => cells[3] !== '')) {
    // A ratio with an interval is a median of the rounds' ratios, which only the ranges bound. Times are rounded to integers.
    const boundsOf = (cell: string): { min: number; max: number } => {
      const times = ratio.includes('(') ? (cell.match(/\d+/g) ?? []).map(Number) : [Number.parseFloat(cell)];
      return { min: Math.min(...times) - 0.5, max: Math.max(...times) + 0.5 };
    };
    const value = Number.parseFloat(ratio);
    const rounding = ratio.includes('.') ? 0.01 : 0.5;
    assert.ok(value + rounding >= boundsOf(own).min / boundsOf(baseline).max, `${what}: ${ratio} is too low`);
    assert.ok(value - rounding <= boundsOf(own).max / boundsOf(baseline).min, `${what}: ${ratio} is too high`);
  }
});

test('the performance page shows no releases, commit hashes or logs in place of figures', () => {
  assert.doesNotMatch(performancePage, /\b0\.\d+\.\d|\b(?=\d*[a-f])(?=[a-f]*\d)[\da-f]{7}\b|```text/);
});

test("the README's figures match the performance page", () => {
  const seconds = (name: string, row: RegExp, column = 1): string => {
    const measured = tables.get(name)?.find(([what = '']) => row.test(what))?.[column] ?? assert.fail(`${name} has no row ${row.source}`);
    return `${(Number.parseFloat(measured) / (measured.includes(' ms') ? 1_000 : 1)).toFixed(1)} s`;
  };
  const [, section = ''] = /^## Performance\n([\s\S]*?)^## /m.exec(readFileSync(join(root, 'README.md'), 'utf8')) ?? [];
  assert.deepEqual(section.match(/\d[\d.]* s\b/g), [
    seconds('failover', /new kernel/, 2),
    seconds('servers', /power cut/),
    seconds('everyday', /commit/, 2),
    seconds('everyday', /commit.*`storage`/, 2),
    seconds('everyday-servers', /commit/),
  ]);
});
