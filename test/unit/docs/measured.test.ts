/** Checks the benchmark tables in the documentation and the code that writes them. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { resultPages, withRows } from '../../../bench/pages.ts';
import type { Row } from '../../../bench/run.ts';

const root = join(import.meta.dirname, '../../..');
const marker = /<!-- npm run bench -- (\S+) -->\n\n((?:\|.*\n)*)/g;

const read = (file: string): string => readFileSync(join(root, file), 'utf8');

test('each results table has a benchmark that writes it, and its rows have as many columns as its header', () => {
  const tables = globSync(['README*.md', '{docs,bench}/**/*.md'], { cwd: root }).flatMap((file) =>
    [...read(file).matchAll(marker)].map(([, name = '', table = '']) => ({ file: file.replaceAll('\\', '/'), name, table })),
  );
  assert.ok(tables.length >= 2, 'the results have several');
  for (const { file, name, table } of tables) {
    assert.ok(resultPages.includes(file), `${file}: the benchmarks do not write this page`);
    assert.ok(existsSync(join(root, 'bench', `${name}.bench.ts`)), `${file}: there is no benchmark ${name}`);
    const rows = table.trimEnd().split('\n');
    assert.ok(rows.length > 2, `${file}: run \`npm run bench -- --write ${name}\``);
    assert.equal(new Set(rows.map((row) => row.split(' | ').length)).size, 1, `${file}: the table of ${name} is uneven`);
  }
});

const results = resultPages.map(read).join('\n');
const cellsIn = (row: string): readonly string[] => row.slice(2, -2).split(' | ');
const tables = new Map([...results.matchAll(marker)].map(([, name = '', table = '']) => [name, table.trimEnd().split('\n').map(cellsIn)]));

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

test('the results show no releases, commit hashes or logs in place of figures', () => {
  assert.doesNotMatch(results, /\b0\.\d+\.\d|\b(?=\d*[a-f])(?=[a-f]*\d)[\da-f]{7}\b|```text/);
});

/** The median in a benchmark's first matching row, in milliseconds. */
function medianMs(name: string, row: RegExp, column = 1): number {
  const measured = tables.get(name)?.find(([what = '']) => row.test(what))?.[column] ?? assert.fail(`${name} has no row ${row.source}`);
  return Number.parseFloat(measured) * (measured.includes(' ms') ? 1 : 1_000);
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

/** The times in the tables under a heading. */
function timesIn(file: string, heading: string): readonly string[] {
  const section =
    read(file)
      .split(/^## /m)
      .find((text) => text.startsWith(`${heading}\n`)) ?? assert.fail(`${file} has no ${heading}`);
  return section.match(/(?<=\| )\d[\d.]* m?s(?= \|)/g) ?? [];
}

test("the README's figures match the results", () => {
  const measured = [
    medianMs('failover', /new kernel/, 2),
    medianMs('servers', /power cut/),
    medianMs('everyday', /commit/, 2),
    medianMs('everyday-servers', /`git add`/, 2),
  ];
  assert.deepEqual(timesIn('README.md', 'Performance'), measured.map(seconds));
});

test("the manual's failover times match the results", () => {
  const measured = [medianMs('failover', /new kernel/, 2), medianMs('servers', /killed leader/), medianMs('servers', /power cut/)];
  assert.deepEqual(timesIn('docs/reference/performance.md', 'Failover'), measured.map(seconds));
});

test("the manual's times for files match the results", () => {
  const measured = [/Save a notebook/, /Unpack/, /`git add`/, /`git status`/].flatMap((job) => [
    medianMs('everyday', job, 1),
    medianMs('everyday', job, 2),
    medianMs('everyday-servers', job, 2),
  ]);
  assert.deepEqual(
    timesIn('docs/reference/performance.md', 'Files'),
    measured.map((ms) => (ms < 1_000 ? `${ms} ms` : seconds(ms))),
  );
});
