// @tags linux
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { stringify } from 'yaml';
import { readHostFiles } from '../../../src/adapters/backup/host-files.ts';
import { parseManifest } from '../../../src/adapters/backup/manifest.ts';
import { makeProgram } from '../../../src/cli/command-line.ts';
import { gatherSettings, sourcesOf } from '../../../src/config/sources.ts';
import { readSettings, settingSpecs } from '../../../src/domain/settings.ts';
import { retiredSettings, type RetiredSetting } from '../../../src/domain/settings/retired.ts';
import { isGeneratedConfig } from '../../../src/modes/daemon-mode.ts';
import { configPath } from '../../../src/modes/local/access/cluster-files.ts';
import { droppedBy, mergeSettings } from '../../../src/modes/local/settings/merge-settings.ts';
import { readDaemonConfig, readSavedSettings, writeSavedSettings } from '../../../src/modes/local/settings/saved-settings.ts';
import { adoptNewDefaults, outdatedConfigFile } from '../../../src/modes/local/upgrade/new-defaults.ts';
import { parseRecord } from '../../../src/modes/servers/record.ts';

(retiredSettings as RetiredSetting[]).push(
  { flag: 'former-mode', release: '0.9.0', reason: 'It has no effect.' },
  { flag: 'standby', values: ['hot', 'true'], release: '0.9.0', reason: 'It has no effect.' },
);

const folder = mkdtempSync(join(tmpdir(), 'regent-retired-'));
after(() => rmSync(folder, { recursive: true }));
const folders = { run: folder, state: folder };
const kept = { nodes: '5' };
const stored = { ...kept, 'former-mode': 'fast', standby: 'hot', 'share-cache': '1s', 'storage-bricks': '/srv/brick' };

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

const refusal = (message: RegExp): object => ({ code: 'REGENT_USAGE', message, next: /^Delete this setting\./ });
const writeOldSettings = (): string =>
  write('settings.json', JSON.stringify({ format: 1, settings: stored, defaults: stored, addresses: stored, imageInputs: stored }));

test('the table of settings has nothing that is retired', () => {
  for (const { flag, values } of retiredSettings) {
    const spec = settingSpecs.find((each) => each.flag === flag);
    if (values === undefined) assert.equal(spec, undefined, flag);
    for (const value of values ?? []) assert.equal(spec?.read(spec.normalize?.(value) ?? value) ?? null, null, `${flag}: ${value}`);
  }
});

test('saved settings lose what is retired, and their file does at its next write', () => {
  const file = writeOldSettings();
  const saved = readSavedSettings(folders, null);
  assert.deepEqual(saved, { settings: kept, defaults: kept, addresses: kept, imageInputs: kept });
  writeSavedSettings(folders, saved);
  assert.doesNotMatch(readFileSync(file, 'utf8'), /former-mode|"hot"|share-cache|storage-bricks/);
});

test("the daemon's configuration loses what is retired, so that `upgrade` sees only a newer release's setting as unknown", () => {
  write('regent.yaml', stringify({ ...stored, 'later-mode': 'fast' }));
  assert.deepEqual(readDaemonConfig(folders), { ...kept, 'later-mode': 'fast' });
  write('regent.yaml', stringify({ standby: 'cold' }));
  assert.deepEqual(readDaemonConfig(folders), { standby: 'cold' });
});

test('a daemon starts with the configuration that the last release generated, but not with such a file of the user', () => {
  const config = write('regent.yaml', stringify(stored));
  assert.deepEqual(gatherSettings({ config }, {}, { isGenerated: true }), { ...readSettings([]), nodes: 5 });
  assert.throws(() => gatherSettings({ config }, {}), refusal(/former-mode was removed/));
  assert.deepEqual([configPath('team'), config, '/etc/regent-undeployed/regent.yaml'].map(isGeneratedConfig), [true, false, false]);
});

