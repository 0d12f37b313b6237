import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { logFiles } from '../../../src/targets/local/access/logs.ts';

test("a service's log consists of the files that svlogd rotated, oldest first, and then the current file", () => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-logs-'));
  try {
    const older = '@4000000067400000000000aa.s';
    const newer = '@4000000067400001000000aa.u';
    for (const name of ['current', newer, older, 'lock', 'config', 'state']) writeFileSync(join(folder, name), name);
    assert.deepEqual(
      logFiles(folder).map((file) => basename(file)),
      [older, newer, 'current'],
    );
    assert.deepEqual(logFiles(join(folder, 'none')), []);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
