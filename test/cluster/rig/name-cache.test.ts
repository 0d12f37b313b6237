// @tags parallel
/** The contract of `share-cache: 1s` on a bare volume. Needs no cluster. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { mountOptions, nameCachingMountOptions, staleLimitMs } from '../../../src/storage/gluster.ts';
import { ci, slow } from '../../support/tags.ts';
import { countUnderLock, createHunt, everyChange } from './share-cache/hunt.ts';
import { createVolume, type Volume } from './share-cache/volume.ts';

const skip = process.getuid?.() === 0 ? false : 'needs root';
const nameCache = join(import.meta.dirname, '../../../image/python/src/regent_jupyter/container/name_cache.py');

describe('a client on each server', { skip }, () => {
  const cleanup = new AsyncDisposableStack();
  let volume: Volume;
  /** The mounts of two servers, and one whose cache lasts for the whole test. */
  let [one, other, lasting] = ['', '', ''];

  before(async () => {
    // As on servers, the bricks check no permissions.
    volume = await createVolume(cleanup, { 'features.acl': 'off' });
    one = await volume.mountAgain(nameCachingMountOptions);
    other = await volume.mountAgain(nameCachingMountOptions);
    lasting = await volume.mountAgain([...nameCachingMountOptions, '--entry-timeout=600']);
    await volume.sh(`chown 1000:1000 ${one}`);
  });
  after(() => cleanup.disposeAsync());

  const asUser = (share: string, script: string): Promise<string> =>
    volume.run('env', `--chdir=${share}`, 'LC_ALL=C', 'setpriv', '--reuid=1000', '--regid=1000', '--clear-groups', 'bash', '-ec', script);

  test('sees its own changes at once, and those of another within the limit', async () => {
    assert.deepEqual(await (await createHunt(volume, 'healthy', [one, other], staleLimitMs))(everyChange), []);
  });

  test('control: the model finds stale reads if the timeout is raised', async () => {
    const hunt = await createHunt(volume, 'control', [one, lasting], staleLimitMs);
    const violations = await hunt([
      { kind: 'overwrite', file: 'a', data: 'v1' },
      { kind: 'overwrite', file: 'a', data: 'v2' },
      { kind: 'replace', file: 'a', data: 'v3', keep: 'linked' },
    ]);
    assert.match(violations.join('\n'), /^stale: .* read a as "v2" instead of "v3"/m);
  });

  test("sees a rewrite, a new file and a plain replacement at once, which keeps Regent's own files exact", async () => {
    const read = `cat ${lasting}/exact`;
    const script = `
      ! ${read} 2>/dev/null; echo new >${one}/exact; ${read}
      echo rewritten and longer >${one}/exact; stat -c %s ${lasting}/exact; ${read}
      exec 3<${lasting}/exact 4<${one}/exact; echo replaced >${one}/staged; mv ${one}/staged ${one}/exact; ${read}
      rm ${one}/exact; ! ${read} 2>/dev/null`;
    assert.equal(await volume.sh(script), 'new\n21\nrewritten and longer\nreplaced\n');
  });

  test('drops a cached name when Jupyter refreshes it, and creates nothing', async () => {
    const refresh = `python3 -IBS -c 'import runpy, sys; runpy.run_path("${nameCache}")["refresh"](sys.argv[1])' ${lasting}/rotated`;
    const script = `
      echo old >${one}/rotated; cat ${lasting}/rotated
      mv ${one}/rotated ${one}/rotated.1; echo new >${one}/rotated; cat ${lasting}/rotated; ${refresh}; cat ${lasting}/rotated
      mv ${one}/rotated ${one}/rotated.2; ${refresh}; test ! -e ${lasting}/rotated`;
    assert.equal(await volume.sh(script), 'old\nold\nnew\n');
  });

  test('loses no increment under a POSIX lock', async () => {
    assert.equal(await countUnderLock(volume, [one, lasting], 3), 6);
  });

  test("reads another client's last write under a lock, through a descriptor that stays open, also without the cache", ci, async () => {
    const program = `
import fcntl, os, sys
writer = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT); reader = os.open(sys.argv[2], os.O_RDWR)
def locked(file, call, *args):
    fcntl.lockf(file, fcntl.LOCK_EX); result = call(file, *args); fcntl.lockf(file, fcntl.LOCK_UN); return result
print(sum(locked(writer, os.pwrite, b"%04d" % k, 0) and int(locked(reader, os.pread, 4, 0)) != k for k in range(200)))`;
    for (const share of [other, await volume.mountAgain(mountOptions)])
      assert.equal(await volume.run('python3', '-IBS', '-c', program, `${one}/open`, `${share}/open`), '0\n');
  });

  test('sees an overwrite that changes neither size nor mtime, as when that mtime lies ahead', async () => {
    const script = `
      echo old >${one}/ahead; touch -d tomorrow ${one}/ahead; cat ${other}/ahead
      echo new 1<>${one}/ahead; sleep 1; cat ${other}/ahead`;
    assert.equal(await volume.sh(script), 'old\nnew\n');
  });

  test("keeps root's files from the user, also while their names are cached", async () => {
    await volume.sh(`cd ${lasting}; mkdir -m 700 private; (umask 077; echo secret >private/file); echo public >public; cat private/file`);
    const attempts = [
      'cat private/file',
      'ls private',
      'touch private/new',
      'rm -f private/file',
      'mv private/file taken',
      'chmod 755 private',
      'chmod 644 private/file',
      'chown 1000 private/file',
      'echo >>private/file',
      'ln private/file link && cat link',
      'echo >public',
      'truncate -s 0 public',
      'chmod 666 public',
      'touch public',
      'touch own && chown 0 own',
      ...['fchmod(f, 0o666)', 'fchown(f, 1000, 1000)', 'setxattr(f, "user.a", b"")'].map(
        (call) => `/usr/bin/python3 -IBS -c 'import os; f = os.open("public", os.O_RDONLY); os.${call}'`,
      ),
    ];
    for (const attempt of attempts) await assert.rejects(asUser(lasting, attempt), /Permission denied|not permitted/, attempt);
    assert.equal(
      await volume.sh(`cd ${one}; cat private/file public; stat -c '%a %u' private/file public`),
      'secret\npublic\n600 0\n644 0\n',
    );
  });

  test("applies the user's umask and modes as a local disk does", async () => {
    const script = `
      mkdir modes; cd modes; umask 027; touch a; mkdir d; stat -c %a a d
      (umask 277; echo read-only >b); cat b; ! (echo >b) 2>/dev/null; test ! -w b; cp -p b c; rm -f b
      printf '#!/bin/sh\\necho runs\\n' >s; ! ./s 2>/dev/null; chmod +x s; ./s; chmod 500 d; ! touch d/x 2>/dev/null`;
    assert.equal(await asUser(one, script), '640\n750\nread-only\nruns\n');
  });

  // If a later GlusterFS fails this, servers no longer need volfile_relay.py.
  test('without the relay, an unlock overtakes the record that a brick has missed a write', slow, async () => {
    const option = (text: string): string => `--xlator-option=*-${text}`;
    const writer = await volume.mountAgain([...mountOptions, option('client-0.remote-subvolume=/nonexistent')], [1, 2]);
    const reader = await volume.mountAgain([
      ...mountOptions,
      ...['read-subvolume-index=0', 'choose-local=off'].map((each) => option(`replicate-0.${each}`)),
    ]);
    const program = `
import fcntl, os, sys
for k in range(10):
    reader = os.open(f"{sys.argv[2]}/missed-{k}", os.O_RDWR | os.O_CREAT | os.O_SYNC); os.pwrite(reader, b"old", 0); os.close(os.dup(reader))
    writer = os.open(f"{sys.argv[1]}/missed-{k}", os.O_RDWR); os.pread(reader, 3, 0)
    fcntl.lockf(writer, fcntl.LOCK_EX); os.pwrite(writer, b"new", 0); os.fsync(writer); fcntl.lockf(writer, fcntl.LOCK_UN)
    fcntl.lockf(reader, fcntl.LOCK_EX); print(os.pread(reader, 3, 0))`;
    assert.match(await volume.run('python3', '-IBS', '-c', program, writer, reader), /old/);
  });

  test('control: write-behind would lose increments under a lock', slow, async () => {
    await volume.sh('gluster --mode=script volume set share performance.write-behind on');
    const shares = [await volume.mountAgain(nameCachingMountOptions), await volume.mountAgain(nameCachingMountOptions)];
    assert.ok((await countUnderLock(volume, shares, 50)) < 100);
  });
});
