/** Nothing that an earlier release accepted is removed. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeProgram } from '../../../src/cli/main.ts';
import { faultNames } from '../../../src/domain/fault-names.ts';
import { settingSpecs } from '../../../src/domain/settings.ts';

const root = join(import.meta.dirname, '../../..');

/** Lists are separated by spaces. */
interface Released {
  readonly commands: Readonly<Record<string, string>>;
  readonly configKeys: string;
  readonly faults: string;
  readonly gateway: string;
  readonly packageExports: Readonly<Record<string, readonly string[]>>;
}

const readJson = (path: string): unknown => JSON.parse(readFileSync(join(root, path), 'utf8'));
const missing = (released: string, current: readonly string[]): readonly string[] =>
  released.split(' ').filter((word) => word !== '' && !current.includes(word));

function gatewayError(...args: readonly string[]): string {
  const { status, stderr } = spawnSync(process.execPath, [join(root, 'src/gateway/main.ts'), ...args], {
    encoding: 'utf8',
    timeout: 60_000,
  });
  assert.equal(status, 2, stderr);
  return stderr.trim().split('\n').at(-1) ?? '';
}

for (const release of ['8e28db5', 'ebfde5d', '27ab5502', '48c385b3', '1656fd76', 'a038f423', '4c919674']) {
  const { commands, configKeys, faults, gateway, packageExports } = readJson(`test/fixtures/interfaces/${release}.json`) as Released;

  test(`the commands, arguments and options of ${release} still exist`, () => {
    for (const [path, released] of Object.entries(commands)) {
      let command = makeProgram(() => undefined);
      for (const word of path.split(' ')) command = command.commands.find((each) => each.name() === word) ?? assert.fail(`${path} is gone`);
      const current = [
        ...command.registeredArguments.map((argument) => (argument.required ? `<${argument.name()}>` : `[${argument.name()}]`)),
        ...command.options.map(({ long, required }) => `${long}${required ? '=' : ''}`),
      ];
      assert.deepEqual(missing(released, current), [], path);
    }
  });

  test(`the configuration keys, faults and package entry points of ${release} still exist`, () => {
    assert.deepEqual(
      missing(
        configKeys,
        settingSpecs.map(({ flag }) => flag),
      ),
      [],
    );
    assert.deepEqual(missing(faults, faultNames), []);
    for (const [folder, entries] of Object.entries(packageExports)) {
      const { exports } = readJson(`packages/${folder}/package.json`) as { readonly exports: string | object };
      assert.deepEqual(missing(entries.join(' '), typeof exports === 'string' ? ['.'] : Object.keys(exports)), []);
    }
  });

  test(`the gateway parses every option of ${release}`, () => {
    assert.match(gatewayError(...gateway.replaceAll('=', '=x').split(' ')), /^--listen: "x"/);
  });
}

test('the gateway refuses an unsafe command line of 8e28db5 with the fix', () => {
  const args = ['--name', 'not-a-local-cluster', '--etcd', 'http://127.0.0.1:0', '--listen'];
  assert.match(gatewayError(...args, '127.0.0.1:8888'), /^Add --signer=KEY .*daemon started.* --pool=CIDR/);
  assert.match(gatewayError(...args, '0.0.0.0:8888'), /^Add --tls-cert FILE --tls-key FILE, or --insecure/);
});