test('a cluster of the last release saves all variables, unless its operator has chosen opt-in', () => {
  const former = { checkpoints: 'opt-in' };
  for (const [settings, expected] of [
    [{}, 'all'],
    [former, 'opt-in'],
  ] as const) {
    write('settings.json', JSON.stringify({ format: 1, settings, defaults: former, addresses: {}, imageInputs: {} }));
    const saved = readSavedSettings(folders, null);
    assert.equal(mergeSettings([], {}, { saved: saved.settings, defaults: saved.defaults, running: {} }).settings.checkpoints, expected);

    const text = stringify({ nodes: 5, ...former });
    const config = write('regent.yaml', text);
    assert.deepEqual(outdatedConfigFile(config, settings), expected === 'all' ? { [config]: text } : {});
    adoptNewDefaults(config, settings);
    assert.deepEqual(readDaemonConfig(folders), { ...kept, checkpoints: expected });
  }
});

test("a deployment's record loses what is retired", () => {
  const recordWith = (values: object): object => {
    const deployment = { hosts: [{ index: 1 }], values, applied: values };
    return { format: 1, serial: 1, self: 1, deployment, settled: { deployment, parts: [] } };
  };
  assert.deepEqual(parseRecord(JSON.stringify(recordWith(stored)), 'the record'), recordWith(kept));
});

test('a backup loses what is retired, when it is restored and when it is written', async () => {
  const manifestWith = (values: object): object => ({
    format: 1,
    deployment: 'up',
    keyFile: '',
    regentVersion: '0.8.0',
    repository: '',
    archiveSha256: '',
    secrets: stored,
    tlsFiles: {},
    settings: values,
    defaults: values === stored ? { ...values, checkpoints: 'opt-in' } : values,
    deployed: values,
    addresses: values,
    settingFiles: values,
  });
  assert.deepEqual(parseManifest(JSON.stringify(manifestWith(stored)), 'id'), manifestWith(kept));

  writeOldSettings();
  write('rig.json', '{}');
  const files = await readHostFiles({ ...readSettings([]), keyFile: write('key', 'key') }, assert.fail);
  assert.doesNotMatch(JSON.stringify(files), /former-mode|"hot"|share-cache|storage-bricks/);
});

test('a retired value is refused in every spelling, in a file, the environment and an option', () => {
  for (const value of ['hot', 'Hot', 'true', ' hot ']) {
    const config = write('own.yaml', `nodes: 3\nstandby: ${value}\n`);
    assert.throws(
      () => sourcesOf({ config, standby: 'cold' }, {}),
      refusal(/key standby \(line 2\): the value .* removed in Regent 0.9.0/),
    );
    assert.throws(() => sourcesOf({}, { REGENT_STANDBY: value }), refusal(/^REGENT_STANDBY: the value/));
    assert.throws(() => sourcesOf({ standby: value }, {}), refusal(/^--standby: the value/));
  }
  for (const standby of ['cold', 'warm']) assert.equal(gatherSettings({ standby }, {}).standby, standby);
});

test('a retired setting is refused in a file, the environment and --unset', () => {
  for (const line of ['former-mode: fast', 'former-mode:', 'former-mode: {a: b}'])
    assert.throws(() => sourcesOf({ config: write('own.yaml', line) }, {}), refusal(/line 1\): the setting former-mode was removed/));
  assert.throws(() => sourcesOf({}, { REGENT_FORMER_MODE: 'fast' }), refusal(/^REGENT_FORMER_MODE: the setting/));
  assert.throws(() => droppedBy({ unset: 'former-mode' }), refusal(/^--unset: the setting/));
});

test('a retired option is refused before the command runs, and is absent from the help', async (t) => {
  for (const line of ['run --former-mode fast', 'run --former-mode', 'gateway --no-former-mode', 'apply --former-mode=fast']) {
    const written = t.mock.method(process.stderr, 'write', () => true);
    let status = 0;
    await makeProgram((value) => (status = value)).parseAsync([...line.split(' '), '--config', join(folder, 'absent')], { from: 'user' });
    written.mock.restore();
    assert.equal(status, 2, line);
    assert.match(String(written.mock.calls[0]?.arguments[0]), /--former-mode: the setting former-mode was removed.*Delete this setting/s);
  }
  for (const command of makeProgram(() => undefined).commands) assert.doesNotMatch(command.helpInformation(), /former-mode/);
});
