// @tags linux
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { mergeSettings, type ExistingSettings, type MergedSettings } from '../../../src/modes/local/settings/merge-settings.ts';
import { gatherSettings, sourcesOf } from '../../../src/config/sources.ts';
import { readSettings } from '../../../src/domain/settings.ts';

const folder = mkdtempSync(join(tmpdir(), 'regent-settings-'));
after(() => rmSync(folder, { recursive: true }));

function file(text: string): string {
  const path = join(folder, `${Math.random()}.yaml`);
  writeFileSync(path, text);
  return path;
}

const upWith =
  (existing: ExistingSettings) =>
  (options: Record<string, unknown>, environment: Record<string, string> = {}): MergedSettings =>
    mergeSettings(sourcesOf(options, environment), options, existing);

describe('a stopped cluster', () => {
  const saved = { tls: 'true', mem: '700', nodes: '5' };
  const up = upWith({ saved, running: {} });

  test('starts with its saved settings, and does not count defaults among them', () => {
    assert.deepEqual(up({}).settings, { ...readSettings([]), tls: true, mem: 700, nodes: 5 });
    assert.deepEqual(up({}).explicit, saved);
  });

  test('lets options, variables and the file override saved settings', () => {
    const { settings, explicit } = up({ tls: false, config: file('nodes: 4') }, { REGENT_MEM: '800' });
    assert.deepEqual([settings.tls, settings.nodes, settings.mem], [false, 4, 800]);
    assert.deepEqual(explicit, { tls: 'false', nodes: '4', mem: '800' });
  });

  test('forgets all settings with --reset, and single ones with --unset', () => {
    assert.deepEqual(up({ reset: true, cpus: '1' }).settings, { ...readSettings([]), cpus: 1 });
    assert.deepEqual(up({ unset: 'mem,tls' }).explicit, { nodes: '5' });
    assert.throws(() => up({ unset: 'memory' }), /unknown setting "memory"/);
  });

  test('drops a saved certificate with --no-tls, unless that exposes plain HTTP', () => {
    const secured = upWith({ saved: { 'tls-cert': '/c', 'tls-key': '/k', listen: '0.0.0.0:443' }, running: {} });
    assert.equal(secured({ tls: false, unset: 'listen' }).settings.tlsCert, undefined);
    assert.throws(() => secured({ tls: false }), /--listen: 0.0.0.0:443/);
    assert.throws(() => secured({ tls: false, tlsCert: '/c', tlsKey: '/k' }), /cannot be combined/);
  });
});

describe('a running cluster', () => {
  const unset = { 'host-names': undefined, 'allow-origin': undefined, 'tls-cert': undefined, notebook: undefined };
  const up = upWith({
    saved: { mem: '700', 'allow-control': 'true' },
    running: {
      ...unset,
      nodes: '3',
      cpus: '0.5',
      mem: '700',
      'allow-control': 'true',
      inspect: '127.0.0.1:40123',
      'calico-bin': '/calico/bin',
    },
  });
  const changes: readonly (readonly [string, () => unknown, RegExp])[] = [
    ['an option', () => up({ mem: '800' }), /^--mem: the cluster regent runs with 700, not 800/],
    ['a variable', () => up({}, { REGENT_CPUS: '1' }), /^REGENT_CPUS .*runs with 0.5, not 1/],
    ['the file', () => up({ config: file('mem: 800') }, { REGENT_CPUS: '0.5' }), /yaml, key mem .*runs with 700/],
    ['a negated switch', () => up({ allowControl: false }), /^--no-allow-control .*runs with true/],
    ['new host names', () => up({ hostNames: 'lab' }), /^--host-names: .*runs without it/],
    ['a new origin', () => up({ allowOrigin: 'https://lab' }), /^--allow-origin: .*runs without it/],
    ['a new certificate', () => up({ tlsCert: '/c', tlsKey: '/k' }), /^--tls-cert: .*runs without it/],
    ['a setting that its release lacked', () => up({ notebook: 'minimal' }), /runs with full, not minimal/],
    ['--reset', () => up({ reset: true }), /^--reset would change mem/],
    ['--unset', () => up({ unset: 'allow-control' }), /^--unset would change allow-control/],
  ];
  for (const [source, change, message] of changes)
    test(`refuses a change by ${source}`, () => assert.throws(change, { code: 'REGENT_USAGE', message, next: /regent apply/ }));

  test('points to apply only for a setting that it can change', () => {
    assert.throws(() => up({ mem: '2G' }), { next: /^Run `.\/regent apply --mem 2048`/ });
    assert.throws(() => up({ hostNames: 'lab', calicoBin: '/usr', unset: 'mem' }), {
      next: /^Run `.\/regent down` and then `.\/regent up --unset mem --host-names lab --calico-bin \/usr`/,
    });
  });

  test('points to scale for another size', () => {
    assert.throws(() => up({ name: 'ops', nodes: '5' }), { next: /regent scale 5 --name ops/ });
  });

  test('accepts its own settings in any spelling', () => {
    const config = file('nodes: 5\ncpus: 0.50\ninspect: 127.0.0.1:0\nnotebook: full');
    const { settings } = up({ config, nodes: '3' }, { REGENT_CALICO_BIN: '/calico/../calico/bin' });
    assert.deepEqual(settings, up({}).settings);
    assert.equal(settings.inspect, '127.0.0.1:40123');
    assert.deepEqual(up({ reset: true, mem: '700', allowControl: true }).settings, settings);
  });
});

test('paths from every source are made absolute', () => {
  const { mesosSecretFile, mesosCa, keyFile } = gatherSettings(
    { mesosSecretFile: 'secret', config: file('mesos-ca: ./ca.pem') },
    { REGENT_KEY_FILE: '/etc/key' },
  );
  assert.deepEqual([mesosSecretFile, mesosCa, keyFile], [join(process.cwd(), 'secret'), join(folder, 'ca.pem'), '/etc/key']);
});

test('run refuses tls without a certificate only if other machines can reach the inspector', () => {
  const config = file('tls: true');
  const refusal = { code: 'REGENT_USAGE', next: /tls-cert and tls-key/ };
  assert.equal(gatherSettings({ config }, {}).inspect, '127.0.0.1:0');
  assert.equal(gatherSettings({ config, inspect: 'localhost:7000', listen: '0.0.0.0:8888' }, {}).tlsCert, undefined);
  assert.throws(() => gatherSettings({ config, inspect: '0.0.0.0:7000' }, {}), refusal);
  assert.throws(() => gatherSettings({ insecure: true, inspect: '0.0.0.0:7000' }, { REGENT_TLS: 'true' }), refusal);
  assert.equal(gatherSettings({ config, inspect: '0.0.0.0:7000', tlsCert: '/c', tlsKey: '/k' }, {}).tlsCert, '/c');
  assert.equal(gatherSettings({ config, inspect: 'off' }, {}).inspect, 'off');
});
