import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const root = join(import.meta.dirname, '../../../..');

/** If its standard input is a socket, as Node's pipes are, bash assumes a remote shell and reads ~/.bashrc (bash(1), "Invocation"). */
test('every bash -c that Regent starts skips .bashrc', () => {
  const starts = globSync('{src,image}/**/*.{ts,py,sh}', { cwd: root }).flatMap((file) =>
    readFileSync(join(root, file), 'utf8')
      .split('\n')
      .filter((line) => /\bbash\b.*\s'?-c\b/.test(line))
      .map((line) => `${file}: ${line.trim()}`),
  );
  assert.ok(starts.length >= 3, starts.join('\n'));
  assert.deepEqual(
    starts.filter((start) => !start.includes('--norc')),
    [],
  );
});
