/** The cases of the history that mount file systems. The others are in image/python/tests/versions. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pythonDirectory } from '../../../src/provision/image/image.ts';
import { tryCommand } from '../../../src/util/process.ts';
import { provideTestEnvironment } from '../../support/python/environment.ts';

const plugins = ['no:cacheprovider', 'pytest_jupyter.jupyter_core', 'support.share', 'support.versions'].flatMap((name) => ['-p', name]);

test('earlier versions on a share that is small enough to fill', { skip: process.getuid?.() !== 0 && 'mounts need root' }, async () => {
  const pytest = [await provideTestEnvironment(), '-m', 'pytest', ...plugins, '-c', join(pythonDirectory, 'pyproject.toml')];
  const file = join(import.meta.dirname, 'versions/test_full_share.py');
  const { exitCode, stdout, stderr } = await tryCommand('unshare', ['--mount', ...pytest, file], { timeoutMs: 600_000 });
  assert.equal(exitCode, 0, stdout + stderr);
});
