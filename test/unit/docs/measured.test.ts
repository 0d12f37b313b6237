/** The tables of measured figures: each has its benchmark, and what that writes stays a table. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const root = join(import.meta.dirname, '../../..');
const marker = /<!-- npm run bench -- (\S+) -->\n\n((?:\|.*\n)*)/g;

test('each table of measured figures has a benchmark, and rows as wide as its heading', () => {
  const tables = globSync(['README*.md', 'docs/**/*.md'], { cwd: root }).flatMap((file) =>
    [...readFileSync(join(root, file), 'utf8').matchAll(marker)].map(([, name = '', table = '']) => ({ file, name, table })),
  );
  assert.ok(tables.length >= 2, 'the README has one');
  for (const { file, name, table } of tables) {
    assert.ok(existsSync(join(root, 'bench', `${name}.bench.ts`)), `${file}: there is no benchmark ${name}`);
    const rows = table.trimEnd().split('\n');
    assert.ok(rows.length > 2, `${file}: run \`npm run bench -- --write ${name}\``);
    assert.equal(new Set(rows.map((row) => row.split(' | ').length)).size, 1, `${file}: the table of ${name} is uneven`);
  }
});

test('a benchmark table on any other page has the same rows as in docs/performance.md', () => {
  const rowsOn = (file: string): ReadonlyMap<string, readonly string[]> =>
    new Map(
      [...readFileSync(join(root, file), 'utf8').matchAll(marker)].map(([, name = '', table = '']) => [name, table.split('\n').slice(2)]),
    );
  const published = rowsOn('docs/performance.md');
  for (const file of globSync(['README*.md', 'docs/**/*.md'], { cwd: root }))
    for (const [name, rows] of rowsOn(file)) assert.deepEqual(rows, published.get(name), `${file}: ${name}`);
});
