import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sourcesOf } from '../../../../src/config/sources.ts';
import { needsToStart } from '../../../../src/targets/local/lifecycle/needs.ts';
import { mergeKeepingStorage } from '../../../../src/targets/local/share/setting.ts';

const storage = '/srv/regent';
const onFolder = { storage: { given: storage, path: storage, mountPoint: '/' } };
const onGluster = {};

const merge = (options: Record<string, unknown>, cluster: object | null, saved = {}, running = {}) =>
  mergeKeepingStorage(sourcesOf(options, {}), options, { saved, running }, cluster);

test('a cluster keeps its folder, also with --reset or after an interrupted first start', () => {
  for (const options of [{}, { reset: true }, { storage: `${storage}/` }])
    for (const known of [{}, { storage }])
      assert.partialDeepStrictEqual(merge(options, onFolder, known, known), { settings: { storage }, explicit: { storage } });
});

test('a change in place is refused with the commands that move the files', () => {
  for (const cluster of [onGluster, onFolder])
    assert.throws(() => merge({ storage: '/srv/a b' }, cluster), { next: /backup .*down`.*restore .*--storage '\/srv\/a b'`/ });
  assert.throws(() => merge({ unset: 'storage' }, onFolder, { storage }, { storage }), { next: /restore [^`]*--unset storage`/ });
});

test('a value that 0.6.0 saved and ignored leaves the cluster on GlusterFS', () => {
  assert.throws(() => merge({ storage }, onGluster, { storage }), /cannot change in place/);
  for (const environment of [{}, { REGENT_STORAGE: storage }])
    for (const running of [{}, { storage }, { storage: undefined }]) {
      const { settings, explicit } = mergeKeepingStorage(sourcesOf({}, environment), {}, { saved: { storage }, running }, onGluster);
      assert.deepEqual([settings.storage, explicit['storage']], [undefined, storage]);
    }
});

test("a folder refuses share-cache, and ignores a backup's value", () => {
  assert.throws(() => merge({ storage, shareCache: '1s' }, null), /applies only to GlusterFS/);
  assert.equal(merge({ storage }, null, { 'share-cache': 'on' }).settings.shareCache, 'off');
});

test("a restore takes the backup's folder, unless another storage is named", () => {
  const chosen = [{}, { storage: '/srv/new' }, { unset: 'storage' }].map((options) => merge(options, null, { storage }).settings.storage);
  assert.deepEqual(chosen, [storage, '/srv/new', undefined]);
});

test('GlusterFS is installed only without a folder', () => {
  const packages = (options: Record<string, unknown>): string =>
    JSON.stringify(needsToStart({ ...merge(options, null), runningImage: 'any', imageInputs: {} }).programs);
  assert.match(packages({}), /glusterfs-server/);
  assert.doesNotMatch(packages({ storage }), /gluster/);
});
