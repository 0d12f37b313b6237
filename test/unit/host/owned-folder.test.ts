import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createOwnedFolder } from '../../../src/host/owned-folder.ts';

const uid = process.getuid?.() ?? 0;

test('a folder is created for its user, and a symbolic link in its place is not followed', () => {
  const share = mkdtempSync(join(tmpdir(), 'regent-give-'));
  try {
    const secret = join(share, 'of-root');
    mkdirSync(secret, { mode: 0o700 });
    const notebooks = join(share, 'notebooks');
    for (const target of [secret, join(share, 'nowhere')]) {
      symlinkSync(target, notebooks);
      createOwnedFolder(notebooks, uid);
      assert.equal(statSync(secret).mode & 0o777, 0o700);
      rmSync(notebooks);
    }
    writeFileSync(notebooks, 'a file');
    createOwnedFolder(notebooks, uid);
    rmSync(notebooks);
    createOwnedFolder(notebooks, uid);
    assert.equal(statSync(notebooks).mode & 0o755, 0o755);
    assert.throws(() => createOwnedFolder(join(share, 'missing/notebooks'), uid));
  } finally {
    rmSync(share, { recursive: true });
  }
});
