/** JupyterLab's types come with about 300 packages. They are a fixture, because a checkout's first `up` installs every dev dependency. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { imageSources } from '../../src/host/image/image.ts';
import { tryCommand } from '../../src/util/process.ts';
import { installFixture } from '../fixtures/install.ts';
import { root } from './linters.ts';

/** The extension's tsconfig.json points here. The link stays, for editors. */
const types = join(root, 'node_modules/.regent-lab-types');

before(() => {
  const { folder } = installFixture('jupyterlab');
  rmSync(types, { force: true });
  symlinkSync(join(folder, 'node_modules'), types);
});

test("the extension is checked against the types of the image's JupyterLab", () => {
  const { version } = JSON.parse(readFileSync(join(types, '@jupyterlab/application/package.json'), 'utf8')) as { version: string };
  assert.equal(version, /^jupyterlab==(\S+)/m.exec(readFileSync(join(imageSources, 'requirements.txt'), 'utf8'))?.[1]);
});

for (const [program, option] of Object.entries({ tsc: '--project', oxlint: '--deny-warnings' })) {
  test(`the JupyterLab extension passes ${program}`, async () => {
    const args = [`--chdir=${root}`, process.execPath, `node_modules/.bin/${program}`, option, 'image/extension'];
    const { exitCode, stdout, stderr } = await tryCommand('env', args, { timeoutMs: 600_000 });
    assert.equal(exitCode, 0, stdout + stderr);
  });
}
