import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { sourcesOf } from '../../../../src/config/sources.ts';
import { needsToStart } from '../../../../src/modes/local/lifecycle/needs.ts';
import { readSavedSettings, writeSavedSettings } from '../../../../src/modes/local/settings/saved-settings.ts';
import { planCluster } from '../../../../src/modes/local/settings/settings.ts';
import { planCeph } from '../../../../src/modes/local/share/ceph/record.ts';
import { storageToRestore } from '../../../../src/modes/local/share/choose-folder.ts';
import { mergeKeepingStorage } from '../../../../src/modes/local/share/setting.ts';
import { shareOf } from '../../../../src/modes/local/share/share.ts';
import { trial } from './trial.ts';

const storage = '/srv/regent';
const onFolder = { storage: { given: storage, path: storage, mountPoint: '/' } };
const inState = { ownShare: 'folder' };
const onReplicated = { ownShare: 'ceph' };
const onChosenGluster = { ownShare: 'replicated' };
const onFormerDefault = {};

const merge = (options: Record<string, unknown>, cluster: object | null, saved = {}, running = {}) =>
  mergeKeepingStorage(sourcesOf(options, {}), options, { saved, running }, cluster);

test('a cluster keeps its folder, also with --reset or after an interrupted first start', () => {
  for (const options of [{}, { reset: true }, { storage: `${storage}/` }])
    for (const known of [{}, { storage }])
      assert.partialDeepStrictEqual(merge(options, onFolder, known, known), { settings: { storage }, explicit: { storage } });
});

test('a change in place is refused with the commands that move the files', () => {
  for (const cluster of [inState, onReplicated, onFormerDefault, onFolder])
    assert.throws(() => merge({ storage: '/srv/a b' }, cluster), { next: /backup .*down`.*restore .*--storage '\/srv\/a b'`/ });
  assert.throws(() => merge({ unset: 'storage' }, onFolder, { storage }, { storage }), { next: /restore [^`]*--unset storage`/ });
});

test('a new cluster gets a folder in its state directory, and an earlier default stays until it has moved', () => {
  const folderOf = (more = {}, host = {}) =>
    shareOf(planCluster({ ...trial, ...more }, { standing: null, former: null, taken: [], ...host })).folder;
  assert.equal(folderOf(), '/var/lib/regent/trial/storage/share');
  assert.equal(folderOf(onFolder), '/srv/regent/share');
  assert.equal(folderOf({ isReplicated: true }), null);
  assert.equal(folderOf({}, { found: onFormerDefault }), null);
});

test('replicated is kept, cannot be chosen later, and differs from ./replicated', () => {
  const chosen = { settings: { storage: 'replicated' }, explicit: { storage: 'replicated' } };
  for (const options of [{}, { reset: true }]) assert.partialDeepStrictEqual(merge(options, onReplicated), chosen);
  for (const cluster of [inState, onFormerDefault, onChosenGluster])
    assert.throws(() => merge({ storage: 'replicated' }, cluster), /keeps its files in its state directory/);
  assert.throws(() => merge({ storage: './replicated' }, onReplicated), /keeps its files on replicated storage/);
  assert.equal(merge({ storage: './replicated' }, null).settings.storage, resolve('replicated'));
  assert.throws(() => merge({ storage: 'replicatd' }, null), { next: /replicated, or a path/ });
});

test('a value that 0.6.0 saved and ignored is dropped, as is one that chose GlusterFS', (t) => {
  const state = mkdtempSync(join(tmpdir(), 'regent-settings-'));
  t.after(() => rmSync(state, { recursive: true }));
  const folders = { state, run: state };
  writeSavedSettings(folders, { settings: { storage, nodes: '5' }, addresses: {}, imageInputs: {} });
  const read = (share: object) => readSavedSettings(folders, { mesos: 'embedded', agents: [], ...share }).settings;
  assert.deepEqual([onFormerDefault, onChosenGluster, onFolder].map(read), [{ nodes: '5' }, { nodes: '5' }, { storage, nodes: '5' }]);
});

test("a restore takes the backup's folder, unless another storage is named", () => {
  const chosen = [{}, { storage: '/srv/new' }, { unset: 'storage' }].map((options) => merge(options, null, { storage }).settings.storage);
  assert.deepEqual(chosen, [storage, '/srv/new', undefined]);
});

test('a new cluster installs no GlusterFS', () => {
  const packages = (options: Record<string, unknown>): string =>
    JSON.stringify(needsToStart({ ...merge({ name: 'never-started', ...options }, null), runningImage: 'any', imageInputs: {} }).programs);
  for (const options of [{}, { storage }, { storage: 'replicated' }]) assert.doesNotMatch(packages(options), /gluster|rsync/);
});

test('replicated storage needs three agents, and only it has a size', () => {
  assert.throws(() => planCeph({ name: 'never-started', agents: 2 }), { message: /needs 3 agents, not 2/, next: /omit --storage/ });
  assert.throws(() => merge({ storageSize: '4G' }, null), /applies only to replicated storage/);
  assert.equal(merge({ storageSize: '5G' }, onReplicated).settings.storageSize, 5_120);
});

test('a restore is refused before it begins if the files do not fit into the store', async () => {
  const options = { name: 'never-started', storage: 'replicated', storageSize: '4G' };
  const restored = storageToRestore(merge(options, null).settings, options, { id: 'abc', bytes: 6 * 1_024 ** 3 });
  await assert.rejects(restored, { message: /4096 MiB cannot hold the backup's 6144 MiB/, next: /at least 11G/ });
});
