// @tags linux
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { installationRoot } from '../../../src/util/installation.ts';
import { needsByTag } from '../../support/needs.ts';
import { affectedBy } from '../../support/runner/changed.ts';
import { findTestFile, readOptions } from '../../support/runner/options.ts';
import { needsOf, planRun } from '../../support/runner/plan.ts';
import { describeOmissions, type Selection } from '../../support/runner/selection.ts';
import { suites } from '../../support/runner/suites.ts';
import { otherTags, parseTestFile, stepsNamed, testFiles, tiers } from '../../support/runner/test-files.ts';

const optionsOf = (line: string) => readOptions(line.match(/\S+/g) ?? [], {});

function stepsOf(line: string, changes: Partial<Selection> = {}) {
  const { selection, simArguments } = optionsOf(line);
  return planRun({ ...selection, ...changes }, { reports: '/reports', simArguments }).flat();
}

const filesOf = (line: string, changes?: Partial<Selection>): string[] =>
  stepsOf(line, changes)
    .flatMap(({ files = [] }) => files.map(({ path }) => path))
    .toSorted();

const namesOf = (line: string, changes?: Partial<Selection>): string[] => stepsOf(line, changes).map(({ name }) => name);

const omissionsOf = (line: string, changes?: Partial<Selection>) => describeOmissions({ ...optionsOf(line).selection, ...changes });

const filesExcept = (folders: string): string[] =>
  globSync(['test/**/*.test.ts', 'image/python/tests/**/test_*.py'], {
    cwd: installationRoot,
    exclude: [`test/*/{${folders}}/**`, 'test/fixtures/**'],
  }).toSorted();

test("a file has its folder's tags, unless its first line replaces them", () => {
  const unit = 'test/unit/util/new.test.ts';
  assert.partialDeepStrictEqual(parseTestFile(unit, ''), { suite: 'unit', tier: 'ci', isPortable: true });
  assert.partialDeepStrictEqual(parseTestFile(unit, '// @tags basic linux\r\n'), { suite: 'unit', tier: 'basic', isPortable: false });
  assert.equal(parseTestFile('test/unit/domain/etcd/new.test.ts', '').tier, 'basic');
  assert.equal(parseTestFile('test/cluster/rig/new.test.ts', '').tier, 'all');
  assert.equal(parseTestFile('image/python/tests/test_new.py', '# @tags ci\n').tier, 'ci');
});

