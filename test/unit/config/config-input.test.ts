// @tags linux
/** Settings as people type them, in a file, a variable or an option. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { Ajv } from 'ajv';
import { Command } from 'commander';
import { parse } from 'yaml';
import { ensureKeyFile } from '../../../src/adapters/store/key-file.ts';
import { mergeSettings } from '../../../src/modes/local/settings/merge-settings.ts';
import { integerOption } from '../../../src/cli/integer-option.ts';
import { withSettings } from '../../../src/cli/program/options.ts';
import { timeoutMsOf } from '../../../src/operations/deadline.ts';
import { describeError } from '../../../src/util/output.ts';
import { docsFolder } from '../../../tools/settings-docs.ts';
import { sourcesOf } from '../../../src/config/sources.ts';
import { UsageError } from '../../../src/domain/errors.ts';
import { environmentName, readSettings, settingSpecs, type Settings } from '../../../src/domain/settings.ts';

const fitsSchema = new Ajv().compile(JSON.parse(readFileSync(join(docsFolder, 'regent.schema.json'), 'utf8')) as object);
let root = '';

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), 'regent-config-')));
  mkdirSync(join(root, 'work'));
  process.chdir(join(root, 'work'));
});
afterEach(() => {
  process.chdir(tmpdir());
  rmSync(root, { recursive: true });
});

function write(path: string, content: string | Buffer = ''): string {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), content);
  return join(root, path);
}

function read(options: Record<string, unknown>, environment: Record<string, string> = {}, imageIsPath = false): Settings {
  return readSettings(sourcesOf(options, { HOME: join(root, 'home'), ...environment }, { imageIsPath, isApplied: true }));
}

let files = 0;
const file = (content: string | Buffer): string => write(`etc/${(files += 1)}.yaml`, content);
const fromFile = (content: string | Buffer): Settings => read({ config: file(content) });

/** Reads one value from a file, a variable and an option. */
function everyWay(flag: string, text: string): readonly (() => unknown)[] {
  const { key } = settingSpecs.find((spec) => spec.flag === flag) ?? assert.fail(flag);
  const option = flag.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  return [
    () => fromFile(`${flag}: ${text}`)[key],
    () => read({}, { [environmentName(flag)]: text })[key],
    () => read({ [option]: text })[key],
  ];
}

function assertRefused(attempt: () => unknown, message: RegExp): void {
  assert.throws(attempt, (error) => {
    assert.ok(error instanceof UsageError, String(error));
    assert.ok(describeError(error).length < 600, 'the message is too long');
    assert.match(describeError(error), message);
    return true;
  });
}

