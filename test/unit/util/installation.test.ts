import assert from 'node:assert/strict';
import { lstatSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { installationRoot, version, withCommandName } from '../../../src/util/installation.ts';

const read = (file: string): string => readFileSync(join(installationRoot, file), 'utf8');
const manifest = (folder: string): Record<string, object> => JSON.parse(read(`${folder}/package.json`)) as Record<string, object>;

test('suggested commands get the installed name, and paths and user input stay', () => {
  assert.equal(
    withCommandName('Run `./regent up`.\n  ./regent down && ./regent up', 'regent'),
    'Run `regent up`.\n  regent down && regent up',
  );
  for (const text of ['`./regent.yaml`', 'cannot read ./regent as YAML', '"./regent up" is not allowed', '`../regent up`'])
    assert.equal(withCommandName(text, 'regent'), text);
  assert.equal(withCommandName('`./regent up`'), '`./regent up`');
});

test('the changelog starts with the current version', () => {
  assert.equal(/^## (\S+)/m.exec(read('CHANGELOG.md'))?.[1], version);
});

test('a checkout and a package use the same lock file', () => {
  assert.ok(read('package-lock.json') === read('npm-lock.json'), 'Copy package-lock.json to npm-lock.json.');
});

test('the lock file is not a link, which Git for Windows would check out as a text file', () => {
  assert.ok(lstatSync(join(installationRoot, 'package-lock.json')).isFile());
});

test('the inspector package is tested with the dependency versions that it declares', () => {
  const [root, inspector] = ['.', 'packages/inspector']
    .map(manifest)
    .map((each) => ({ ...each['dependencies'], ...each['devDependencies'] }));
  // XState is a range, so that a program can share its copy.
  assert.partialDeepStrictEqual({ ...root, xstate: '^5.19.0' }, inspector);
});

test('the lock file has the native packages of every system', () => {
  const { packages } = JSON.parse(read('package-lock.json')) as { packages: Record<string, { optionalDependencies?: object }> };
  const optional = Object.values(packages).flatMap(({ optionalDependencies = {} }) => Object.keys(optionalDependencies));
  assert.ok(optional.includes('@rolldown/binding-win32-x64-msvc'));
  assert.deepEqual(
    optional.filter((name) => !(`node_modules/${name}` in packages)),
    [],
  );
});
