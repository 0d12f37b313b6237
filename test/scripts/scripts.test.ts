import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { cacheDirectory } from '../../src/host/image/image.ts';
import { findScripts } from './find-scripts.ts';
import { pyright, root, ruff, shellcheck } from './linters.ts';

const exempt = new Set(readFileSync(join(import.meta.dirname, 'exempt.txt'), 'utf8').split('\n'));

/** `sample` is a valid script. Appending `defect` to it must produce `finding`. */
const checks = [
  { lint: shellcheck, language: 'shell', scope: /^/, sample: '#!/bin/sh\necho "$1"\n', defect: 'echo $1\n', finding: /SC2086/ },
  {
    lint: ruff,
    language: 'python',
    scope: /^/,
    sample: '#!/usr/bin/env python3\n',
    defect: 'def f(x):\n    return x\n',
    finding: /ANN001/,
  },
  {
    lint: pyright,
    language: 'python',
    scope: /^(src|image(?!\/python\/tests)|packages)\//,
    sample: '#!/usr/bin/python3 -I\nimport regent_sockets\nfrom jupyter_server.utils import url_path_join\n',
    defect: 'path: int = url_path_join("a")\n',
    finding: /reportAssignmentType/,
  },
] as const;

for (const { lint, language, scope, sample, defect, finding } of checks) {
  test(`the project's ${language} files pass ${lint.name}`, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-scripts-'));
    writeFileSync(join(folder.path, 'sample'), sample);
    const files = findScripts(root, language, cacheDirectory()).filter((file) => scope.test(file) && !exempt.has(file));
    const { exitCode, stdout, stderr } = await lint([join(folder.path, 'sample'), ...files.map((file) => join(root, file))]);
    assert.equal(exitCode, 0, stdout + stderr);
  });

  test(`${lint.name} reports a defect in files found by extension and by shebang`, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-scripts-'));
    const library = language === 'python' ? 'library.py' : 'library.sh';
    writeFileSync(join(folder.path, 'program'), sample + defect);
    for (const file of [library, 'notes.txt']) writeFileSync(join(folder.path, file), sample.replace(/^#!.*\n/, '') + defect);
    const files = findScripts(folder.path, language);
    assert.deepEqual(files, [library, 'program']);
    const { exitCode, stdout } = await lint(files.map((file) => join(folder.path, file)));
    assert.equal(exitCode, 1, stdout);
    for (const file of files) assert.match(stdout, new RegExp(`${file}:\\d+:.*(\\n.*)?${finding.source}`));
  });
}
