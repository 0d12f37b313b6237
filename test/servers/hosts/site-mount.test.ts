/** The `storage` setting of a deployment. A tmpfs in a private mount namespace stands for the site's NFS or CephFS. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { until, within } from '../../support/deadline.ts';
import { Namespace } from './site/namespace.ts';

const script = join(import.meta.dirname, '../../../src/bin/mount-share.sh');

test("containers get the site's file system, and never the local folder below it", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-site-mount-'));
  const namespace = await Namespace.create();
  t.after(async () => {
    await namespace.destroy();
    rmSync(folder, { recursive: true });
  });
  const [storage, source] = [join(folder, 'mounts/storage'), join(folder, 'site')];
  const share = join(storage, 'share');
  const save = (): Promise<string> => namespace.sh(`echo saved >${share}/file`);
  // Like systemd, the PID namespace stops what the script leaves running.
  const bind = () => namespace.run(['unshare', '--pid', '--fork', '--kill-child', 'bash', script, 'bind', storage, source]);

  await namespace.sh(`mkdir ${source}; bash ${script} prepare ${storage}`);
  assert.match((await bind()).stderr, /no shared file system is mounted/);
  await assert.rejects(save, /Read-only file system/);

  await namespace.sh(`mount -t tmpfs site ${source}`);
  const service = bind();
  await until('the share is mounted', async () => (await namespace.run(['mountpoint', share])).exitCode === 0, 20_000, 100);
  await save();
  assert.equal(await namespace.sh(`cat ${source}/file`), 'saved\n');
  assert.match(await namespace.sh(`findmnt ${share}`), /nosuid,nodev/);

  await namespace.sh(`umount ${source}`);
  await within('the service exits', service);
  await namespace.sh(`bash ${script} unmount ${storage}`);
  await assert.rejects(save, /Read-only file system/);
});

test("the folder for etcd's data is writable and on the host's disk, also in a storage folder that release 0.8.0 has mounted", async (t) => {
  const folder = mkdtempSync('/var/tmp/regent-members-');
  const namespace = await Namespace.create();
  t.after(async () => {
    await namespace.destroy();
    rmSync(folder, { recursive: true });
  });
  await namespace.sh(`mkdir -p ${folder}/upgraded/storage; mount -t tmpfs -o ro regent ${folder}/upgraded/storage`);
  for (const [kind, action] of Object.entries({ fresh: 'prepare', upgraded: 'members' })) {
    const storage = join(folder, kind, 'storage');
    await namespace.sh(`set -e; for time in 1 2; do bash ${script} ${action} ${storage}; done; echo kept >${storage}/etcd-members/log`);
    assert.match(await namespace.sh(`findmnt --noheadings ${storage}/etcd-members`), /^[^\n]*rw,nosuid,nodev,noexec[^\n]*\n$/);
    await assert.rejects(namespace.sh(`touch ${storage}/beside`), /Read-only file system/);
    assert.equal(await namespace.sh(`umount --lazy ${storage}; cat ${folder}/${kind}/etcd-members/log`), 'kept\n');
  }
});
