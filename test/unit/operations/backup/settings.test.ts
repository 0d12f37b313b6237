// @tags linux
/** Goes through the table of settings, so that a new one is covered too. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { readHostFiles, type DeployedSettings } from '../../../../src/adapters/backup/host-files.ts';
import { parseManifest, type Manifest } from '../../../../src/adapters/backup/manifest.ts';
import { formats } from '../../../../src/domain/formats.ts';
import { readSettings, type SettingSpec } from '../../../../src/domain/settings.ts';
import { defaultsOf, valuesOf, type SettingValues } from '../../../../src/domain/settings/effective.ts';
import { findRetired } from '../../../../src/domain/settings/retired.ts';
import { relocateSettings } from '../../../../src/operations/backup/restore-job.ts';
import { mergeSettings } from '../../../../src/modes/local/settings/merge-settings.ts';
import { withFittingMemory } from '../../../../src/modes/local/lifecycle/start-plan.ts';
import { settingsToRestore } from '../../../../src/modes/local/restore/settings.ts';
import { readSavedSettings, savedSpecs, writeSavedSettings } from '../../../../src/modes/local/settings/saved-settings.ts';
import { smallPool } from '../../../../src/modes/local/settings/settings.ts';
import { liveFlags } from '../../../../src/modes/servers/deployment.ts';
import { keptSettings, stillApplied } from '../../../../src/modes/servers/workstation/kept-settings.ts';
import { createOutput } from '../../../../src/util/output.ts';

const state = mkdtempSync(join(tmpdir(), 'regent-restored-'));
after(() => rmSync(state, { recursive: true }));
const folders = { state, run: state };
const keyFile = join(state, 'key');
writeFileSync(keyFile, 'key');
const name = 'restored-settings';

let warnings = '';
beforeEach(() => (warnings = ''));
const output = createOutput({ json: false, quiet: true, redraw: false }, { write: () => true }, { write: (text) => (warnings += text) });
const settingsOf = (values: SettingValues) => readSettings([{ place: String, values }]);

const samples = [
  ...'5 3 700 8192 true 127.0.0.1:9100 127.0.0.1 https://a.example.org a.example.org @example.org 2d Asia/Tokyo /lab/'.split(' '),
  '02:30 UTC',
  'http://proxy.example.org:3128',
  smallPool(name),
];

/** A valid value that is not the default. */
function otherValue({ flag, read, fallback, allowed, isPath }: SettingSpec): string {
  if (isPath !== undefined || flag === 'image') return keyFile;
  const value = [...samples, ...allowed.split(/[ ,]+/)].find(
    (text) => read(text) !== null && !findRetired(flag, text) && text !== String(fallback),
  );
  return value ?? assert.fail(`add a sample for ${flag}`);
}

async function backUp(effective: SettingValues, deployed?: DeployedSettings): Promise<Manifest> {
  const files = await readHostFiles({ ...settingsOf(effective), keyFile }, assert.fail, deployed);
  return parseManifest(
    JSON.stringify({ ...files, format: formats.backup, secrets: {}, regentVersion: '', repository: '', archiveSha256: '' }),
    'id',
  );
}

async function localBackup(given: SettingValues, taken: SettingValues = {}): Promise<Manifest> {
  const effective = valuesOf(settingsOf({ ...taken, ...given }));
  writeSavedSettings(folders, { settings: given, defaults: defaultsOf(effective, given), addresses: {}, imageInputs: {} });
  writeFileSync(join(state, 'rig.json'), JSON.stringify({ storage: given['storage'] }));
  return backUp(effective);
}

async function serversBackup(values: SettingValues, applied: SettingValues = {}): Promise<Manifest> {
  rmSync(join(state, 'settings.json'), { force: true });
  return backUp({ ...values, mem: '1024', 'egress-mode': 'routed', storage: '/run/storage', ...applied }, { values });
}

async function restoreLocally(manifest: Manifest, given: SettingValues = {}): Promise<SettingValues> {
  const { values } = relocateSettings({ manifest, access: { location: '/backups', password: 'p', variables: {} } }, state, output);
  const { settings, defaults } = await settingsToRestore({ name, manifest }, values, given, output);
  return { ...defaults, ...settings };
}

const restoreOnServers = (manifest: Manifest, values: SettingValues) =>
  keptSettings({ values, settings: settingsOf(values), path: 'cluster.yaml' }, manifest, output);

const ofEarlierRelease = ({ defaults: _defaults, deployed: _deployed, ...manifest }: Manifest): Manifest => manifest;

test("a local restore keeps every setting that the operator gave, except the host's folders", async () => {
  const lost: string[] = [];
  for (const spec of savedSpecs) {
    const value = otherValue(spec);
    const needed = spec.flag === 'storage-size' && { storage: 'replicated' };
    if ((await restoreLocally(await localBackup({ ...needed, [spec.flag]: value })))[spec.flag] !== value) lost.push(spec.flag);
  }
  assert.deepEqual(lost, ['notebook-dir', 'data']);
  assert.match(warnings, /the setting data is not restored/);
});

