/** Records the installed GlusterFS for the tests in this folder, on a volume in its own namespaces. Needs root. */
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createVolume } from '../../cluster/rig/share-cache/volume.ts';
import { until } from '../../support/deadline.ts';

await using cleanup = new AsyncDisposableStack();
// The heal guard connects without the password that a local client gets from glusterd.
const volume = await createVolume(cleanup, { 'auth.allow': '10.*' });
await volume.mount();
// Like a server's client, this one has strict locks on all bricks.
const share = await volume.mountAgain([]);
const python = ['env', `PYTHONPATH=${join(import.meta.dirname, '../../../src/storage')}`, 'python3', '-BS'];
const capture = async (...args: string[]): Promise<unknown> =>
  JSON.parse(await volume.run(...python, join(import.meta.dirname, 'capture.py'), ...args));
const eventually = (script: string): Promise<string> => until(script, () => volume.sh(script).catch(() => null), 60_000, 200);

await volume.sh(`
  cd ${share}; mkdir unpacked owned mistaken; ln -s a owned/link; touch file counted
  exec 3>locked; flock 3; sleep 600 >/dev/null 2>&1 &`);
const healthy = await capture('client', share);
await volume.killBrick(0);
await volume.sh(`cd ${share}; ln -s a unpacked/link; touch -h unpacked/link; chown -h 1000 owned/link; echo new >>file`);
await eventually(`getfattr -n trusted.afr.share-client-0 ${volume.brick(1)}/file`);
const disconnected = await capture('client', share);
const bricks = { 1: await capture('brick', volume.brick(1)), 2: await capture('brick', volume.brick(2)) };
const calls = await capture('calls', volume.brick(1));

// With a second name, a folder's handle passes for a link.
await volume.sh(`
  cd ${volume.brick(0)}/.glusterfs; handle=$(find . -lname '*/mistaken')
  ln -P $handle second-name; touch indices/xattrop/$(basename $handle)`);
await volume.restartBricks();
await eventually(`grep -x 'child_up.0. = 1' ${share}/.meta/graphs/active/share-replicate-0/private`);
const lostLock = await capture('client', share);
await volume.sh(`gluster volume set share self-heal-daemon on; gluster volume heal share info; touch ${share}/mistaken/file`);
const log = await eventually(`grep -m 1 'parent type not directory' /var/log/glusterfs/bricks/*-brick0.log`);

const version = await volume.sh('glusterfs --version | sed -n 1p');
const clients = { healthy, disconnected, lostLock };
const recording = { version, root: dirname(volume.brick(0)), glusterd: await capture('glusterd'), bricks, clients, calls, log };
writeFileSync(join(import.meta.dirname, `recordings/${version.trim().replace(' ', '-')}.json`), `${JSON.stringify(recording, null, 1)}\n`);
