import assert from 'node:assert/strict';
import { isIPv4 } from 'node:net';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { UsageError } from '../../../../src/domain/errors.ts';
import {
  environmentName,
  defaultMemoryMib,
  parseListen,
  readSettings,
  requireSafeAddresses,
  settingSpecs,
  type SettingSource,
} from '../../../../src/domain/settings.ts';
import { law } from '../../../support/laws.ts';

const source = (where: string, values: Readonly<Record<string, string | undefined>>): SettingSource => ({
  place: (flag) => `${where} ${flag}`,
  values,
});
const specs = fc.constantFrom(...settingSpecs);

const within = (text: string, min: number, max: number): boolean => Number(text) >= min && Number(text) <= max;
const integerIn =
  (min: number, max: number) =>
  (text: string): boolean =>
    /^[0-9]+$/.test(text) && within(text, min, max);
const isAddressAndPort = (text: string): boolean => {
  const [address = '', port = '', ...rest] = text.split(':');
  return rest.length === 0 && isIPv4(address) && /^[0-9]{1,5}$/.test(port) && within(port, 1, 65_535);
};
const isNetwork = (text: string): boolean => {
  const [address = '', bits = '', ...rest] = text.split('/');
  if (rest.length > 0 || !isIPv4(address) || !/^[1-9][0-9]?$/.test(bits) || !within(bits, 8, 26)) return false;
  const binary = address
    .split('.')
    .map((part) => Number(part).toString(2).padStart(8, '0'))
    .join('');
  // Excludes "this network", loopback, and multicast with the reserved range above it.
  if (/^(0{8}|01111111|111)/.test(binary)) return false;
  return !binary.slice(Number(bits)).includes('1');
};
/** An independent implementation of each setting's validation. */
const isAllowed: Readonly<Record<string, (text: string) => boolean>> = {
  name: (text) => text.length <= 24 && /^[a-z]/.test(text) && /[a-z0-9]$/.test(text) && !/[^a-z0-9-]/.test(text),
  nodes: integerIn(3, 9),
  agents: integerIn(1, 9),
  listen: isAddressAndPort,
  pool: isNetwork,
  cpus: (text) => /^[0-9]+([.][0-9]{1,3})?$/.test(text) && within(text, 0.1, 64),
  mem: integerIn(256, 1_048_576),
  'heartbeat-ms': (text) => text === 'auto' || integerIn(5, 5_000)(text),
  'election-ms': (text) => text === 'auto' || integerIn(25, 50_000)(text),
  'stall-ms': integerIn(0, 60_000),
  inspect: (text) => text === 'off' || isAddressAndPort(text) || (text.endsWith(':0') && isIPv4(text.slice(0, -2))),
  'allow-control': (text) => ['true', 'false'].includes(text),
  tls: (text) => ['true', 'false'].includes(text),
  insecure: (text) => ['true', 'false'].includes(text),
  'trusted-proxy': (text) => text.split(',').every((part) => isIPv4(part)),
  containerizer: (text) => ['docker', 'mesos'].includes(text),
  notebook: (text) => ['full', 'minimal'].includes(text),
  'on-quorum-loss': (value) => ['auto', 'ask', 'accept-loss'].includes(value),
  'etcd-quota': integerIn(16, 4096),
  kernels: (value) => ['leader', 'spread'].includes(value),
  checkpoints: (value) => ['opt-in', 'all'].includes(value),
  'keep-outputs': (value) => ['on', 'off'].includes(value),
  'versions-size': integerIn(0, 1024 ** 2),
  'egress-mode': (value) => ['routed', 'proxy'].includes(value),
  'storage-size': integerIn(4096, 2 ** 30),
  standby: (value) => ['warm', 'cold'].includes(value),
  standbys: integerIn(0, 2),
  masters: (value) => ['1', '3'].includes(value),
  'network-policy': (value) => ['write', 'check', 'off'].includes(value),
  'log-level': (text) => ['fatal', 'error', 'warn', 'info', 'debug', 'trace'].includes(text),
  'mesos-principal': (text) => text !== '' && !/\s|:/.test(text),
  'mesos-roles': (text) => {
    const given = text.split(',');
    const part = (name: string): boolean =>
      name !== '' && name !== '.' && name !== '..' && !name.startsWith('-') && !/\s/.test(name) && !name.includes('*');
    return given.every((role) => role === '*' || role.split('/').every(part)) && given.every((role, k) => given.indexOf(role) === k);
  },
  storage: (text) => text.startsWith('/'),
  'infra-etcd': (text) =>
    text
      .split(',')
      .every((part) => part.replace(/^https?:[/][/]/, '') !== part && part.split('//').slice(1).join('//') !== '' && !/\s/.test(part)),
};
/** Four valid values per setting. Settings that are not listed use paths. */
const good: Readonly<Record<string, readonly string[]>> = {
  'base-url': ['/a/', '/b/', '/c/d/', '/'],
  'debian-packages': ['jq', 'g++', 'tree,jq', 'bc'],
  name: ['a', 'regent-2', 'c', 'a23456789012345678901234'],
  hosts: ['a', 'a,b,c', 'me@a.example:2222', 'a=192.0.2.1'],
  'ssh-user': ['root', 'admin', 'a.b', 'a@example.org'],
  'floating-address': ['none', '192.0.2.1', '10.0.0.9', '172.16.0.1'],
  'https-port': ['1', '443', '8443', '65535'],
  'api-port': ['1', '7443', '8443', '65535'],
  'mesh-port': ['1', '51820', '51871', '65535'],
  'mesh-network': ['10.230.0.0/24', '10.0.1.0/24', '172.16.0.0/24', '192.168.7.0/24'],
  'mesos-engine': ['installed', 'embedded', 'installed', 'embedded'],
  'calico-engine': ['installed', 'embedded', 'installed', 'embedded'],
  'calico-encapsulation': ['none', 'vxlan', 'none', 'vxlan'],
  'mesos-package-checksum': ['0', '9', 'a', 'f'].map((digit) => digit.repeat(64)),
  'calico-package-checksum': ['0', '9', 'a', 'f'].map((digit) => digit.repeat(64)),
  zookeeper: ['zk://a:2181/mesos', 'zk://a:1,b:2/mesos', 'zk://10.0.0.1:2181/a', 'zk://b:2181/a/b'],
  nodes: ['3', '4', '5', '9'],
  agents: ['1', '2', '4', '9'],
  listen: ['1.1.1.1:1', '127.0.0.1:8888', '0.0.0.0:65535', '255.10.1.2:80'],
  'api-listen': ['1.1.1.1:1', '127.0.0.1:7443', '0.0.0.0:65535', '255.10.1.2:80'],
  endpoint: ['https://a', 'https://a.example.org:7443', 'https://a:1,https://b:2', 'https://10.0.0.1:7443'],
  'collect-addresses': ['true', 'false', 'true', 'false'],
  'min-free-disk': ['0', '1', '1024', '20000'],
  pool: ['10.0.0.0/8', '10.60.0.0/16', '192.168.7.64/26', '172.16.128.0/17'],
  cpus: ['0.1', '1', '0.125', '64'],
  mem: ['256', '257', '512', '1048576'],
  'heartbeat-ms': ['5', '6', 'auto', '100'],
  inspect: ['off', '127.0.0.1:0', '10.1.2.3:7000', '0.0.0.0:65535'],
  metrics: ['off', '127.0.0.1:9750', '10.1.2.3:9100', '0.0.0.0:9200'],
  'allow-control': ['true', 'false', 'true', 'false'],
  tls: ['true', 'false', 'true', 'false'],
  insecure: ['true', 'false', 'true', 'false'],
  egress: ['none', 'internet', 'direct', 'pypi.org,*.example.org:443'],
  'egress-mode': ['routed', 'proxy', 'routed', 'proxy'],
  'egress-proxy': ['http://a:3128', 'http://u:p@b:1', 'http://127.0.0.1:3128', 'http://[fd00::1]:80'],
  'egress-no-proxy': ['a', '*.example.org', '10.0.0.0/8', 'a:80,b'],
  'host-names': ['a', 'lab.example.org', 'a-1.b,c', 'localhost'],
  'public-origin': ['http://a', 'https://example.org', 'https://b:8443', 'http://127.0.0.1:9000'],
  'allow-origin': ['http://a', 'https://hub.example.org', 'http://a:1,https://b', 'http://127.0.0.1:9000'],
  'trusted-proxy': ['10.0.0.1', '127.0.0.1', '10.1.2.3,10.1.2.4', '192.168.0.1'],
  containerizer: ['docker', 'mesos', 'docker', 'mesos'],
  notebook: ['full', 'minimal', 'full', 'minimal'],
  'election-ms': ['501', 'auto', '503', '50000'],
  'stall-ms': ['0', '1', '20', '60000'],
  'on-quorum-loss': ['auto', 'ask', 'accept-loss', 'ask'],
  'backup-interval': ['off', '1m', '6h', '1w'],
  'backup-time': ['00:00 UTC', '02:30 Europe/Berlin', '23:59 Asia/Shanghai', '12:00 America/Argentina/Buenos_Aires'],
  'backup-keep': ['all', '1', '7', '30d'],
  'etcd-quota': ['16', '64', '256', '4096'],
  kernels: ['leader', 'spread', 'leader', 'spread'],
  checkpoints: ['opt-in', 'all', 'opt-in', 'all'],
  'keep-outputs': ['on', 'off', 'on', 'off'],
  'versions-size': ['0', '1', '512', '1048576'],
  timezone: ['UTC', 'Asia/Kolkata', 'US/Pacific', 'Etc/GMT+5'],
  'storage-size': ['4096', '8192', '102400', '1048576'],
  standby: ['warm', 'cold', 'warm', 'cold'],
  standbys: ['0', '1', '2', '0'],
  masters: ['1', '3', '1', '3'],
  'network-policy': ['write', 'check', 'off', 'write'],
  'log-level': ['fatal', 'warn', 'debug', 'trace'],
  mesos: ['http://a', 'http://b:5050,https://c', 'zk://h:2181,i/mesos', 'zk://u:p@h/a/b'],
  'mesos-principal': ['a', 'regent', 'x@y', 'p-1'],
  'mesos-roles': ['*', 'a', 'a,b/c', '*,web'],
  'infra-etcd': ['http://a:2379', 'https://b', 'http://c,http://d', 'http://d'],
  logins: ['true', 'false', 'true', 'false'],
  'oidc-issuer': ['https://a', 'https://b/c', 'http://localhost:1', 'https://d/'],
  'oidc-allow-unverified': ['true', 'false', 'true', 'false'],
  'oidc-recheck': ['1m', '1h', '8h', '30d'],
  'oidc-editors': ['a@a.org', '@b.org', 'group:c', 'd@d.org,group:d'],
  'oidc-viewers': ['a@a.org', '@b.org', 'group:c', 'd@d.org,group:d'],
};
const valuesOf = (flag: string): readonly string[] => good[flag] ?? ['/a', '/b', '/c', '/d'];
/** Up to two typos to apply to a valid value. Each inserts, deletes or replaces a character. */
const typos = fc.array(
  fc.tuple(
    fc.nat(),
    fc.constantFrom('insert', 'delete', 'replace'),
    fc.constantFrom('0', '1', '2', '5', '9', '.', ':', '/', ',', ' ', '-', 'a', 'A', '\n', 'e', '+'),
  ),
  { maxLength: 2 },
);
const inputs = fc.constantFrom(...settingSpecs).chain((spec) =>
  fc.tuple(
    fc.constant(spec),
    fc.oneof(
      {
        weight: 9,
        arbitrary: fc.tuple(fc.constantFrom(...valuesOf(spec.flag)), typos).map(([value, made]) =>
          made.reduce((text, [at, what, character]) => {
            const place = at % (text.length + 1);
            return text.slice(0, place) + (what === 'delete' ? '' : character) + text.slice(what === 'insert' ? place : place + 1);
          }, value),
        ),
      },
      { weight: 1, arbitrary: fc.string() },
    ),
  ),
);

