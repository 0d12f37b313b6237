import assert from 'node:assert/strict';
import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pyright, root } from './linters.ts';

test("the modules that kernels load in users' environments pass pyright for Python 3.10", async () => {
  const patterns = readFileSync(join(root, 'ruff.toml'), 'utf8').match(/(?<=^").+(?=" = "py310"$)/gm) ?? [];
  const files = globSync(patterns, { cwd: root }).map((file) => join(root, file));
  assert.ok(files.some((file) => file.endsWith('regent_checkpoint/session.py')));
  // The sample's finding shows that the version has taken effect.
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-scripts-'));
  writeFileSync(join(folder.path, 'sample.py'), 'from datetime import UTC\n');
  const { stdout, stderr } = await pyright([join(folder.path, 'sample.py'), ...files], ['--pythonversion', '3.10']);
  assert.match(stdout, /sample\.py:1:\d+ - error: "UTC" is unknown/, stdout + stderr);
  assert.match(stdout, /^1 error, 0 warnings/m, stdout);
});
