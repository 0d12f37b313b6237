// @tags ci
/** The cases of the history that mount file systems. The others are in image/python/tests/versions. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pythonDirectory } from '../../../src/host/image/image.ts';
import { tryCommand } from '../../../src/util/process.ts';
import { provideTestEnvironment } from '../../support/python/environment.ts';

const plugins = ['no:cacheprovider', 'pytest_jupyter.jupyter_core', 'support.share', 'support.versions'].flatMap((name) => ['-p', name]);

const needsRoot = { skip: process.getuid?.() !== 0 && 'mounts need root' };

async function runInMountNamespace(file: string) {
  const pytest = [await provideTestEnvironment(), '-m', 'pytest', ...plugins, '-c', join(pythonDirectory, 'pyproject.toml')];
  const path = join(import.meta.dirname, 'versions', file);
  const { exitCode, stdout, stderr } = await tryCommand('unshare', ['--mount', ...pytest, path], { timeoutMs: 600_000 });
  assert.equal(exitCode, 0, stdout + stderr);
}

test('earlier versions on a share that is small enough to fill', needsRoot, () => runInMountNamespace('test_full_share.py'));

test('files are saved, moved and restored across bind mounts of one file system', needsRoot, () =>
  runInMountNamespace('test_bind_mounts.py'),
);