describe('settings', () => {
  law(
    'accept exactly the allowed values, and an error names the source, the value and what is allowed',
    fc.property(inputs, ([{ flag, key, allowed }, text]) => {
      const isValid = isAllowed[flag];
      if (isValid === undefined) return;
      const fine = { 'heartbeat-ms': '5', 'election-ms': '50000' };
      const read = () => readSettings([source('nowhere', fine), source('some place, key', { [flag]: text })]);
      if (isValid(text)) {
        const value = read()[key];
        const back = Array.isArray(value) ? value.join(',') : value;
        assert.equal(typeof back === 'number' ? back : String(back), typeof back === 'number' ? Number(text) : text);
        return;
      }
      assert.throws(read, (error: unknown) => {
        assert.ok(error instanceof UsageError, String(error));
        assert.ok(error.message.includes(`some place, key ${flag}`), error.message);
        const position = /\(item (\d+) of \d+\)$/.exec(error.message)?.[1];
        const named = position === undefined ? text : text.match(/[^\s,]+/g)?.[Number(position) - 1];
        assert.ok(error.message.includes(`"${named}"`), error.message);
        assert.equal(error.next, `Give ${allowed}.`);
        return true;
      });
    }),
  );

  law(
    'come from the last source that has a value',
    fc.property(specs, fc.array(fc.boolean(), { minLength: 1, maxLength: 4 }), (spec, hasValues) => {
      const values = valuesOf(spec.flag);
      const sources = hasValues.map((hasValue, k) => source(`place ${k}`, hasValue ? { [spec.flag]: values[k] } : {}));
      const winner = values[hasValues.lastIndexOf(true)];
      const settings = readSettings(sources);
      assert.equal(String(settings[spec.key]), String(hasValues.includes(true) ? winner : spec.fallback));
    }),
  );

  test('every default is a valid value, and no setting is required', () => {
    const settings = readSettings([]);
    for (const { key, fallback, read } of settingSpecs) {
      assert.equal(settings[key], fallback);
      if (fallback !== undefined) assert.deepEqual(read(String(fallback)), fallback);
    }
  });

  test('an invalid value is refused even if a later source overrides it', () => {
    assert.throws(
      () => readSettings([source('file, key', { nodes: 'many' }), source('option', { nodes: '3' })]),
      /file, key nodes: "many" is not allowed/,
    );
  });

  test('an election timeout of less than five heartbeats is refused, and the error names its source', () => {
    assert.throws(
      () => readSettings([source('file, key', { 'heartbeat-ms': '200', 'election-ms': '500' })]),
      (error: unknown) =>
        error instanceof UsageError &&
        error.message.startsWith('file, key election-ms: an election timeout of 500 ms') &&
        /five times/.test(error.next ?? ''),
    );
    assert.throws(
      () => readSettings([source('file, key', { 'heartbeat-ms': '200' }), source('option', { 'election-ms': '999' })]),
      /^UsageError: option election-ms: .* 999 ms .* 200 ms/,
    );
    assert.equal(readSettings([source('file, key', { 'heartbeat-ms': '200', 'election-ms': '1000' })]).electionMs, 1000);
    assert.equal(readSettings([source('file, key', { 'heartbeat-ms': '200' })]).electionMs, 'auto');
  });

  test('neither Jupyter nor the inspector is served to other machines without TLS, unless insecure is set', () => {
    const check = (values: Readonly<Record<string, string>>): void => requireSafeAddresses(readSettings([source('option', values)]));
    for (const values of [{}, { listen: '127.9.0.1:80' }, { inspect: 'off' }]) check(values);
    for (const flag of ['listen', 'inspect']) {
      const open = { [flag]: '0.0.0.0:8888' };
      assert.throws(
        () => check(open),
        (error: unknown) =>
          error instanceof UsageError &&
          error.message.startsWith(`--${flag}: 0.0.0.0:8888 is reached by other machines`) &&
          /--tls.*ssh -L.*--insecure/.test(error.next ?? ''),
      );
      for (const more of [{ tls: 'true' }, { insecure: 'true' }, { 'tls-cert': '/c', 'tls-key': '/k' }]) check({ ...open, ...more });
    }
    assert.throws(() => check({ 'tls-cert': '/c' }), /tls-cert and tls-key must be set together/);
  });

  test('values just outside the allowed range are refused', () => {
    const outside: Readonly<Record<string, readonly string[]>> = {
      nodes: ['2', '10'],
      agents: ['0', '10'],
      mem: ['255', '1048577'],
      'heartbeat-ms': ['4', '5001'],
      'election-ms': ['24', '50001'],
      cpus: ['0.099', '64.001', '1.0001'],
      listen: ['01.1.1.1:80', '1.1.1.1:0', '1.1.1.1:65536', '1.1.1.256:80', '[::1]:80'],
      pool: ['0.0.0.0/7', '10.0.0.0/27', '10.0.0.1/26', '010.0.0.0/8'],
      name: ['a2345678901234567890123456', '1a', 'a-', 'A'],
      storage: ['x', ''],
      image: [''],
      'host-names': ['', 'a,', 'a b', '*.a', 'a/b'],
      'allow-origin': ['*', 'a', 'https://a/', 'https://a,', 'https://*.a', 'null'],
    };
    for (const [flag, values] of Object.entries(outside)) {
      for (const value of values)
        assert.throws(() => readSettings([source('option', { 'heartbeat-ms': '5', [flag]: value })]), UsageError, `${flag} ${value}`);
    }
  });

  test('each flag, key and variable is unique, and has a help text and a description of its allowed values', () => {
    for (const attribute of ['flag', 'key'] as const)
      assert.equal(new Set(settingSpecs.map((spec) => spec[attribute])).size, settingSpecs.length);
    for (const { flag, help, allowed } of settingSpecs) {
      assert.match(environmentName(flag), /^REGENT_[A-Z]+(_[A-Z]+)*$/);
      assert.ok(help.length > 8 && allowed.length > 4, flag);
    }
    assert.equal(environmentName('election-ms'), 'REGENT_ELECTION_MS');
  });

  law(
    'a listen address is exactly an IPv4 address and a port',
    fc.property(inputs, ([, text]) => {
      const listen = parseListen(text);
      assert.equal(listen !== null, isAddressAndPort(text), text);
      if (listen !== null) assert.equal(`${listen.address}:${listen.port}`, text.replace(/:0+/, ':'));
    }),
  );
});

test('the default memory gives all containers together half of the machine, within 512 to 2048 MiB each', () => {
  assert.equal(defaultMemoryMib(8_192, 3), 1_365);
  assert.equal(defaultMemoryMib(2_048, 3), 512);
  assert.equal(defaultMemoryMib(65_536, 9), 2_048);
});
