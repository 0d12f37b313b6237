/** Runs each scenario of packages/scenarios.py with the image's pip and uv. Plain folders stand for the share and for the containers. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { cacheDirectory, imageSources } from '../../src/provision/image/image.ts';
import { fetchWheels } from '../../src/provision/image/wheels.ts';
import { tryCommand } from '../../src/util/process.ts';
import { slowTest } from '../extent.ts';

const source = readFileSync(join(import.meta.dirname, 'packages/scenarios.py'), 'utf8');
const scenarios = [...source.matchAll(/^def (test_\w+)/gm)].map(([, name = '']) => name);

/** Further variants of the kills during an install. */
const slowScenarios = /killed_at_any_step|any_step_of_an_update|any_step_of_a_migration/;

async function run(...args: readonly string[]): Promise<void> {
  const python = [`--chdir=${import.meta.dirname}`, '/usr/bin/python3', '-B', '-m', 'packages.scenarios'];
  const { exitCode, stdout, stderr } = await tryCommand('env', [...python, ...args], { timeoutMs: 600_000 });
  assert.equal(exitCode, 0, stdout + stderr);
}

describe("the user's Python packages", { concurrency: 2 }, () => {
  let folder = '';
  before(async () => {
    // /tmp may be `noexec`, or too small for the reserve that an install keeps.
    folder = mkdtempSync('/var/tmp/regent-packages-');
    const locks = ['installer.txt', 'requirements-uv.txt'].map((lock) => join(imageSources, lock));
    await run('unpack', await fetchWheels(cacheDirectory(), locks), join(folder, 'tools'));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  // The folders are numbered, because pip writes another kind of script for an interpreter with a long path.
  for (const [k, name] of scenarios.entries())
    void (slowScenarios.test(name) ? slowTest : test)(name.slice('test_'.length).replaceAll('_', ' '), () =>
      run(name, join(folder, 'tools'), join(folder, String(k))),
    );
});
