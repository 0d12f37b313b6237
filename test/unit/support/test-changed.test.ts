// @tags linux
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { affectedBy } from '../../support/runner/changed.ts';
import { stepsNamed } from '../../support/runner/test-files.ts';
import { changedFiles, hashWorkingTree } from '../../support/runner/working-tree.ts';

const withClusters = (changed: string): readonly string[] =>
  affectedBy([changed])
    .files.filter((file) => /^test\/(cluster|servers|browser)\//.test(file))
    .toSorted();

test('a source file selects the tests that import it, and the topics and steps that are named like it', () => {
  const source = 'src/machines/jobs/jobs.machine.ts';
  const { files, steps } = affectedBy([source]);
  for (const file of ['model/statecharts/jobs', 'model/sim/jobs', 'cluster/rig/operations', 'cluster/journey/local'])
    assert.ok(files.includes(`test/${file}.test.ts`), file);
  assert.ok(!files.includes('test/servers/journey/servers.test.ts'));
  assert.ok(!files.some((file) => file.endsWith('.py')));
  assert.deepEqual(steps, ['local/job']);
});

test('every source selects a real cluster, and Python also selects pytest and the notebook features', () => {
  const { files, steps } = affectedBy(['image/python/src/regent_jupyter/backup/new.py']);
  assert.deepEqual(steps, ['local/backup']);
  for (const file of ['image/python/tests/test_imports.py', 'test/jupyter/features/kernels.test.ts']) assert.ok(files.includes(file), file);
  for (const source of ['regent', 'src/cli/commands/cp.ts', 'src/util/new.ts'])
    assert.ok(withClusters(source).includes('test/cluster/rig/smoke.test.ts'), source);
});

test('the launcher and every command select the journeys', () => {
  for (const source of ['regent', 'src/cli/commands/cp.ts', 'src/cli/commands/recover.ts'])
    for (const step of ['local/upgrade', 'local/quorum-loss', 'servers/commands'])
      assert.ok(affectedBy([source]).steps.includes(step), source);
});

test('a test helper selects its users, a recording its suite, and a page no cluster', () => {
  const helper = 'test/servers/hosts/deployed-upgrade.ts';
  assert.deepEqual(withClusters(helper), [
    'test/servers/hosts/last-release.test.ts',
    'test/servers/hosts/undeployed-releases.test.ts',
    'test/servers/journey/servers.test.ts',
  ]);
  assert.deepEqual(affectedBy([helper]).steps, stepsNamed(['servers']));
  assert.ok(affectedBy(['test/contract/recordings/calico/10-add/step.json']).files.includes('test/contract/cni.test.ts'));
  assert.ok(affectedBy(['docs/operations/backup.md']).files.includes('test/unit/docs/links.test.ts'));
  assert.deepEqual(withClusters('docs/operations/backup.md'), []);
});

test("the diff has committed, deleted and untracked files, and only an edit changes the tree's hash", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-changed-'));
  const settings = ['-c', 'user.name=test', '-c', 'user.email=test@example.org', '-c', 'commit.gpgsign=false'];
  const git = (...args: string[]) => execFileSync('git', ['-C', folder.path, ...settings, ...args], { stdio: 'pipe' });
  const write = (file: string, text = ''): void => writeFileSync(join(folder.path, file), text);
  git('init', '--initial-branch=main');
  for (const file of ['kept', 'edited', 'deleted']) write(file);
  git('add', '.');
  git('commit', '--message=First');
  git('switch', '--create', 'topic');
  const original = hashWorkingTree(folder.path);
  write('edited', 'new');
  const edited = hashWorkingTree(folder.path);
  git('commit', '--all', '--message=Second');
  assert.notEqual(edited, original);
  assert.equal(hashWorkingTree(folder.path), edited);

  rmSync(join(folder.path, 'deleted'));
  write('新 file');
  assert.deepEqual(changedFiles(folder.path, 'main'), ['deleted', 'edited', '新 file']);
  assert.throws(() => changedFiles(folder.path, 'absent'), /absent/);
});
