/** The `storage` setting of a deployment. A tmpfs in a private mount namespace stands for the site's NFS or CephFS. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { until, within } from '../../support/deadline.ts';
import { Namespace } from './site/namespace.ts';

const script = join(import.meta.dirname, '../../../src/targets/servers/parts/scripts/mount-share.sh');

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