describe('a value', () => {
  const accepted: readonly (readonly [flag: string, value: unknown, ...spellings: string[]])[] = [
    ['mem', 2048, '2G', '2g', '2GB', '2 GiB', '2Gi', '2048M', '2048 MB', '2097152k', ' 2048 '],
    ['etcd-quota', 512, '0.5G', '512Mi'],
    ['cpus', 0.25, '.25', '250m'],
    ['election-ms', 1500, '1.5s', '1500ms', '1s500ms', '1.5 seconds'],
    ['heartbeat-ms', 'auto', 'AUTO'],
    ['listen', '127.0.0.1:9999', 'localhost:9999', 'LocalHost:9999', '9999'],
    ['inspect', '127.0.0.1:0', 'localhost:0'],
    ['inspect', 'off', 'OFF', 'false', 'no'],
    ['tls', true, 'yes', 'Yes', 'on', 'TRUE', 'y', '1'],
    ['insecure', false, 'no', 'Off', 'False', '0'],
    ['log-level', 'info', 'INFO'],
    ['log-level', 'warn', 'Warning'],
    ['network-policy', 'off', 'false'],
    ['on-quorum-loss', 'accept-loss', 'ACCEPT_LOSS'],
    ['host-names', ['a.example.org', 'b.example.org'], 'a.example.org, b.example.org', 'A.example.org b.example.org.,'],
    ['egress', ['none'], 'None', 'off', 'false'],
    ['egress', ['internet'], 'INTERNET', 'all', 'true'],
    ['egress', ['pypi.org', '*.example.org:443'], 'pypi.org, *.example.org:443', 'PyPI.org https://*.example.org./,'],
    ['egress', ['example.org', '*.example.org'], '.example.org'],
    ['egress', ['xn--bcher-kva.example'], 'bücher.example'],
    ['egress', ['internet', '10.1.0.0/16', 'fd00::1', '[fd00::2]:80', 'node:80'], 'internet 10.1.0.0/16 FD00::1 [fd00::2]:80 node:80'],
    ['egress-proxy', 'http://u:P@proxy:3128', 'u:P@proxy:3128', 'HTTP://u:P@proxy:3128'],
    ['allow-origin', ['https://hub.example.org'], 'HTTPS://Hub.example.org/'],
    ['public-origin', 'https://example.org', 'HTTPS://Example.org/'],
    ['trusted-proxy', ['127.0.0.1', '10.0.0.1'], 'localhost , 10.0.0.1'],
    ['mesos', 'http://a:5050,http://b:5050', 'http://a:5050, http://b:5050'],
    ['mesos', 'zk://u:P,,w@a/mesos', 'zk://u:P,,w@a/mesos'],
    ['mesos-roles', ['Web', 'web'], 'Web, web'],
  ];
  for (const [flag, value, ...spellings] of accepted)
    test(`of ${flag} may be written as ${spellings.join(' or ')}`, () => {
      for (const text of spellings) {
        for (const way of everyWay(flag, text)) assert.deepEqual(way(), value, text);
        assert.ok(fitsSchema(parse(`${flag}: ${text}`)), `the schema refuses ${text}`);
      }
    });

  test('that is ambiguous or out of range is refused as it was typed', () => {
    const refused = {
      mem: ['2', '2T', '1,5G', '-2G', '2GG', '512B'],
      'election-ms': ['1h', '2G', '1s5'],
      listen: [':8888', '127.1:80', '0177.0.0.1:80', 'localhost', 'localhost.example.org:80'],
      inspect: ['0', 'true'],
      tls: ['2', 'maybe'],
      egress: [
        ['internt', 'non', 'none,pypi.org', 'direct,internet', 'a.*.org', 'a..org', 'a.org:0', 'a.org:65536', 'https://github.com/me'],
        [
          'localhost',
          '127.0.0.1:80',
          '169.254.169.254',
          '169.254.0.0/16',
          'fe80::1',
          '::1',
          '010.0.0.1',
          '10.1',
          '0x7f000001',
          '10.0.0.0/33',
        ],
      ].flat(),
      'egress-proxy': ['socks5://proxy:1080', 'http://proxy:99999', 'http://proxy/path'],
      'log-level': ['constructor'],
    };
    for (const [flag, texts] of Object.entries(refused))
      for (const text of texts)
        for (const way of everyWay(flag, text)) assertRefused(way, new RegExp(`"${RegExp.escape(text)}" is not allowed`));
  });

  test('that is a list names its first bad item', () => {
    const lists = {
      hosts: ['a, b, c:70000, -v', /"c:70000" is not allowed \(item 3 of 4\)/],
      egress: ['PyPI.org .example.org a/b', /"a\/b" is not allowed \(item 3 of 3\)/],
      'host-names': [`${'Lab.example.org,'.repeat(20)}a_b`, /"a_b" is not allowed \(item 21 of 21\)/],
      mesos: ['zk://a:2181,b:x/mesos', /"zk:\/\/a:2181,b:x\/mesos" is not allowed\n/],
      'infra-etcd': ['https://me:se,cret@a:2379', /"https:\/\/…@a:2379" is not allowed\n/],
    } as const;
    for (const [flag, [text, message]] of Object.entries(lists)) for (const way of everyWay(flag, text)) assertRefused(way, message);
  });

  test('is never echoed at length, or with its password', () => {
    for (const way of everyWay('nodes', 'x'.repeat(5_000))) assertRefused(way, /x…" is not allowed/);
    for (const flag of ['image', 'key-file']) for (const way of everyWay(flag, 'x'.repeat(9_000))) assertRefused(way, /limit of 8192/);
    for (const text of ['s3:https://key:se/cret@host/b', 'sftp:user:secret@host:/p'])
      for (const way of everyWay('mesos', text)) assertRefused(way, /"(s3:https:\/\/|sftp:)…@host/);
    for (const way of everyWay('mesos', 'zk://user:secret@host')) assertRefused(way, /"zk:\/\/…@host"/);
  });

  test('is saved in canonical form, and is no change to a cluster that runs with it', () => {
    const options = { config: file('mem: 2G\ntls: yes'), unset: 'cpus, nodes' };
    const { explicit } = mergeSettings(sourcesOf(options, {}), options, { saved: { nodes: '5' }, running: { mem: '2048', tls: 'true' } });
    assert.deepEqual(explicit, { mem: '2048', tls: 'true' });
  });
});

test('a URL in egress opens only its own port', () => {
  const egress = 'https://a.org http://b.org/ https://c.org:8443 ssh://d.org:22';
  assert.deepEqual(read({ egress }).egress, ['a.org:443', 'b.org:80', 'c.org:8443', 'd.org:22']);
  assertRefused(() => read({ egress: 'postgres://db.org' }), /not allowed/);
});

test('an empty list in a file allows nothing, whatever was saved or is the default', () => {
  const saved = { egress: 'internet', 'allow-origin': 'https://a.org', 'trusted-proxy': '127.0.0.1' };
  for (const empty of ['[]', '']) {
    const options = { config: file(`egress: ${empty}\nallow-origin: ${empty}`) };
    const { explicit } = mergeSettings(sourcesOf(options, {}), options, { saved, running: {} });
    assert.deepEqual(explicit, { egress: 'none', 'trusted-proxy': '127.0.0.1' });
    assert.throws(() => mergeSettings(sourcesOf(options, {}), options, { saved, running: { 'allow-origin': 'https://a.org' } }), {
      next: /--unset allow-origin/,
    });
  }
});

test('a mistyped path is pointed out before the advice to stop a running cluster', () => {
  for (const flag of ['notebook-dir', 'calico-bin', 'backup-password-file']) {
    const change = (path) => () =>
      mergeSettings([{ place: String, values: { [flag]: path } }], {}, { saved: {}, running: { [flag]: '/a' } });
    assert.throws(change('/regent-test/typo'), { next: /^"\/regent-test\/typo" does not exist/ });
    assert.throws(change(import.meta.dirname), { next: flag.startsWith('backup') ? /^Run .*regent apply/ : /^Run .*regent down/ });
  }
});

describe('a value with two readings', () => {
  const cases: readonly (readonly [flag: string, text: string, advice: RegExp, ...clear: string[]])[] = [
    ['election-ms', '1.000ms 1s', /"1000ms 1s"/, '1.500s', '1.5s'],
    ['min-free-disk', '1.024M', /"1024M"/, '0.125G', '0', '1024'],
    ['backup-interval', '1M', /"1min", and for months "30d"/, '1m', '30M', '1Min'],
    ['backup-keep', '1d6m', /"1d6min"/, '1d6min', '30d', '30'],
    ['mesos', 'http://192.0.2.010:5050', /is 192.0.2.8/, 'http://192.0.2.10:5050', 'http://192.0.2.01'],
    ['egress-proxy', 'u:secret@192.0.2.011:1', /is 192.0.2.9/],
    ['egress', '192.0.2.7/24', /"192.0.2.0\/24"/, '192.0.2.0/24', '192.0.2.7', '192.0.2.7/32'],
    ['backup-repository', 'me@nas:/b', /"sftp:"/, './me@nas:/b', 'sftp:me@nas:/b', '/a.b:c'],
    ['backup-repository', '192.0.2.1:b', /"sftp:"/],
    ['backup-repository', 'nas.example.org:/b', /"sftp:"/],
  ];
  for (const [flag, text, next, ...clear] of cases)
    test(`is refused if the wrong one can do harm: ${flag} ${text}`, () => {
      for (const way of everyWay(flag, text)) assert.throws(way, { code: 'REGENT_USAGE', message: /^(?!.*secret).* is ambiguous$/, next });
      for (const other of clear) for (const way of everyWay(flag, other)) way();
    });

  for (const [flag, text, value] of [
    ['mem', '0512', 512],
    ['https-port', '0443', 443],
    ['mem', '2GB', 2048],
    ['egress', 'all', ['internet']],
    ['egress', '.example.org', ['example.org', '*.example.org']],
  ] as const)
    test(`otherwise has the usual one: ${flag} ${text}`, () => {
      for (const way of everyWay(flag, text)) assert.deepEqual(way(), value);
    });

  test('is judged as it was typed, not as YAML converts it', () => {
    assert.throws(() => fromFile('backup-keep: 1.000'), { message: /key backup-keep \(line 1\): "1.000" is ambiguous/, next: /"1000"/ });
    const keywords: readonly (readonly [string, Partial<Settings>])[] = [
      ['%YAML 1.1\n---\nmem: 0512', { mem: 330 }],
      ['%YAML 1.1\n---\nname: no', { name: 'false' }],
      ['ssh-user: True', { sshUser: 'true' }],
      ['name: null\nbackup-repository: ~', {}],
      ['hosts: [a, null]', { hosts: ['a'] }],
    ];
    for (const [text, expected] of keywords) assert.deepEqual(fromFile(text), { ...readSettings([]), ...expected });
    fromFile(
      'tls: True\ncpus: 1.500\nmem: null\nname: "null"\ntls-cert: ~\ntls-key: null\nhosts: []\nimage:\ninspect: False\negress: False',
    );
  });

  test('is accepted if it is overridden, or only read', () => {
    const config = file('backup-keep: 1d6m');
    assert.equal(read({ config, backupKeep: '30d' }).backupKeep, '30d');
    assert.equal(readSettings(sourcesOf({ config }, {})).backupKeep, '1d6m');
  });

  test('is refused in a repeated list option', () => {
    const parseUp = (...args: string[]) => withSettings(new Command(), 'up').parseOptions(args);
    parseUp('--egress', 'a.org', '--egress', 'a.org', '--mem', '1G', '--mem', '2G');
    assert.throws(() => parseUp('--egress', 'a.org', '--egress', 'b.org'), { message: '--egress is repeated', next: /commas/ });
  });

  test('is decimal in options that are no settings, and a bare timeout is in seconds', () => {
    const values = [timeoutMsOf({ timeout: '10' }), integerOption('days', '1.000', 1, 3650), integerOption('count', '010', 1, 99)];
    assert.deepEqual(values, [10_000, 1, 10]);
  });
});

describe('a path', () => {
  const pathFlags = settingSpecs.filter(({ isPath }) => isPath !== undefined).map(({ flag }) => flag);

  test('may start at the home directory, in every path setting', () => {
    assert.ok(pathFlags.length >= 12);
    for (const flag of pathFlags)
      for (const text of ['~/a b', '$HOME/a b', '${HOME}/a b'])
        for (const way of everyWay(flag, text)) assert.equal(way(), join(root, 'home/a b'), flag);
    assert.equal(read({ keyFile: `~${userInfo().username}/k` }).keyFile, join(userInfo().homedir, 'k'));
    write('home/regent.yaml', 'key-file: k');
    assert.equal(read({ config: '~/regent.yaml' }).keyFile, join(root, 'home/k'));
  });

  test('with an unknown user or another variable is refused', () => {
    for (const text of ['~no-such-user/k', '$STATE/k']) for (const way of everyWay('key-file', text)) assertRefused(way, /cannot expand/);
  });

  test('is relative to its file, and otherwise to the working directory', () => {
    const expected = ['etc/a/~', 'work/a/~', 'work/a/~'].map((path) => join(root, path));
    for (const flag of pathFlags)
      assert.deepEqual(
        everyWay(flag, 'a/~').map((way) => way()),
        expected,
        flag,
      );
    assert.equal(read({ config: file('image: node.tar') }, {}, true).image, join(root, 'etc/node.tar'));
    assert.equal(fromFile('image: team/node').image, 'team/node');
  });

  test('is not looked for in the working directory', () => {
    write('work/ca.pem');
    assert.equal(fromFile('mesos-ca: ca.pem').mesosCa, join(root, 'etc/ca.pem'));
  });

  for (const [text, current] of [
    ['~/regent.key', 'home/regent.key'],
    ['$HOME/regent.key', 'home/regent.key'],
    ['regent.key', 'etc/regent.key'],
  ] as const)
    test(`${text} is refused while the key is at the unexpanded path in the working directory`, () => {
      const old = join(root, 'work', text);
      ensureKeyFile(old);
      assertRefused(() => fromFile(`key-file: ${text}`), new RegExp(`${current}" does not exist, but "\\S+work/`));
      write(current, readFileSync(old));
      assert.equal(fromFile(`key-file: ${text}`).keyFile, join(root, current));
    });

  test('is refused while the key is in a literal ~ directory beside the file', () => {
    write('etc/~/regent.key');
    assertRefused(() => fromFile('key-file: ~/regent.key'), /etc\/~\/regent.key" does\n/);
  });
});

describe('a file', () => {
  const bomb = ['host-names:', '- &a0 [x, x]', ...Array.from({ length: 40 }, (_, k) => `- &a${k + 1} [*a${k}, *a${k}]`)].join('\n');
  const refused: readonly (readonly [string, string | Buffer, RegExp])[] = [
    ['a mapping as a value', 'nodes: 3\nimage: {name: x}', /key image \(line 2\): .*mapping/],
    ['a mapping in a list', 'mesos-roles:\n  - name: x', /key mesos-roles \(line 1\): .*mapping/],
    ['a list for a single value', 'key-file: [a, b]', /key key-file \(line 1\): .*list/],
    ['a boolean for a path', 'tls-cert: false', /key tls-cert \(line 1\): .*boolean/],
    ['an invalid value', '# comment\n\nnodes: many', /key nodes \(line 3\): "many"/],
    ['several lines in a value', 'image: |\n  a\n  b', /key image .*control character/],
    ['a value in Latin-1', Buffer.from('key-file: clé', 'latin1'), /key key-file .*UTF-8/],
    ['an unknown tag', 'image: !env IMAGE', /line 1: .*!env/],
    ['a duplicate key', 'mem: 512\nnodes: 3\nmem:', /line 3: duplicate key "mem".*line 1/],
    ['a syntax error', 'nodes: 3\n\tmem: 512', /line \d: invalid YAML/],
    ['two documents', 'nodes: 3\n---\nnodes: 5', /line 2: .*one YAML document/],
    ['assignments', 'nodes=3', /not a mapping/],
    ['nothing', '\n', /is empty/],
    ['an undefined alias', 'host-names: *.example.org', /key host-names .*"\*\.example\.org" is an undefined YAML alias/],
    ['an alias bomb', bomb, /key host-names .*limit/],
    ['an alias cycle', 'host-names: &a [*a]', /key host-names .*limit/],
    ['deep nesting', `image: ${'['.repeat(100_000)}`, /nested too deeply/],
    ['deep block nesting before another key', `image:\n${'- '.repeat(20_000)}x\nnodes: 3`, /nested too deeply/],
    ['a list of 5,000 items', `host-names: [${'a, '.repeat(5_000)}]`, /key host-names .*limit of 8192/],
    ['deep block nesting', `image:\n${'- '.repeat(1_900)}x`, /line \d/],
    ['10,000 keys', Array.from({ length: 10_000 }, (_, k) => `k${k}: 1\n`).join(''), /10000 unknown keys/],
    ['100,000 keys', Array.from({ length: 100_000 }, (_, k) => `k${k}: 1\n`).join(''), /limit of 256 KiB/],
    ['a value of 5 MB', `name: ${'x'.repeat(5e6)}`, /limit of 256 KiB/],
    ['two unknown keys', 'memory: 1\nnodes: 3\nzebra: 1', /2 unknown keys\n.*line 1: "memory".*"mem"\?\n.*line 3: "zebra"/],
    ['50 unknown keys', Array.from({ length: 50 }, (_, k) => `k${k}: 1\n`).join(''), /"k4".*\n {2}and 45 more/],
    ['a long key', `? ${'x'.repeat(100_000)}\n: 1`, /unknown key "x+…"/],
    ['binary data', Buffer.from([0x7f, 0x45, 0, 0, 1]), /not a text file/],
    ['UTF-16 that has no byte order mark', Buffer.from('nodes: 5', 'utf16le'), /UTF-16 with a byte order mark/],
  ];
  for (const [what, content, message] of refused) test(`with ${what} is refused`, () => assertRefused(() => fromFile(content), message));

  test('with an unknown key gets a suggestion if one is close', () => {
    const meant = {
      memory: 'mem',
      cpu: 'cpus',
      ndoes: 'nodes',
      logLevel: 'log-level',
      REGENT_KEY_FILE: 'key-file',
      'election-timeout': 'election-ms',
      'tls-certificate': 'tls-cert',
    };
    for (const [key, flag] of Object.entries(meant))
      assertRefused(() => fromFile(`${key}: 512`), new RegExp(`line 1: unknown key "${key}"\n  Did you mean "${flag}"\\?\n$`));
    for (const key of ['zebra', '__proto__']) assertRefused(() => fromFile(`${key}: 1`), /\n {2}See docs\/reference\/settings.md/);
  });

  test('with an SSH option that is no setting says where it belongs', () => {
    for (const key of ['ssh-port', 'ssh_port']) assertRefused(() => fromFile(`${key}: 22`), /\n {2}Add the port to each entry of hosts/);
    for (const key of ['ssh-key', 'ssh-key-file', 'identity-file', 'ProxyJump']) assertRefused(() => fromFile(`${key}: a`), /ssh-config/);
    assertRefused(() => fromFile('ssh-usr: a'), /Did you mean "ssh-user"/);
  });

  test('may be UTF-8, or UTF-16 with a byte order mark, with any line ending', () => {
    for (const end of ['\n', '\r\n', '\r']) {
      const text = `nodes: 5${end}key-file: /密钥${end}`;
      const utf16 = (): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le');
      for (const content of [text, `\uFEFF${text}`, utf16(), utf16().swap16()])
        assert.deepEqual(fromFile(content), { ...readSettings([]), nodes: 5, keyFile: '/密钥' });
    }
  });

  test('keeps the meaning that it had in earlier releases', () => {
    const text =
      '# café\n---\nnodes: &n 0x5\nagents: *n\nmem: 1e3\nimage: [x]\npool:\nkey-file: ~\nmesos: [http://a, http://b]\nhost-names: [[a], b]';
    const expected = { ...readSettings([]), nodes: 5, agents: 5, mem: 1000, image: 'x', mesos: 'http://a,http://b', hostNames: ['a', 'b'] };
    assert.deepEqual(fromFile(Buffer.from(text, 'latin1')), expected);
    assert.equal(fromFile('{"nodes": 4}').nodes, 4);
  });

  test('may build a list from others with aliases', () => {
    const text = 'mesos-roles: &a [a]\nhosts: &b [*a, b]\nhost-names: [*b, c]';
    assert.deepEqual(fromFile(text).hostNames, ['a', 'b', 'c']);
    assert.equal(fromFile('mesos-principal: &p 007\nnetwork: *p').network, '007');
  });

  test('may have a no-break space or a full-width colon after a key', () => {
    assert.deepEqual(fromFile('nodes:\u00A05\nmem：1G'), { ...readSettings([]), nodes: 5, mem: 1024 });
  });

  test('keeps text that looks like a number', () => {
    const { mesosPrincipal, network } = fromFile('mesos-principal: 007\nnetwork: 1.10');
    assert.deepEqual([mesosPrincipal, network], ['007', '1.10']);
  });

  test('with only comments or an empty list sets nothing', () => {
    for (const text of ['# nodes: 5', 'host-names: []\n---\n']) assert.deepEqual(fromFile(text), readSettings([]));
  });

  test('may be a pipe, whose paths are relative to the working directory', (t) => {
    const config = join(root, 'pipe');
    execFileSync('mkfifo', [config]);
    const writer = spawn('sh', ['-c', 'echo "key-file: k" > "$0"', config]);
    t.after(() => writer.kill());
    assert.equal(read({ config }).keyFile, join(root, 'work/k'));
    assert.equal(read({ config }).keyFile, join(root, 'work/k'));
  });

  test('that is missing, a directory or an endless device is refused', () => {
    for (const [config, message] of Object.entries({ missing: /no such file/, '.': /directory/, '/dev/zero': /limit/ }))
      assertRefused(() => read({ config }), message);
  });
});
