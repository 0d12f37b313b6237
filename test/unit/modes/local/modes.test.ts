/** Other accounts use the files that root creates for a cluster, so their modes must not depend on the caller's umask. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { addService } from '../../../../src/modes/local/host/services.ts';

const root = join(import.meta.dirname, '../../../..');

test('a service does not inherit a restrictive umask', () => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-modes-'));
  try {
    addService(folder, join(folder, 'logs'), { name: 'one', run: ['umask'] });
    assert.equal(execFileSync('sh', ['-c', `umask 077; exec ${join(folder, 'one/run')}`], { encoding: 'utf8' }), '0022\n');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('the command line does not inherit a restrictive umask', () => {
  const code = `await import(${JSON.stringify(join(root, 'src/cli/command-line.ts'))}); console.log(process.umask().toString(8))`;
  const output = execFileSync('sh', ['-c', 'umask 077; exec "$0" --input-type=module -e "$1" -- --version', process.execPath, code], {
    encoding: 'utf8',
    cwd: root,
  });
  assert.match(output, /^22$/m);
});
