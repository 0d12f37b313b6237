import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readSettings } from '../../../../src/domain/settings.ts';
import { prepareDaemon } from '../../../../src/modes/daemon-mode.ts';
import { refuseLocation, refuseMissingMount } from '../../../../src/storage/host-folders/refusals.ts';
import { linkedPaths } from '../../../../src/modes/local/notebook-dir/host-paths.ts';
import { limitationsOf } from '../../../../src/modes/local/notebook-dir/mount.ts';
import { planCluster } from '../../../../src/modes/local/settings/settings.ts';
import { trial } from './trial.ts';

const accounts = [{ uid: 1234, gid: 1234, home: '/regent-test/people/ann' }];
const check = (path: string) => () => refuseLocation({ path }, accounts);

test('system folders, home directories and their settings are refused', () => {
  for (const path of ['/', '/etc', '/usr/local/x', '/var/lib/x', '/run/user/1000', '/lib64']) assert.throws(check(path), /system folder/);
  for (const path of ['/regent-test/people/ann', '/home/unlisted']) assert.throws(check(path), /whole home directory/);
  assert.throws(check('/regent-test/people'), /contains the home directory/);
  for (const path of ['.ssh', '.local/bin']) assert.throws(check(`/regent-test/people/ann/${path}`), /settings or keys/);
});

test('other folders are accepted', () => {
  for (const path of ['/regent-test/people/ann/work', '/regent-test/people/an', '/library', '/run/media/ann/disk', '/var/tmp/x', '/srv/x'])
    assert.doesNotThrow(check(path));
});

test('a host path is linked in containers unless they use it themselves, which is reported', () => {
  const folder = { path: '/data/work', uid: 1000, gid: 1000, mountPoint: '/', identity: '1:2', groups: [] };
  for (const given of ['/home/user/work', '/root/work', '/mnt/regents', '/scratch/ann', '/shared/notebooks']) {
    assert.deepEqual(linkedPaths({ ...folder, given }), ['/data/work', given]);
    assert.deepEqual(limitationsOf({ ...folder, given }), []);
  }
  for (const given of ['/scratch', '/mnt', '/shared/team', '/mnt/regent/x', '/opt/jupyter/notebooks']) {
    assert.deepEqual(linkedPaths({ ...folder, given }), ['/data/work']);
    assert.match(limitationsOf({ ...folder, given }).join(), new RegExp(`containers use "${given}" themselves`));
  }
});

test('a folder below a mount point of fstab is refused while that is not mounted', () => {
  const fstab =
    'UUID=1 / ext4 defaults 0 1\n#UUID=2 /regent-test ext4 defaults\nUUID=3\t/regent-test/my\\040disk/ xfs nofail\nx none swap sw\n';
  for (const path of ['/regent-test/my disk', '/regent-test/my disk/a'])
    assert.throws(() => refuseMissingMount(path, fstab), /not mounted/);
  assert.doesNotThrow(() => refuseMissingMount('/regent-test/my disk 2', fstab));
});

test('a cluster that is up keeps its folder, and a stopped one takes the setting', () => {
  const notebookDir = { given: '/a', path: '/a', uid: 1, gid: 1, mountPoint: '/', identity: '1:2' };
  const none = { standing: null, former: null, taken: [] };
  const cluster = planCluster({ ...trial, notebookDir }, none);
  assert.deepEqual(planCluster(trial, { ...none, standing: cluster }).notebookDir, notebookDir);
  assert.equal('notebookDir' in planCluster(trial, { ...none, former: cluster }), false);
});

test('run refuses the setting', async () => {
  const settings = readSettings([{ place: String, values: { 'notebook-dir': '/a' } }]);
  await assert.rejects(prepareDaemon(settings, undefined, false), /notebook-dir applies only to a local cluster/);
});
