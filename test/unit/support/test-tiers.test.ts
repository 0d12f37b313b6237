import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { test } from 'node:test';
import { installationRoot } from '../../../src/util/installation.ts';
import { selectSteps } from '../../support/journey-steps.ts';
import { describeOmissions, planRun, type Selection } from '../../support/runner/plan.ts';

const selection = (changes: Partial<Selection>): Selection => ({ named: [], tiers: ['basic'], isFull: false, skipped: [], ...changes });

function stepsOf(changes: Partial<Selection>, simArguments: readonly string[] = []) {
  return planRun(selection(changes), { reports: '/reports', isVerbose: false, simArguments, contract: { files: /./, env: {} } }).flat();
}

const filesOf = (changes: Partial<Selection>): string[] =>
  stepsOf(changes)
    .flatMap(({ args }) => args.filter((argument) => argument.endsWith('.test.ts')))
    .toSorted();

const filesExcept = (folders: string): string[] =>
  globSync('test/**/*.test.ts', { cwd: installationRoot, exclude: [`test/*/{${folders}}/**`, 'test/fixtures/**'] }).toSorted();

test('the two tiers run every file of the regular suites exactly once', () => {
  const expected = filesExcept('compat,soak,engines,vm');
  assert.deepEqual([...filesOf({}), ...filesOf({ tiers: ['remaining'] })].toSorted(), expected);
  assert.deepEqual(filesOf({ tiers: ['basic', 'remaining'] }), expected);
  assert.deepEqual(filesOf({ tiers: ['basic', 'remaining'], isFull: true }), filesExcept('soak,engines,vm'));
});

test('no step and no report occurs in both tiers', () => {
  const steps = stepsOf({ tiers: ['basic', 'remaining'] });
  assert.equal(new Set(steps.map(({ args }) => args.join())).size, steps.length);
  const reports = steps.flatMap(({ report }) => report ?? []);
  assert.equal(new Set(reports).size, reports.length);
  assert.ok(steps.some(({ name }) => name === 'simulation runs'));
});

test('the basic tier has the static checks, the tests without a cluster, and one cluster', () => {
  const names = stepsOf({}).map(({ name }) => name);
  for (const name of ['typecheck', 'lint', 'unit', 'python', 'scripts', 'model+sim']) assert.ok(names.includes(name), name);
  assert.deepEqual(
    filesOf({}).filter((file) => /^test\/(cluster|servers|jupyter|browser|contract)\//.test(file)),
    ['test/browser/cluster.test.ts'],
  );
});

test('a named suite runs completely, and --seed runs only that simulation', () => {
  assert.deepEqual(filesOf({ named: ['sim'] }), globSync('test/model/sim/*.test.ts', { cwd: installationRoot }).toSorted());
  assert.deepEqual(
    stepsOf({ named: ['sim'] }, ['--seed', '7']).map(({ args }) => args),
    [['test/model/sim/run-histories.ts', '--seed', '7']],
  );
});

test('the summary names what did not run, and how to run it', () => {
  assert.deepEqual(describeOmissions(selection({})), [
    "The journeys and CI's other tests: ./regent test --ci",
    `${filesOf({ tiers: ['remaining'] }).length - filesOf({ tiers: ['ci'] }).length} files that CI leaves out: ./regent test --all`,
    'The slow cases of each suite: add --full',
    'compat, soak, engines, vm: ./regent test SUITE',
  ]);
  assert.deepEqual(describeOmissions(selection({ tiers: ['basic', 'remaining'], isFull: true })), [
    'soak, engines, vm: ./regent test SUITE',
  ]);
});

test('a skipped file does not run, and the summary names it', () => {
  const file = 'test/servers/hosts/upgrade.test.ts';
  const all = filesOf({ tiers: ['remaining'] });
  assert.ok(all.includes(file));
  const steps = stepsOf({ tiers: ['remaining'], skipped: [file] });
  assert.deepEqual(
    steps.flatMap(({ args }) => args.filter((argument) => all.includes(argument))).toSorted(),
    all.filter((each) => each !== file),
  );
  assert.ok(describeOmissions(selection({ skipped: [file] })).includes(`${file}: skipped`));
});

test('a step runs in its own journey, after the steps that it needs', () => {
  assert.deepEqual(selectSteps(['local/restore']), ['local/backup', 'local/purge', 'local/restore']);
  assert.deepEqual(selectSteps(['local/job']), ['local/job']);
  assert.deepEqual(selectSteps(['local', 'servers']), selectSteps([]));
  assert.deepEqual(selectSteps(['job']), []);
  assert.deepEqual(filesOf({ named: ['journeys'], steps: ['servers/upgrade'] }), ['test/servers/journey/servers.test.ts']);
});

test('a resumed run has only what has not passed, and the images for it', () => {
  const full = { tiers: ['basic', 'remaining'], isFull: true } as const;
  const left = ['lint', 'test/cluster/rig/operations.test.ts'];
  const passed = [...filesOf(full), ...stepsOf(full).map(({ name }) => name)].filter((name) => !left.includes(name));
  assert.deepEqual(
    stepsOf({ ...full, passed }).map(({ name }) => name),
    ['lint', 'images', 'rig'],
  );
  assert.deepEqual(filesOf({ ...full, passed }), left.slice(1));
});
