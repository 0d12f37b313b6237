// @tags linux
/** The arguments of `cp`, the text of `ssh-config`, and the settings `base-url` and `debian-packages`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { externalRequest } from '../../../src/operations/change-request.ts';
import { planCopy } from '../../../src/operations/ssh/copy-plan.ts';
import { sourcesOf } from '../../../src/config/sources.ts';
import { sshConfigText } from '../../../src/operations/ssh/config-text.ts';
import { UsageError } from '../../../src/domain/errors.ts';
import { readSettings, type Settings } from '../../../src/domain/settings.ts';
import { nodeImage, packagesOf } from '../../../src/host/image/image.ts';

const kindOf = (path: string): 'file' | 'folder' | null => (path === '.' ? 'folder' : path === 'absent' ? null : 'file');
const plan = (...args: readonly string[]): unknown =>
  planCopy(args, kindOf).map(({ container, operands }) => [container, ...operands('H')]);
const settingsOf = (options: Record<string, string>): Settings => readSettings(sourcesOf(options, {}));

test('a path of cp starts at the notebook folder, and is never a pattern or an option', () => {
  assert.deepEqual(plan('-x', 'a b:c', ':'), [[null, './-x', './a b:c', 'H:/shared/notebooks/']]);
  assert.deepEqual(plan('lab-1:~/a*', ':/tmp/b', '.'), [
    ['lab-1', 'H:/shared/home/a\\*', './.'],
    [null, 'H:/tmp/b', './.'],
  ]);
});

test('cp refuses what it cannot copy before it connects', () => {
  for (const args of [[':a'], ['a', 'b'], [':a', ':b'], ['a', ':b', '.'], ['absent', ':'], [':a', ':b', 'file'], ['', ':']])
    assert.throws(() => plan(...args), UsageError, args.join(' '));
});

test('ssh-config quotes its paths, and refuses one that would end a quotation', () => {
  const config = { name: 'lab', program: ['/a b/regent'], selection: ['--config', '/$x/100%.yaml'], folder: '/keys' };
  assert.match(sshConfigText(config), /^ {2}ProxyCommand '\/a b\/regent' ssh --config '\/\$x\/100%%\.yaml' --stdio %h$/m);
  for (const folder of ['/a"b', '/a\nHost *']) assert.throws(() => sshConfigText({ ...config, folder }), UsageError);
});

test('base-url gets its slashes, and must be a plain path', () => {
  for (const baseUrl of ['a/b', '/a/b', 'a/b/', '/a/b/']) assert.equal(settingsOf({ baseUrl }).baseUrl, '/a/b/');
  assert.equal(settingsOf({ baseUrl: '/' }).baseUrl, '/');
  for (const baseUrl of ['https://example.org/a', '//a', '/a/../b', '/.regent', '/a b', '/a?b', '/(a)', '/%2e'])
    assert.throws(() => settingsOf({ baseUrl }), /--base-url/, baseUrl);
});

test('debian-packages takes only package names, and their order does not change the image', () => {
  const image = (debianPackages?: string): ReturnType<typeof nodeImage> =>
    nodeImage('/nonexistent', packagesOf(settingsOf(debianPackages === undefined ? {} : { debianPackages })));
  assert.deepEqual(image('g++,tree'), image('tree g++ tree'));
  assert.notEqual(image('tree').tag, image().tag);
  assert.equal(image('tree').basePath, image().basePath);
  for (const names of ['-oDebug=1', 'git-', 'a;b', '$(id)', 'lib*', './a.deb', 'Tree'])
    assert.throws(() => image(names), /--debian-packages/, names);
  assert.throws(() => externalRequest({ debianPackages: 'tree' }), /--debian-packages needs a local cluster/);
});
