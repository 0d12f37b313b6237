import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { affectedBy } from '../../support/runner/changed.ts';
import { changedFiles, hashWorkingTree } from '../../support/runner/working-tree.ts';

const withClusters = (changed: string): readonly string[] =>
  affectedBy([changed])
    .files.filter((file) => /^test\/(cluster|servers|browser)\//.test(file))
    .toSorted();

test("a source file selects the tests that import it, its area's topics and its step", () => {
  const source = 'src/machines/jobs/jobs.machine.ts';
  const { files, steps, hasPython } = affectedBy([source]);
  for (const file of ['model/statecharts/jobs', 'model/sim/jobs', 'cluster/rig/operations', 'cluster/journey/local'])
    assert.ok(files.includes(`test/${file}.test.ts`), file);
  assert.ok(!files.includes('test/servers/journey/servers.test.ts'));
  assert.deepEqual({ steps, hasPython }, { steps: ['local/job'], hasPython: false });
});

test('Python, the launcher, a command and a source without an area each select a real cluster', () => {
  assert.partialDeepStrictEqual(affectedBy(['image/python/src/regent_jupyter/backup/new.py']), {
    steps: ['local/backup'],
    hasPython: true,
  });
  assert.deepEqual(affectedBy(['regent']).steps, ['local/upgrade']);
  assert.deepEqual(affectedBy(['src/cli/commands/cp.ts']).steps, ['servers/commands']);
  assert.ok(withClusters('src/util/new.ts').includes('test/browser/cluster.test.ts'));
});

test('a test helper selects its users, a recording its suite, and a page no cluster', () => {
  const helper = 'test/servers/hosts/deployed-upgrade.ts';
  assert.deepEqual(withClusters(helper), ['test/servers/hosts/deploy-upgrade.test.ts', 'test/servers/journey/servers.test.ts']);
  assert.deepEqual(affectedBy([helper]).steps, ['servers']);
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
