/**
 * The table in docs/guides/packages.md#tested-extensions-and-tools lists the tools that the compatibility suite tests, with the versions
 * that it tests.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { baseLocks } from '../../../src/host/image/image.ts';
import { tools } from '../../jupyter/compat/tools/index.ts';

const root = join(import.meta.dirname, '../../..');
const linesOf = (file: string): readonly string[] =>
  readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => /^[^#]/.test(line));
const versionsIn = (locks: readonly string[]): ReadonlyMap<string, string> =>
  new Map(locks.flatMap(linesOf).map((line) => line.split(/==| /, 2) as [string, string]));

const inImage = versionsIn(baseLocks('full'));
const added = versionsIn([join(root, 'test/jupyter/compat/requirements.txt')]);

test("the table has a row for each tool of the suite, with the lock's version", () => {
  const table = /^\| Tool \| Version .*\n.*\n((?:\|.*\n)+)/m.exec(readFileSync(join(root, 'docs/guides/packages.md'), 'utf8'))?.[1] ?? '';
  const rows = table.trim().split('\n');
  assert.deepEqual(
    rows.map((row) => row.slice(2).split(' | ').slice(0, 3)),
    tools.map(({ name, packages }) => [
      name,
      added.get(packages[0]) ?? inImage.get(packages[0]),
      inImage.has(packages[0]) ? 'Included' : packages.map((each) => `\`${each}\``).join(', '),
    ]),
  );
});

test("the suite's image has exactly the packages that the table tells a user to add", () => {
  const needed = tools.flatMap(({ packages }) => packages).filter((name) => !inImage.has(name));
  assert.deepEqual(linesOf(join(root, 'test/jupyter/compat/requirements.in')), needed.toSorted());
  assert.deepEqual(
    needed.filter((name) => !added.has(name)),
    [],
    'run test/jupyter/compat/relock.sh',
  );
});
