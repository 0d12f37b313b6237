// @tags linux
/** Checks that the mutants in test/model/mutants still apply to the source, so that a stale one is found without a mutation run. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseSync } from 'vite';
import { mutants } from '../../model/mutants/mutants.ts';
import { plant } from '../../model/mutants/plant.ts';
import { drawMutants, mutantsIn, sampledFolders } from '../../model/mutants/random.ts';
import { testsOf } from '../../model/mutants/test-map.ts';

const root = join(import.meta.dirname, '../../..');

test('every mutant has a unique name, changes exactly one location, parses and has tests', () => {
  assert.equal(new Set(mutants.map(({ name }) => name)).size, mutants.length);
  const wrong = mutants.flatMap((mutant) => {
    const source = readFileSync(join(root, mutant.file), 'utf8');
    try {
      const planted = plant(mutant, source);
      assert.notEqual(planted, source, `${mutant.name} changes nothing`);
      if (mutant.file.endsWith('.ts')) assert.deepEqual(parseSync(mutant.file, planted).errors, [], `${mutant.name} does not parse`);
      assert.ok(testsOf(mutant.file).length > 0, `${mutant.name} has no tests`);
      return [];
    } catch (error) {
      return [(error as Error).message];
    }
  });
  assert.deepEqual(wrong, [], 'edit test/model/mutants/mutants.ts');
});

test('a mutant whose target text is missing or ambiguous is rejected', () => {
  const mutant = { name: 'stale', file: '', from: 'x', to: 'y', what: '' };
  assert.throws(() => plant(mutant, 'abc'), /stale/);
  assert.throws(() => plant(mutant, 'x and x'), /stale/);
});

test('random mutants change operators, booleans, conditions and calls, but not types, text or comments', () => {
  const source = `// ü a < b\ntype T = true;\nif (!a && b < 1) await f('x' + y, false);`;
  assert.deepEqual(
    mutantsIn('x.ts', source).map((mutant) => plant(mutant, source).split('\n').at(-1)),
    [
      "if (false) await f('x' + y, false);",
      "if (((!a) || (b < 1))) await f('x' + y, false);",
      "if (!!a && b < 1) await f('x' + y, false);",
      "if (!a && ((b) >= (1))) await f('x' + y, false);",
      'if (!a && b < 1) ;',
      "if (!a && b < 1) await f('x' + y, true);",
    ],
  );
});

test('a seed determines the sample, which covers each folder and parses', () => {
  const sample = drawMutants(1, 60);
  assert.deepEqual(drawMutants(1, 60), sample);
  assert.notDeepEqual(drawMutants(2, 60), sample);
  for (const folder of sampledFolders) assert.equal(sample.filter(({ file }) => file.startsWith(folder)).length, 20);
  for (const mutant of sample)
    assert.deepEqual(parseSync(mutant.file, plant(mutant, readFileSync(join(root, mutant.file), 'utf8'))).errors, [], mutant.name);
});

test('every file that can be mutated maps to tests that exist', () => {
  const sampled = sampledFolders.flatMap((folder) => globSync(`${folder}/**/*.ts`, { cwd: root }));
  for (const file of new Set([...sampled, ...mutants.map((mutant) => mutant.file)])) {
    assert.notDeepEqual(testsOf(file), [], file);
    for (const tests of testsOf(file)) assert.ok(existsSync(join(root, tests)), `${tests}, mapped to ${file}, is missing`);
  }
});
