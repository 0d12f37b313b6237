/** CI runs one fixed selection, in which every area of the product has a case on a real cluster. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeProgram } from '../../../src/cli/main.ts';
import { tryRead } from '../../../src/util/files.ts';
import { installationRoot } from '../../../src/util/installation.ts';
import { journeyFileOf, stepNames, stepsInCi } from '../../support/journey-steps.ts';
import { areas, type Area } from '../../support/runner/areas.ts';
import { dependenciesOf } from '../../support/runner/changed.ts';
import { planRun } from '../../support/runner/plan.ts';
import { pythonRegressions, regressions } from '../../support/runner/regressions.ts';
import { testFilesOf } from '../../support/runner/test-files.ts';

const read = (file: string): string => readFileSync(join(installationRoot, file), 'utf8');
const options = { reports: '/reports', isVerbose: false, simArguments: [], contract: { files: /./, env: {} } };
const ciFiles = testFilesOf(planRun({ named: [], tiers: ['basic', 'ci'], isFull: false, skipped: [] }, options).flat());

const commandsWithoutArea = {
  'need no cluster': ['init', 'image', 'completion', 'demo', 'lab', 'test', 'statecharts', 'settings'],
  'expose a part of `up`': ['rig', 'docker'],
  'need a local cluster under systemd, which only the hosts suite has': ['service'],
};

test('CI runs the basic tier and then --ci, with no other option and no look at the clock', () => {
  const script = read('.ci/run');
  assert.deepEqual(script.match(/(?<="\$regent" )[^>&\n]*[^>&\s]/g), ['test', 'test --ci']);
  assert.doesNotMatch(script, /SECONDS|\bdate\b|REGENT_TEST_/);
});

for (const [name, { cases }] of Object.entries<Area>(areas))
  test(`CI tests the area "${name}" on a real cluster`, () => {
    assert.ok(cases.some((each) => typeof each !== 'string' || stepsInCi.includes(each)));
    for (const each of cases) {
      const file = typeof each === 'string' ? journeyFileOf(each) : each.file;
      assert.ok(ciFiles.includes(file), `CI does not run ${file}`);
      if (typeof each === 'string') assert.ok(stepNames.includes(each), `there is no step ${each}`);
      else
        assert.match(
          read(file),
          new RegExp(`^ *test\\(['"]${RegExp.escape(each.title)}`, 'm'),
          `${file} has no regular test "${each.title}"`,
        );
    }
  });

// Node passes a file in which no title matches.
test('every listed regression test exists, and CI runs it once', () => {
  for (const [file, titles] of regressions) {
    assert.equal(ciFiles.filter((each) => each === file).length, 1, file);
    const sources = [...dependenciesOf(file)].filter((path) => /^test\/.*\.ts$/.test(path));
    const text = sources.map((path) => tryRead(join(installationRoot, path))).join('\n');
    for (const title of titles)
      assert.ok(new RegExp(`\\b(test|describe)\\(\\s*['"\`]${RegExp.escape(title)}`).test(text), `${file} has no regular test "${title}"`);
    const wrapper = /^else\b.*?\btest\('([^']+)/ms.exec(read(file))?.[1];
    assert.ok(wrapper === undefined || titles.some((title) => wrapper.startsWith(title)), `${file} also needs the title "${wrapper}"`);
  }
  for (const [file = '', name] of pythonRegressions.map((id) => id.split('::'))) assert.ok(read(file).includes(`def ${name}(`), name);
});

test('the journeys declare every step, in order', () => {
  const files = [...new Set(stepNames.map(journeyFileOf))];
  assert.deepEqual(
    files.flatMap((file) => read(file).match(/(?<=^ {2}(step|deployedStep)\(\s*')[^']+/gm) ?? []),
    stepNames,
  );
});

test('every command belongs to an area', () => {
  const assigned = [...Object.values<Area>(areas).flatMap(({ commands }) => commands), ...Object.values(commandsWithoutArea).flat()];
  assert.deepEqual(
    assigned.toSorted(),
    makeProgram(() => undefined)
      .commands.map((command) => command.name())
      .toSorted(),
  );
});
