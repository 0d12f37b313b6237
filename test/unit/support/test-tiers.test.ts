import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { installationRoot } from '../../../src/util/installation.ts';
import { selectSteps } from '../../support/journey-steps.ts';
import { describeOmissions, planRun, type Selection } from '../../support/runner/plan.ts';
import { findTestFile, neededSuites, testFilesOf } from '../../support/runner/test-files.ts';

const selection = (changes: Partial<Selection>): Selection => ({ named: [], tiers: ['basic'], isFull: false, skipped: [], ...changes });

function stepsOf(changes: Partial<Selection>, simArguments: readonly string[] = []) {
  return planRun(selection(changes), { reports: '/reports', isVerbose: false, simArguments, contract: { files: /./, env: {} } }).flat();
}

const filesOf = (changes: Partial<Selection>): string[] => testFilesOf(stepsOf(changes)).toSorted();

const namesOf = (changes: Partial<Selection>): string[] => stepsOf(changes).map(({ name }) => name);

const filesExcept = (folders: string): string[] =>
  globSync('test/**/*.test.ts', { cwd: installationRoot, exclude: [`test/*/{${folders}}/**`, 'test/fixtures/**'] }).toSorted();

test('the two tiers run every file of the regular suites and of CI exactly once', () => {
  const expected = [...new Set([...filesExcept('compat,soak,engines,vm'), ...filesOf({ tiers: ['ci'] })])].toSorted();
  assert.deepEqual([...new Set([...filesOf({}), ...filesOf({ tiers: ['remaining'] })])].toSorted(), expected);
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

test('the basic tier has quick tests, a small model of every statechart, and one cluster', () => {
  assert.deepEqual(namesOf({}), ['node image', 'python', 'model', 'simulation runs', 'unit', 'rig']);
  assert.deepEqual(neededSuites(stepsOf({})).toSorted(), ['cluster', 'model', 'python', 'unit']);
  for (const file of globSync('*/*.machine.ts', { cwd: join(installationRoot, 'src/machines') }))
    assert.ok(filesOf({}).includes(`test/model/statecharts/${basename(file).replace('.machine', '.test')}`), file);
});

test('without a privilege, the basic tier leaves out only its cluster, and says why', () => {
  assert.deepEqual(namesOf({ missingPrivilege: 'root' }), ['python', 'model', 'simulation runs', 'unit']);
  assert.match(describeOmissions(selection({ missingPrivilege: 'root' })).join('\n'), /^The real cluster .*: it needs root$/m);
});

test('without a privilege, --ci fails', () => {
  const run = [process.execPath, 'test/support/run.ts', '--ci'];
  const unprivileged = process.getuid?.() === 0 ? ['setpriv', '--bounding-set=-sys_admin', '--inh-caps=-sys_admin', ...run] : run;
  const { status, stderr } = spawnSync('env', unprivileged, { cwd: installationRoot, encoding: 'utf8', timeout: 60_000 });
  assert.match(stderr, /start clusters, which need /);
  assert.equal(status, 3);
});

test('CI has the static checks, coverage, every unit test and the complete models', () => {
  const steps = stepsOf({ tiers: ['ci'] });
  for (const name of ['typecheck', 'typecheck of the page', 'lint', 'unused code', 'format'])
    assert.ok(namesOf({ tiers: ['ci'] }).includes(name), name);
  assert.ok(steps.some(({ args }) => args.includes('--cov')));
  assert.ok(steps.every(({ env }) => env?.['REGENT_TEST_SMALL_MODELS'] === undefined));
  const inCi = new Set(filesOf({ tiers: ['basic', 'ci'] }));
  for (const file of filesOf({ named: ['unit', 'scripts', 'model'] })) assert.ok(inCi.has(file), file);
});

test('a named file runs alone and once, with the tools of its suite', () => {
  const [unit, borrowed] = ['test/unit/util/lock.test.ts', 'test/servers/hosts/deploy.test.ts'];
  assert.deepEqual(namesOf({ files: [unit] }), ['unit']);
  assert.deepEqual(namesOf({ files: ['test/model/sim/found.test.ts'] }), ['sim']);
  assert.deepEqual(filesOf({ files: [unit, borrowed, unit] }), [borrowed, unit]);
  assert.deepEqual(filesOf({ named: ['lab'], files: [unit] }), [...filesOf({ named: ['lab'] }), unit]);
  assert.deepEqual(neededSuites(stepsOf({ files: [borrowed, 'image/python/tests/test_imports.py'] })), ['hosts', 'python']);
});

test('a file is found from the working folder or the checkout, and any other argument is refused', () => {
  const file = 'test/unit/util/lock.test.ts';
  for (const name of [file, './util/lock.test.ts', join(installationRoot, file)])
    assert.equal(findTestFile(name, join(installationRoot, 'test/unit')), file);
  assert.throws(() => findTestFile('units'), /unknown suite "units"/);
  assert.throws(() => findTestFile('test/unit/absent.test.ts'), /does not exist/);
  for (const name of ['test/unit', 'test/support/run.ts']) assert.throws(() => findTestFile(name), /is not a test file/);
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
    'The static checks, the complete models, Chromium and the journeys: ./regent test --ci',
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
  assert.deepEqual(
    filesOf({ tiers: ['remaining'], skipped: [file] }),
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
    ['images', 'lint', 'rig'],
  );
  assert.deepEqual(filesOf({ ...full, passed }), left.slice(1));
});
