import assert from 'node:assert/strict';
import { cpSync, mkdtempDisposableSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { installationRoot } from '../../../src/util/installation.ts';
import { tryCommand } from '../../../src/util/process.ts';

test('a checkout whose path Vite would truncate is refused before the needs are installed', async () => {
  using checkout = mkdtempDisposableSync(join(tmpdir(), 'regent-c#-'));
  const copied = ['package-lock.json', 'package.json', 'packages/inspector/src', 'image/report-scripts.txt', 'src', 'tools/demo.ts'];
  for (const path of copied) cpSync(join(installationRoot, path), join(checkout.path, path), { recursive: true });
  const entries = readdirSync(checkout.path);
  const install = "await (await import('./src/host/needs/install.ts')).installNeeds({ page: true }, console.log)";
  for (const args of [['tools/demo.ts'], ['--input-type=module', '-e', install]]) {
    const { exitCode, stderr } = await tryCommand('env', [`--chdir=${checkout.path}`, process.execPath, ...args]);
    assert.notEqual(exitCode, 0);
    assert.match(stderr, /the path ".*regent-c#-.*" contains "#"/);
  }
  assert.deepEqual(readdirSync(checkout.path), entries);
});
