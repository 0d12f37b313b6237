/** No file operation of Jupyter loses data, or changes who may read a file. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../../../support/deadline.ts';
import { isFullRun } from '../../../../support/extent.ts';
import { owner, team } from './owner.ts';
import { Workspace } from './workspace.ts';

const strangerId = 41_299;

/** Does what `setfacl -d -m u:STRANGER:r .` does, without the package acl. Each entry is a tag, permissions and an id. */
const setDefaultAcl = `import os, struct
entries = [(1, 7, -1), (2, 4, ${strangerId}), (4, 5, -1), (16, 5, -1), (32, 0, -1)]
os.setxattr(".", "system.posix_acl_default", struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *each) for each in entries))`;

export function contentsTests(): void {
  for (const [group, gid] of Object.entries({ 'a foreign group': strangerId, "the owner's second group": team.gid }))
    test(`a restore over a 105 MiB file of ${group} keeps a true copy`, async () => {
      await using work = await Workspace.open();
      for (const content of ['first', 'second']) await work.save('data.bin', content);
      const checksum = await work.asRoot(`yes | head -c 105M >data.bin; chgrp ${gid} data.bin; chmod 664 data.bin; cksum <data.bin`);
      await work.restoreOldest('data.bin');
      assert.equal(await work.asRoot('cksum <data-before-restore.bin'), checksum);
      assert.equal(await work.asRoot('stat -c %u:%g:%a data.bin; cat data.bin'), `${owner.uid}:${gid}:664\nfirst`);
    });

  const fileCount = isFullRun ? 3_000 : 100;
  test(`a deleted folder of ${fileCount} files goes at once, and a file that is then written there is kept`, async (t) => {
    await using work = await Workspace.open();
    await work.asOwner(`mkdir data; seq ${fileCount} | split -l 1 -a 4 - data/`);
    const startMs = performance.now();
    const writeAgain = async (): Promise<void> => {
      await until('the folder is gone', () => !existsSync(join(work.hostPath, 'data')), 5_000, 10);
      t.diagnostic(`the folder was gone after ${Math.round(performance.now() - startMs)} ms`);
      await work.asOwner('mkdir data; echo new >data/new.txt');
    };
    await Promise.all([work.contents('DELETE', 'data'), writeAgain()]);
    await work.restoreOldest('data', 'restored');
    assert.equal(await work.asOwner('cat data/*; cat restored/* | sort -u | wc -l'), `new\n${fileCount}`);
  });

  test('a save in a folder with a default ACL does not change who may read the file', async () => {
    await using work = await Workspace.open();
    await work.asOwner('install -m 640 /dev/null private.txt; python3 -c "$1"', setDefaultAcl);
    await work.save('private.txt', 'text');
    await work.save('new.txt', 'text');
    assert.equal(await work.asRoot(`setpriv --reuid=${strangerId} --regid=${strangerId} --clear-groups find *.txt -readable`), 'new.txt');
    assert.equal(await work.asRoot('stat -c %u:%g:%a private.txt'), `${owner.uid}:${owner.gid}:640`);
  });

  test("a foreign group's files are refused with status 403, and stay unchanged", async () => {
    await using work = await Workspace.open();
    await work.asRoot(`install -d -m 775 -g ${strangerId} other; echo kept | install -m 660 -g ${strangerId} /dev/stdin other/a.txt`);
    const text = { type: 'file', format: 'text', content: 'changed' };
    for (const [method, file, body] of [
      ['GET', 'other/a.txt'],
      ['PUT', 'other/a.txt', text],
      ['PUT', 'other/b.txt', text],
      ['PATCH', 'other/a.txt', { path: `${work.path}/b.txt` }],
      ['POST', '', { copy_from: `${work.path}/other/a.txt` }],
      ['DELETE', 'other/a.txt'],
    ] as const) {
      const response = await work.request(method, join('/api/contents', work.path, file), body);
      assert.match(`${method} ${file}: ${response.status} ${await response.text()}`, /: 403 .*Permission denied/);
    }
    assert.equal(await work.asRoot('find . -type f; cat other/a.txt'), './other/a.txt\nkept');
  });
}
