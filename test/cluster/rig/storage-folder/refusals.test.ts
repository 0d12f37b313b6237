/** The folders that `storage` refuses, on real mounts and without a cluster. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { readSettings } from '../../../../src/domain/settings.ts';
import { clusterPaths, readFormerDescription, requireKnownState, writeDescription } from '../../../../src/modes/local/description.ts';
import { removeFolder } from '../../../../src/modes/local/host/mounts.ts';
import { planCluster } from '../../../../src/modes/local/settings/settings.ts';
import { chooseStorage } from '../../../../src/modes/local/share/choose-folder.ts';
import { shareOf, type Share } from '../../../../src/modes/local/share/share.ts';
import { clusterName } from '../../../support/cluster-name.ts';
import { trial } from '../../../unit/modes/local/trial.ts';

const name = clusterName('sf');
const { state } = clusterPaths(name);
const mountDisk = 'mkdir -m 700 disk; mount --bind disk s';
let work = '';

const sh = (script: string): string => execFileSync('sh', ['-ec', script], { cwd: work, encoding: 'utf8' });
const choose = (more = {}, options = {}) =>
  chooseStorage(readSettings([{ place: String, values: { name, storage: join(work, 's'), ...more } }]), options);

/** Records the folder as a first start does. */
async function claim(): Promise<Share> {
  const cluster = { ...planCluster({ ...trial, name, storage: await choose() }), runDir: state };
  shareOf(cluster).claim();
  writeDescription(cluster);
  return shareOf(cluster);
}

async function assertRefused(message: RegExp, more = {}): Promise<void> {
  const list = (): string => sh('find . -printf "%p %U %m\\n"');
  const before = list();
  await assert.rejects(choose(more), { message: new RegExp(`^storage: .*${message.source}`) });
  assert.equal(list(), before);
}

beforeEach(() => {
  work = mkdtempSync('/var/tmp/regent-test-');
  sh('mkdir -m 700 s');
});
afterEach(() => Promise.all([work, state].map(removeFolder)));

for (const [script, message] of Object.entries({
  'rmdir s': /does not exist/,
  'rmdir s; touch s': /is not a folder/,
  'chmod 711 s': /is open to other accounts/,
  'chown 1000 s': /is open to other accounts/,
  'chown 1000 .': /another account could replace it/,
  'mkdir s/share': /must belong to uid 1000/,
  'install -d -o 1000 -m 700 s/share': /with mode 755/,
  'mkdir t; ln -s ../t s/share': /is a file or a link/,
  'mount -o bind,ro s s': /read-only/,
  'mount -t tmpfs -o mode=700 none s': /is on tmpfs/,
  'mkdir -p s/share/lost+found': /a backup cannot read/,
  'mkdir -p s/share/.regent/restore': /unfinished restore/,
  'mkdir l u w; mount -t overlay -o lowerdir=l,upperdir=u,workdir=w none s': /is on overlay/,
}))
  test(`a new cluster refuses the folder after "${script}", and changes nothing`, async () => {
    sh(script);
    await assertRefused(message);
  });

for (const [script, message] of Object.entries({
  'umount s; mkdir -p s/share/notebooks': /is not mounted/,
  'mv s/share s/away': /is missing/,
  'mv s/share s/away; mkdir s/share': /is empty/,
}))
  test(`an existing cluster refuses the folder after "${script}", and changes nothing`, async () => {
    sh(mountDisk);
    await claim();
    await choose();
    sh(script);
    await assertRefused(message);
  });

test('--storage confirms that the files have moved to another disk, but only once they are there', async () => {
  sh(mountDisk);
  await claim();
  sh('umount s');
  const options = { storage: join(work, 's') };
  await assert.rejects(choose({}, options), /is missing/);
  sh('cp -a disk/share s');
  assert.notEqual((await choose({}, options))?.mountPoint, options.storage);
});

test("the share must not hold the backups or the notebook folder, or be another cluster's", async () => {
  await assertRefused(/contains the backup-repository/, { 'backup-repository': join(work, 's/share/backups') });
  await assertRefused(/overlaps notebook-dir/, { 'notebook-dir': join(work, 's/share/notebooks') });
  await claim();
  await assertRefused(/a folder of the cluster/, { name: clusterName('sg') });
});

test('the state has a format that this release opens, and that is no number, so 0.6.0 refuses it', async () => {
  await claim();
  requireKnownState(name);
  assert.equal(readFormerDescription(name)?.format, '2+storage');
});

test('a folder that is opened or moved later gets a warning', async () => {
  const share = await claim();
  sh('chmod 755 s');
  assert.match(share.warnings().join(), /other accounts can enter/);
  sh('mv s t');
  assert.match(share.warnings().join(), /was moved/);
});
