/** A cluster whose share is a folder on a small disk. rig/storage-folder.test.ts and rig/full-disk.test.ts have the longer cases. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { command } from '../../../src/util/process.ts';
import { leftovers } from '../rig/leftovers.ts';
import { asUser, eventually } from '../rig/lifecycle/etcd-client.ts';
import { awaitWrites, createDisk, fillDisk, mountStateBeside, openJupyter, startBystander } from '../rig/storage-folder/disk.ts';
import { healthy, listen, name, regent, scratch } from '../rig/test-cluster.ts';

export function storageTests(): void {
  const cleanup = new AsyncDisposableStack();
  let folder = '';

  before(async () => {
    await regent('down', '--purge', '--force');
    folder = await createDisk('6G', cleanup);
    await mountStateBeside(folder, cleanup);
  });
  after(() => cleanup.disposeAsync());

  test('a backup of 0.6.0 is restored onto a folder, without GlusterFS', async () => {
    await command('tar', ['-xf', join(import.meta.dirname, '../../fixtures/cluster-0.6.0/backup.tar.gz'), '-C', scratch]);
    writeFileSync(join(scratch, 'password'), 'correct horse battery', { mode: 0o600 });
    const source = ['--from', 'r060', '--repository', join(scratch, 'backups'), '--password-file', join(scratch, 'password')];
    await regent('restore', ...source, '--storage', folder, '--listen', listen, '--no-logins', '--unset', 'notify,egress');
    assert.equal(await asUser('cat /shared/home/kept.txt; etcdctl get --keys-only app/key'), 'home\napp/key');
    assert.match(await regent('jobs list'), / paused /);
    assert.match(await regent('status'), /: healthy$.*^Storage .*one copy/ms);
    const { processes } = JSON.parse(await regent('status', '--json'));
    assert.doesNotMatch(JSON.stringify(processes), /gluster|brick|share-/);
  });

  test("the host's uid 1000 cannot read the files", () => {
    const readAs = (uid: number) => spawnSync('cat', [join(folder, 'share/home/kept.txt')], { uid, gid: uid }).status;
    assert.deepEqual([0, 1000].map(readAs), [0, 1]);
  });

  test('a cell that fills /tmp is stopped, one that fills the share gets an error, and no other kernel is harmed', async () => {
    await using jupyter = await openJupyter();
    const assertUnharmed = await startBystander(jupyter, 300);
    const fillTmp = `import os, shutil, time
try:
    with open("/tmp/filler", "wb") as file:
        while True:
            os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, 1 << 25)
            time.sleep(0.03 if shutil.disk_usage("/tmp").free > 1 << 30 else 0.5)
finally:
    os.remove("/tmp/filler")`;
    assert.match(await jupyter.runCell(fillTmp), /The disk is nearly full/);
    await eventually('the history names the disk', async () => /disk space left: \/tmp\/filler/.exec(await regent('history')));
    await fillDisk(jupyter);
    await jupyter.request('DELETE', '/api/contents/filler');
    await awaitWrites(false);
    await assertUnharmed();
    await healthy();
    await jupyter.save('draft.txt', 'after');
    await regent('verify');
  });

  test('a purge leaves the folder, and says so', async () => {
    assert.ok((await regent('down', '--purge')).includes(`"${folder}/share" stays`));
    assert.equal(readFileSync(join(folder, 'share/notebooks/draft.txt'), 'utf8'), 'after');
    assert.deepEqual(await leftovers(name), []);
  });
}
