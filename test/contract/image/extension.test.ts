import assert from 'node:assert/strict';
import { cpSync, globSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { buildExtension } from '../../../src/host/image/extension.ts';
import { moduleFiles, ownFiles } from '../../../src/host/versions/contents.ts';
import { installationRoot } from '../../../src/util/installation.ts';
import { command } from '../../../src/util/process.ts';

const scriptIn = (root: string): string => readFileSync(join(root, globSync('**/remoteEntry.*.js', { cwd: root }).join()), 'utf8');

test('the files that a server receives build the same JupyterLab extension as a checkout, under any path', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-extension-'));
  const copy = join(folder.path, '.cache/my [copy] (é) #1');
  const [fromCopy, fromCheckout] = [join(folder.path, 'a'), join(folder.path, 'b')];
  for (const file of [...ownFiles(installationRoot), ...moduleFiles(installationRoot)])
    cpSync(join(installationRoot, file), join(copy, file), { dereference: true });
  const script = 'require(process.argv[1]).buildExtension(process.argv[2])';
  const args = ['-e', script, join(copy, 'src/host/image/extension.ts'), fromCopy];
  await command('env', ['-i', '--chdir=/', process.execPath, ...args], { timeoutMs: 300_000 });
  await buildExtension(fromCheckout);
  assert.match(scriptIn(fromCheckout), /regent:status/);
  assert.equal(scriptIn(fromCopy), scriptIn(fromCheckout));
});
