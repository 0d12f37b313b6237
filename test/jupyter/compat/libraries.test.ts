/** Used objects of popular libraries survive a failover and a planned move. Needs micromamba, for PyTorch's CPU build. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { baseLocks, pythonDirectory } from '../../../src/host/image/image.ts';
import { tryCommand } from '../../../src/util/process.ts';
import { provideCondaEnvironment } from '../../support/python/environment.ts';

const file = (name: string) => join(import.meta.dirname, 'variables', name);
const locks = [...baseLocks('full'), file('common.txt'), file('libraries.txt')];

for (const [, library = ''] of readFileSync(file('libraries.toml'), 'utf8').matchAll(/^\[(.+)\]$/gm))
  test(`${library}: Regent restores what cloudpickle restores, and lists the rest`, async (t) => {
    const python = await provideCondaEnvironment(['python=3.13', 'pytorch=2.14.1=cpu*'], locks);
    const args = [`PYTHONPATH=${join(pythonDirectory, 'tests')}`, python, file('compare.py'), library];
    const { exitCode, stdout, stderr } = await tryCommand('env', args, { timeoutMs: 900_000 });
    assert.equal(exitCode, 0, stdout + stderr);
    assert.doesNotMatch(stderr, /fork/i);
    t.diagnostic(stdout.trim());
  });
