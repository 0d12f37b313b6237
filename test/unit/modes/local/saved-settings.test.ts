import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { readSettings } from '../../../../src/domain/settings.ts';
import { readImageInputs } from '../../../../src/modes/local/lifecycle/start-plan.ts';
import { preserveSettings, readSavedSettings } from '../../../../src/modes/local/settings/saved-settings.ts';

const folder = mkdtempSync(join(tmpdir(), 'regent-saved-'));
const folders = { run: folder, state: folder };
const [config, file] = [join(folder, 'regent.yaml'), join(folder, 'settings.json')];
const cluster = { mesos: 'embedded', agents: [1, 2, 3, 4] } as const;

beforeEach(() => [config, file].forEach((path) => rmSync(path, { force: true })));
after(() => rmSync(folder, { recursive: true }));

function writeConfigOf(release: string): void {
  const text = readFileSync(join(import.meta.dirname, `../../../fixtures/cluster-0.1.0/${release}.regent.yaml`), 'utf8');
  writeFileSync(config, text.replaceAll('/var/lib/regent/ops', folder));
}

for (const [release, own] of [
  ['8e28db5', { 'heartbeat-ms': '50', 'election-ms': '500' }],
  ['ebfde5d', { tls: 'true', 'host-names': 'a.example,b.example' }],
] as const) {
  test(`the settings of a running ${release} cluster outlive its run folder, without computed values`, () => {
    writeConfigOf(release);
    const derived = readSavedSettings(folders, cluster);
    assert.ok(!existsSync(file), 'reading writes nothing');
    preserveSettings(folders, cluster);
    rmSync(config);
    assert.deepEqual(readSavedSettings(folders, cluster), derived);
    assert.deepEqual(derived.settings, { nodes: '5', agents: '4', mem: '700', 'allow-control': 'true', ...own });
    assert.deepEqual(derived.addresses, { listen: '127.0.0.1:8888', inspect: '127.0.0.1:40123' });
  });
}

test('the address and credentials of an external Mesos are kept', () => {
  writeConfigOf('ebfde5d');
  const { settings } = readSavedSettings(folders, { ...cluster, mesos: 'external' });
  assert.deepEqual([settings['mesos'], settings['mesos-principal']], ['http://10.50.0.1:5050', 'regent']);
});

test('a stopped cluster of an earlier release keeps its number of agents', () => {
  assert.deepEqual(readSavedSettings(folders, cluster).settings, { agents: '4' });
});

test('a damaged or newer file is refused with a fix, and down leaves it unchanged', () => {
  writeConfigOf('ebfde5d');
  for (const [text, message] of [
    ['', /is damaged/],
    ['null', /is damaged/],
    ['{"format":1,"settings":{"mem":[]},"addresses":{},"imageInputs":{}}', /is damaged/],
    ['{"format":2}', /has format 2/],
  ] as const) {
    writeFileSync(file, text);
    assert.throws(() => readSavedSettings(folders, cluster), { code: 'REGENT_SAVED_SETTINGS', message, next: /--reset/ });
    preserveSettings(folders, cluster);
    assert.equal(readFileSync(file, 'utf8'), text);
  }
});

test('saved requirements over a limit do not block a start, but a new file is refused', () => {
  const requirements = join(folder, 'large.txt');
  writeFileSync(requirements, '#'.repeat(5 * 1024 ** 2));
  const warnings: string[] = [];
  const inputs = (savedPath: string): unknown =>
    readImageInputs(
      { settings: { ...readSettings([]), name: `saved${process.pid}`, requirements }, explicit: { requirements }, inherited: {} },
      { settings: { requirements: savedPath }, addresses: {}, imageInputs: { requirements: 'six\n' } },
      (line) => void warnings.push(line),
    );
  assert.throws(() => inputs(join(folder, 'other.txt')), /large\.txt exceeds the limit/);
  assert.deepEqual(inputs(requirements), { requirements: 'six\n' });
  assert.match(warnings.join(), /using its saved copy/);
});