test('a start and a restore keep every default, even if this release has another, except what a start finds on its machine', async () => {
  const lost: string[] = [];
  for (const spec of savedSpecs.filter(({ flag, isPath }) => isPath === undefined && flag !== 'storage')) {
    const { flag } = spec;
    const value = otherValue(spec);
    if ((await restoreLocally(await localBackup({}, { [flag]: value })))[flag] !== value) lost.push(flag);
    else if (flag !== 'pool') {
      const existing = {
        saved: flag === 'logins' ? {} : { logins: 'false' },
        defaults: readSavedSettings(folders, null).defaults,
        running: {},
      };
      assert.equal(valuesOf(mergeSettings([], {}, existing).settings)[flag], value, flag);
      assert.deepEqual(mergeSettings([], { unset: flag }, existing).settings[spec.key], spec.fallback, flag);
    }
  }
  // The stored default of checkpoints is dropped, so that every cluster saves its variables.
  assert.deepEqual(lost, [
    'image',
    'data',
    'listen',
    'mesos',
    'mesos-principal',
    'containerizer',
    'storage-size',
    'stall-ms',
    'checkpoints',
    'inspect',
  ]);
});

test('the stored default of mem gives way on a machine that is too small, but a given value does not', () => {
  const memOn = (machineMib: number, saved: SettingValues = {}) =>
    withFittingMemory(mergeSettings([], {}, { saved, defaults: { mem: '2048' }, running: {} }), machineMib, output.err).settings.mem;
  assert.deepEqual([memOn(10_000), memOn(4_000, { mem: '2048' }), warnings], [2048, 2048, '']);
  assert.deepEqual([memOn(7_000), memOn(10_000, { agents: '1' })], [undefined, undefined]);
  assert.match(warnings, /no room for 3 containers of 2048 MiB/);
});

test("the store's size follows a cluster only if the operator gave it, and only onto replicated storage", async () => {
  const [storage, size] = [{ storage: 'replicated' }, { 'storage-size': '8192' }];
  assert.equal((await restoreLocally(await localBackup(storage, size)))['storage-size'], undefined);
  assert.equal((await restoreLocally(await localBackup({ ...storage, ...size }), { storage: '/srv' }))['storage-size'], undefined);
  rmSync(join(state, 'rig.json'));
  assert.equal((await restoreLocally(await serversBackup(size), storage))['storage-size'], undefined);
});

test('a storage that 0.6.0 saved and ignored is not restored', async () => {
  assert.equal((await restoreLocally(ofEarlierRelease(await localBackup({ storage: '/srv' }))))['storage'], undefined);
});

test('a cluster that has stored no defaults since its upgrade from 0.6.0 is restored with the settings of its daemon', async () => {
  for (const spec of savedSpecs.filter(({ flag, isPath }) => isPath === undefined && flag !== 'storage')) {
    const taken = { 'egress-mode': 'routed', mem: '900', [spec.flag]: otherValue(spec) };
    const expected = await restoreLocally(await localBackup({}, taken));
    writeSavedSettings(folders, { settings: {}, addresses: {}, imageInputs: {} });
    assert.deepEqual(await restoreLocally(await backUp(taken)), expected, spec.flag);
  }
});

test('default servers are restored with their routing, and without a warning', async () => {
  const original = { egressMode: 'routed' };
  assert.deepEqual([restoreOnServers(await serversBackup({}), {}), warnings], [{ original, applied: {} }, '']);
});

test('servers keep every value of scale and apply, unless its key was edited since the last deploy', async () => {
  for (const spec of savedSpecs.filter(({ flag }) => liveFlags.includes(flag) && flag !== 'image')) {
    const applied = { [spec.flag]: otherValue(spec) };
    const file = { [spec.flag]: String(spec.fallback ?? 900) };
    assert.deepEqual(restoreOnServers(await serversBackup({}, applied), {}).applied, applied);
    assert.deepEqual(restoreOnServers(await serversBackup(file, applied), file).applied, applied);
    assert.deepEqual(restoreOnServers(await serversBackup({}, applied), file).applied, {});
  }
  const open = { egress: 'internet' };
  assert.deepEqual(restoreOnServers(await serversBackup(open, { egress: 'none' }), open).applied, { egress: 'none' });
});

test('a restored value of apply lasts until its key is edited, or until undeploy', () => {
  const deployment = { values: { mem: '900' }, applied: { mem: '2048', egress: 'internet' } };
  assert.deepEqual(stillApplied({ state: 'running', deployment }, { mem: '900', egress: 'none' }), { mem: '2048' });
  assert.deepEqual(stillApplied({ state: 'stopped', deployment }, deployment.values), {});
});

test('a restore on servers lists the settings that the file lacks, without their passwords', async () => {
  restoreOnServers(await serversBackup({ logins: 'true', 'https-port': '8443', 'egress-proxy': 'http://ann:hunter2@proxy:3128' }), {});
  restoreOnServers(await localBackup({ timezone: 'Asia/Tokyo' }), {});
  assert.deepEqual(warnings.match(/(?<=the setting )\S+/g)?.toSorted(), ['egress-proxy', 'https-port', 'logins', 'timezone']);
  assert.doesNotMatch(warnings, /hunter2/);
});

test("an earlier release's backup keeps its egress", async () => {
  assert.partialDeepStrictEqual(await restoreLocally(ofEarlierRelease(await localBackup({}))), {
    'egress-mode': 'proxy',
  });
  const applied = { egress: 'db.example.org:5432' };
  assert.deepEqual(restoreOnServers(ofEarlierRelease(await serversBackup({}, applied)), {}), {
    original: { egressMode: 'routed' },
    applied,
  });
});
