import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Ajv } from 'ajv';
import { parse } from 'yaml';
import { docsFolder, renderSettings } from '../../../tools/settings-docs.ts';
import { gatherSettings } from '../../../src/config/sources.ts';
import { readSettings, settingSpecs, type SettingSpec } from '../../../src/domain/settings.ts';

const file = (name: string): string => readFileSync(join(docsFolder, name), 'utf8');
const validate = new Ajv({ strict: true, allowUnionTypes: true }).compile(JSON.parse(file('regent.schema.json')) as object);

describe('the settings documentation', () => {
  for (const [name, content] of renderSettings()) {
    test(`docs/${name} matches the settings table (./regent settings writes it)`, () => {
      assert.equal(file(name), content);
    });
  }

  test('lists every setting', () => {
    for (const { flag, commands } of settingSpecs) {
      const row = new RegExp(`^\\| \`${flag}\` \\| (.*?) \\|`, 'm').exec(file('reference/settings.md')) ?? assert.fail(flag);
      assert.equal(row[1] === 'cluster.yaml only', commands.includes('deploy'), flag);
    }
  });

  test('the example file yields the defaults and passes the schema', () => {
    const config = join(docsFolder, 'regent.yaml');
    assert.deepEqual(gatherSettings({ config }, {}), readSettings([]));
    assert.ok(validate(parse(file('regent.yaml'))), JSON.stringify(validate.errors));
  });

  test('the schema and the settings table both reject invalid values and unknown keys', () => {
    const wrong: readonly Readonly<Record<string, unknown>>[] = [
      { nodes: 2 },
      { nodes: 10 },
      { nodes: 3.5 },
      { name: 'A' },
      { name: '..' },
      { cpus: 0 },
      { listen: '127.0.0.1' },
      { pool: 'all' },
      { containerizer: 'podman' },
      { 'log-level': 'loud' },
      { storage: 'share' },
      { inspect: 'on' },
      { 'allow-control': 'maybe' },
      { node: 3 },
    ];
    for (const document of wrong) {
      assert.ok(!validate(document), JSON.stringify(document));
      const [[flag, value] = assert.fail('nothing is wrong')] = Object.entries(document);
      const spec = (settingSpecs as readonly SettingSpec[]).find((candidate) => candidate.flag === flag);
      if (spec !== undefined) assert.throws(() => readSettings([{ place: () => flag, values: { [flag]: String(value) } }]), flag);
    }
  });

  test('the schema and the settings table both accept valid values', () => {
    const good = {
      name: 'a-1',
      nodes: 5,
      cpus: 0.125,
      inspect: 'off',
      'infra-etcd': ['http://a:2379', 'http://b:2379'],
      'mesos-roles': '*,web',
      mesos: 'zk://a:2181/mesos',
      pool: '10.60.0.0/16',
      'allow-control': true,
    };
    assert.ok(validate(good), JSON.stringify(validate.errors));
    for (const [flag, value] of Object.entries(good))
      readSettings([{ place: () => flag, values: { [flag]: Array.isArray(value) ? value.join(',') : String(value) } }]);
  });
});
