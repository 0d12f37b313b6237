import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { imageArchive } from '../../../../src/host/image/provide.ts';
import { UsageError } from '../../../../src/domain/errors.ts';

const folder = mkdtempSync(join(tmpdir(), 'regent-image-'));
after(() => rmSync(folder, { recursive: true, force: true }));

function archive(name: string, manifest: unknown): string {
  writeFileSync(join(folder, 'manifest.json'), JSON.stringify(manifest));
  execFileSync('tar', ['-C', folder, '-cf', join(folder, name), 'manifest.json']);
  return join(folder, name);
}

test('a custom image is identified by the tag in its archive', () => {
  const path = archive('mine.tar', [{ Config: 'abc.json', RepoTags: ['mine:1'] }]);
  assert.deepEqual(imageArchive(path), { path, tag: 'mine:1', id: 'abc.json' });
});

test('a file that is not an image archive is refused with a hint to use docker save', () => {
  writeFileSync(join(folder, 'text.tar'), 'no archive');
  for (const path of [join(folder, 'missing.tar'), join(folder, 'text.tar'), archive('nameless.tar', [{}])]) {
    assert.throws(
      () => imageArchive(path),
      (error: unknown) => error instanceof UsageError && error.message.includes(path) && (error.next ?? '').includes('docker save'),
    );
  }
});
