/** What counts as a catch, shown with a small module and its tests. */
import assert from 'node:assert/strict';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { judge, testFile, type Judgement } from './hunt.ts';

const adds = `test('adds (1 + 2)', () => assert.equal(add(1, 2), 3));`;
const broken = `test('broken', () => assert.fail());`;

/** @param to replaces the expression `a + b` */
async function judged(to: string, tests: string, timeoutMs = 240_000): Promise<Judgement> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-hunt-'));
  const [file, testsFile] = [join(folder.path, 'add.mjs'), join(folder.path, 'add.test.ts')];
  writeFileSync(join(folder.path, 'package.json'), '{"type":"module"}');
  writeFileSync(file, 'export const add = (a, b) => a + b;');
  const imports = `import assert from 'node:assert'; import fs from 'node:fs'; import { before, describe, test } from 'node:test';`;
  writeFileSync(testsFile, `${imports} import { add } from './add.mjs'; ${tests}`);
  const { verdict, by } = await judge({ name: 'add', file, from: 'a + b', to, what: '' }, [testFile(testsFile)], timeoutMs);
  return { verdict, by: by.replace(/.*\//, '') };
}

const cases: readonly (readonly [name: string, to: string, tests: string, expected: Judgement])[] = [
  ['a test that fails only with the mutant catches it', 'a - b', adds, { verdict: 'caught', by: 'adds (1 + 2)' }],
  ['a mutant that no test notices survives', 'b + a', adds, { verdict: 'survived', by: '' }],
  ['a test that also fails in the control run catches nothing', 'b + a', broken + adds, { verdict: 'inconclusive', by: 'broken' }],
  ['such a test does not hide a later catch', 'a - b', broken + adds, { verdict: 'caught', by: 'adds (1 + 2)' }],
  [
    'a test that fails only once catches nothing',
    'b + a',
    `test('flaky', () => { const mark = import.meta.filename + '.ran';
      if (!fs.existsSync(mark)) { fs.writeFileSync(mark, ''); assert.fail(); } });`,
    { verdict: 'inconclusive', by: 'flaky' },
  ],
  [
    'a test that depends on an earlier one still catches',
    'a - b',
    `let sum; test('computes', () => { sum = add(1, 2); }); test('checks', () => assert.equal(sum, 3));`,
    { verdict: 'caught', by: 'checks' },
  ],
  ['a load error is a crash', 'a +', adds, { verdict: 'crashed', by: 'add.test.ts' }],
  ['a process that dies is a crash', 'process.kill(process.pid, 9)', adds, { verdict: 'crashed', by: 'add.test.ts' }],
  [
    'a failed setup is a crash',
    'a.b.c',
    `describe('sums', () => { before(() => add(1, 2)); test('none', () => {}); });`,
    { verdict: 'crashed', by: 'sums' },
  ],
  [
    "a test's own timeout is a timeout",
    'new Promise((resolve) => setTimeout(resolve, 60_000))',
    `test('waits', { timeout: 50 }, () => add(1, 2));`,
    { verdict: 'timed out', by: 'waits' },
  ],
];

describe('the verdict on a mutant', { concurrency: 2 }, () => {
  for (const [name, to, tests, expected] of cases) test(name, async () => assert.deepEqual(await judged(to, tests), expected));

  test('a process that hangs is a timeout', async () => {
    const hang = 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)';
    assert.deepEqual(await judged(hang, adds, 1_000), { verdict: 'timed out', by: 'add.test.ts' });
  });
});
