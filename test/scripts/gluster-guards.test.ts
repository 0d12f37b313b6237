/** The GlusterFS guards on Python 3.11, which Debian 12 has. Needs neither root nor GlusterFS. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { tryCommand } from '../../src/util/process.ts';
import { provideEnvironment } from '../support/python/environment.ts';
import { pyright, root } from './linters.ts';

test('the guards pass pytest on recorded data with Python 3.11', async () => {
  const tests = join(import.meta.dirname, 'gluster-guards');
  const python = await provideEnvironment('3.11', [join(tests, 'requirements.txt')]);
  const { exitCode, stdout, stderr } = await tryCommand(python, ['-IB', '-m', 'pytest', '--quiet', tests], { timeoutMs: 600_000 });
  assert.equal(exitCode, 0, stdout + stderr);
});

test('the guards pass pyright for Python 3.11', async () => {
  const { exitCode, stdout, stderr } = await pyright([join(root, 'src/storage/gluster_guards')], ['--pythonversion', '3.11']);
  assert.equal(exitCode, 0, stdout + stderr);
});