test('every file belongs to a suite, and has only known tags, on its first line', () => {
  const known = [...tiers, ...suites.keys(), ...Object.keys(needsByTag()), ...otherTags];
  for (const { path, suite, tags } of testFiles) {
    assert.notEqual(suite, '', `Add the folder of ${path} to test/support/runner/test-files.ts.`);
    for (const tag of tags) assert.ok(known.includes(tag), `${path} has the unknown tag "${tag}".`);
    // The tests of the runner quote tags.
    if (path.startsWith('test/unit/support/')) continue;
    const rest = readFileSync(join(installationRoot, path), 'utf8').replace(/^(\/\/|#) @tags \w/, '');
    assert.doesNotMatch(rest, /@tags?\b|\btags: \['(ci|all|slow)'/, `${path}: write \`// @tags\` on line 1, or use test/support/tags.ts.`);
  }
});

test('no cluster starts among the regressions, which run in parallel', () => {
  for (const { path } of stepsOf('--ci').find(({ name }) => name === 'regressions')?.files ?? assert.fail())
    assert.doesNotMatch(readFileSync(join(installationRoot, path), 'utf8'), /\bstartCluster\(/, path);
});

// Node passes a file in which no test has the tag.
test('CI reaches every test with the tag ci, also in a topic or a namespace', () => {
  const inCi = new Set([...filesOf(''), ...filesOf('--ci')]);
  for (const path of globSync('test/{browser,cluster,contract,jupyter,model,package,servers}/**/*.ts', { cwd: installationRoot })) {
    const source = readFileSync(join(installationRoot, path), 'utf8');
    if (!parseTestFile(path, source).hasCiTests) continue;
    const users = path.endsWith('.test.ts') ? [path] : affectedBy([path]).files.filter((file) => !file.startsWith('test/unit/'));
    assert.ok(
      users.some((file) => inCi.has(file)),
      `The test file that uses ${path} needs a test with the tag ci.`,
    );
    if (source.includes('rerunInNamespace('))
      assert.match(source, /^(} )?else\b[^]*\bci\b/m, `The test that reruns ${path} needs the tag ci.`);
  }
});

test('the two tiers run every file of the regular suites and of CI exactly once', () => {
  const expected = [...new Set([...filesExcept('compat,soak,engines,vm'), ...filesOf('--ci')])].toSorted();
  assert.deepEqual([...new Set([...filesOf(''), ...filesOf('--remaining')])].toSorted(), expected);
  assert.deepEqual(filesOf('--all'), expected);
  assert.deepEqual(filesOf('--all --full'), filesExcept('soak,engines,vm'));
});

test('no step and no report occurs in both tiers', () => {
  const steps = stepsOf('--all');
  assert.equal(new Set(steps.map(({ args }) => args.join())).size, steps.length);
  const reports = steps.flatMap(({ report }) => report ?? []);
  assert.equal(new Set(reports).size, reports.length);
  assert.ok(steps.some(({ name }) => name === 'simulation runs'));
});

test('the basic tier has quick tests, a small model of every statechart, and one cluster', () => {
  const names = namesOf('').map((name) => name.replace('model+sim', 'model'));
  assert.deepEqual(names, ['node image', 'python', 'model', 'simulation runs', 'unit', 'rig']);
  assert.deepEqual([...new Set(needsOf(stepsOf('')))].filter((tag) => tag in needsByTag()).toSorted(), ['cluster', 'python']);
  for (const file of globSync('*/*.machine.ts', { cwd: join(installationRoot, 'src/machines') }))
    assert.ok(filesOf('').includes(`test/model/statecharts/${basename(file).replace('.machine', '.test')}`), file);
});

test('without a privilege, the basic tier leaves out only its cluster, and says why', () => {
  const changes = { missingPrivilege: 'root' };
  assert.deepEqual(namesOf('', changes), namesOf('').slice(1, -1));
  assert.match(omissionsOf('', changes).join('\n'), /^The real cluster .*: it needs root$/m);
});

test('without a privilege, --ci fails', () => {
  const run = [process.execPath, 'test/support/run.ts', '--ci'];
  const unprivileged = process.getuid?.() === 0 ? ['setpriv', '--bounding-set=-sys_admin', '--inh-caps=-sys_admin', ...run] : run;
  const { status, stderr } = spawnSync('env', unprivileged, { cwd: installationRoot, encoding: 'utf8', timeout: 60_000 });
  assert.match(stderr, /start clusters, which need /);
  assert.equal(status, 3);
});

test('CI runs the basic tier and then --ci, with no other option and no look at the clock', () => {
  const script = readFileSync(join(installationRoot, '.ci/run'), 'utf8');
  assert.deepEqual(script.match(/(?<="\$regent" )[^>&\n]*[^>&\s]/g), ['test', 'test --ci']);
  assert.doesNotMatch(script, /SECONDS|\bdate\b|REGENT_TEST_/);
});

test('CI has the static checks, coverage, every unit test and the complete models, and installs no MariaDB', () => {
  const steps = stepsOf('--ci');
  for (const name of ['typecheck', 'typecheck of the page', 'lint', 'unused code', 'format'])
    assert.ok(namesOf('--ci').includes(name), name);
  assert.ok(steps.some(({ args }) => args.includes('--cov')));
  assert.ok(steps.every(({ env }) => env?.['REGENT_TEST_SMALL_MODELS'] === undefined));
  const inCi = new Set([...filesOf(''), ...filesOf('--ci')]);
  for (const file of filesOf('unit scripts model')) assert.ok(inCi.has(file), file);
  // It conflicts with the MySQL of GitHub's runners.
  assert.ok(!needsOf(steps).includes('mariadb'));
});

/** Returns the tests of a small file that pass with the options and the environment of a step. */
function runLike(line: string, name: string, body: string): string {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-tags-'));
  const support = new URL('../../support/', import.meta.url).href;
  const imports = `import { test } from 'node:test'; import { all, ci, slow } from '${support}tags.ts';
    import { journey, step } from '${support}journey.ts';`;
  writeFileSync(join(folder.path, 'a.test.mjs'), imports + body);
  const { args, env } = stepsOf(line).findLast((step) => step.name === name) ?? assert.fail(`no step ${name}`);
  const options = args.filter((argument) => argument.startsWith('--') && !argument.startsWith('--test-reporter'));
  const { stdout } = spawnSync(process.execPath, [...options, '--test-reporter=tap'], {
    cwd: folder.path,
    env: { ...process.env, ...env, NODE_TEST_CONTEXT: undefined },
    encoding: 'utf8',
  });
  return stdout.match(/(?<=^ *ok \d+ - )[^J].*/gm)?.join() ?? stdout;
}

test("a test's tag overrides the tier of its file", () => {
  const body = "test('plain'); test('ci', ci); test('all', all); test('slow', slow);";
  assert.equal(runLike('--ci', 'regressions', body), 'ci');
  assert.equal(runLike('--ci', 'unit', body), 'plain,ci');
  assert.equal(runLike('--all', 'unit', body), 'plain,ci,all');
  assert.ok(stepsOf('--all').every(({ args }) => !args.join().includes('not all')));
  assert.equal(runLike('--all --full', 'unit', body), 'plain,ci,all,slow');
});

test('a step runs in its own journey, after the steps that it needs', () => {
  assert.deepEqual(stepsNamed(['job']), []);
  assert.deepEqual(filesOf('journeys --step servers/upgrade'), ['test/servers/journey/servers.test.ts']);
  const body = `journey('Journey', () => {
    step('local/job', () => {}, undefined, all);
    step('local/backup', () => {});
    step('local/restore', () => {}, undefined, { after: ['local/backup'] });
  });`;
  assert.equal(runLike('journeys --step local/restore', 'journeys', body), 'local/backup,local/restore');
  assert.equal(runLike('journeys --step local', 'journeys', body), 'local/job,local/backup,local/restore');
  assert.equal(runLike('--ci', 'journeys', body), 'local/backup,local/restore');
});

test('a named file runs alone and once, with the tools of its suite', () => {
  const [unit, borrowed] = ['test/unit/util/lock.test.ts', 'test/servers/hosts/deploy.test.ts'];
  assert.deepEqual(namesOf(unit), ['unit']);
  assert.deepEqual(namesOf('test/model/sim/found.test.ts'), ['sim']);
  assert.deepEqual(filesOf(`${unit} ${borrowed} ${unit}`), [borrowed, unit]);
  assert.deepEqual(filesOf(`lab ${unit}`), [...filesOf('lab'), unit]);
  const needs = needsOf(stepsOf(`${borrowed} image/python/tests/test_imports.py`)).filter((tag) => tag in needsByTag());
  assert.deepEqual(needs, ['python', 'hosts']);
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
  assert.deepEqual(filesOf('sim'), globSync('test/model/sim/**/*.test.ts', { cwd: installationRoot }).toSorted());
  assert.deepEqual(
    stepsOf('sim --seed 7').map(({ args }) => args),
    [['test/model/sim/run-histories.ts', '--seed', '7']],
  );
});

test('the summary names what did not run, and how to run it', () => {
  assert.deepEqual(omissionsOf(''), [
    'The static checks, the complete models, Chromium and the journeys: ./regent test --ci',
    `${filesOf('--remaining').length - filesOf('--ci').length} files that CI leaves out: ./regent test --all`,
    'The slow cases of each suite: add --full',
    'compat, soak, engines, vm: ./regent test SUITE',
  ]);
  assert.deepEqual(omissionsOf('--all --full'), ['soak, engines, vm: ./regent test SUITE']);
});

test('a skipped file does not run, and the summary names it', () => {
  const file = 'test/servers/hosts/upgrade-rolling.test.ts';
  const all = filesOf('--remaining');
  assert.ok(all.includes(file));
  assert.deepEqual(
    filesOf(`--remaining --skip ${file}`),
    all.filter((each) => each !== file),
  );
  assert.ok(omissionsOf(`--skip ${file}`).includes(`${file}: skipped`));
});

test('a resumed run has only what has not passed, and the images for it', () => {
  const left = ['lint', 'test/cluster/rig/operations.test.ts'];
  const passed = [...filesOf('--full'), ...namesOf('--full')].filter((name) => !left.includes(name));
  assert.deepEqual(namesOf('--full', { passed }), ['images', 'lint', 'rig']);
  assert.deepEqual(filesOf('--full', { passed }), left.slice(1));
});
