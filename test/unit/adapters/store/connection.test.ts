import assert from 'node:assert/strict';
import { existsSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { unchangedGuard, connect } from '../../../../src/adapters/store/connection.ts';

test('a connection creates its key file, unless it is read-only', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-key-'));
  const options = { endpoints: [], clusterName: 'demo', keyFile: join(folder.path, 'key') };
  assert.throws(() => connect({ ...options, readOnly: true }).readKey(options.keyFile), { code: 'REGENT_KEY_FILE' });
  connect(options).readKey(options.keyFile);
  assert.ok(existsSync(options.keyFile));
});

test('a key that was read is compared by its last revision, or by its absence', () => {
  assert.deepEqual(unchangedGuard('k', { key: 'k', value: '', createRevision: '1', modRevision: '2' }), { key: 'k', modRevision: '2' });
  assert.deepEqual(unchangedGuard('k', null), { key: 'k', absent: true });
});
