import assert from 'node:assert/strict';
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

import { FakeCheckout, needsPrivileges } from './fake-checkout.ts';

const nobody = 65534;
const isRoot = process.getuid?.() === 0;

test('the first run installs Node and its modules, logs this to stderr, and forwards the arguments', async () => {
  using checkout = new FakeCheckout();
  const ended = await checkout.run(['status', '--json', 'a b']);
  assert.equal(ended.code, 0);
  assert.match(ended.stdout, /^node: status --json a b$/m);
  assert.match(ended.stderr, /installed Node and npm in \d+\.\d s[^]*installed the npm modules in/);
});

test('a second run installs nothing and logs nothing', async () => {
  using checkout = new FakeCheckout();
  await checkout.run(['status']);
  const before = checkout.calls();
  const ended = await checkout.run(['status']);
  assert.deepEqual(checkout.calls(), before);
  assert.equal(ended.stderr, '');
});

test('Node starts from a snapshot, which is created once and goes with that Node', async () => {
  using checkout = new FakeCheckout();
  checkout.offerNode(`exec '${process.execPath}' "$@"`);
  writeFileSync(join(checkout.root, 'src/bin/regent.ts'), 'console.log([...process.execArgv, ...process.argv.slice(2)].join(" "));');
  const snapshot = join(checkout.root, 'node_modules/node/startup.blob');
  assert.equal((await checkout.run(['status'])).stdout, `--snapshot-blob ${snapshot} status\n`);
  const { ino } = statSync(snapshot);
  await checkout.run(['status']);
  assert.equal(statSync(snapshot).ino, ino);

  writeFileSync(join(checkout.root, 'tools/node/linux-64.txt'), 'newer');
  // This Node writes a snapshot that it cannot load.
  checkout.offerNode('[ "$1" != --snapshot-blob ] || { echo part >"$2"; [ "$3" = --build-snapshot ]; exit; }; echo "$2"');
  const { code, stdout } = await checkout.run(['status']);
  assert.deepEqual([code, stdout, readdirSync(dirname(snapshot))], [0, 'status\n', ['bin', 'stamp']]);
});

test('the launcher works through a symlink and from another directory', async () => {
  using checkout = new FakeCheckout();
  const link = join(checkout.folder, 'link');
  symlinkSync('checkout/regent', link);
  const ended = await checkout.run(['status'], { via: link });
  assert.match(ended.stdout, /node: status/);
});

test("the launcher exits with the command's status", async () => {
  using checkout = new FakeCheckout();
  await checkout.run(['status']);
  assert.equal((await checkout.run(['status'], { environment: { STATUS: '2' } })).code, 2);
});

test('--quiet suppresses installation messages', async () => {
  using checkout = new FakeCheckout();
  assert.equal((await checkout.run(['status', '--quiet'])).stderr, '');
});

test('the modules are reinstalled when the lock file changes', async () => {
  using checkout = new FakeCheckout();
  await checkout.run(['status']);
  writeFileSync(join(checkout.root, 'package-lock.json'), '{"lockfileVersion":3,"name":"other"}');
  await checkout.run(['status']);
  assert.equal(checkout.calls().filter((call) => call.startsWith('npm ci')).length, 2);
});

test('an unreachable registry is reported after three attempts, and the next run recovers', async () => {
  using checkout = new FakeCheckout();
  checkout.program('npm', '[ "$1" = config ] || { echo ECONNREFUSED; exit 1; }');
  const ended = await checkout.run(['status']);
  assert.equal(ended.code, 3);
  assert.equal(checkout.calls().filter((call) => call.startsWith('npm ci')).length, 3);
  assert.match(ended.stderr, /ECONNREFUSED\nregent: the npm registry failed 3 times; missing: the modules of package-lock.json/);

  checkout.program('npm', '');
  assert.match((await checkout.run(['status'])).stdout, /node: status/);
});

test('an interrupted installation is repeated on the next run', async () => {
  using checkout = new FakeCheckout();
  checkout.program('npm', `[ "$1" = config ] || [ -e ${checkout.folder}/once ] || { : > ${checkout.folder}/once; kill -KILL 0; }`);
  assert.equal((await checkout.run(['status'])).code, null);
  const ended = await checkout.run(['status']);
  assert.equal(ended.code, 0);
  assert.equal(checkout.calls().filter((call) => call.startsWith('npm ci')).length, 2);
});

test('two concurrent launchers install once, and both succeed', async () => {
  using checkout = new FakeCheckout();
  const ended = await Promise.all([checkout.run(['one']), checkout.run(['two'])]);
  assert.deepEqual(
    ended.map(({ code }) => code),
    [0, 0],
  );
  assert.equal(checkout.calls().filter((call) => call.startsWith('npm ci')).length, 1);
});

test("the pinned npm installs the modules, with the settings of the machine's npm if there is one", async () => {
  for (const hasNpm of [true, false]) {
    using checkout = new FakeCheckout();
    checkout.program('pinned', `echo "$1 $npm_config_globalconfig" >${checkout.folder}/used`);
    checkout.program('conda', `mkdir -p "$1"; cp ${checkout.folder}/node "$1"; cp ${checkout.bin}/pinned "$1/npm"`);
    const settings = join(checkout.folder, 'npmrc');
    writeFileSync(settings, '');
    if (hasNpm) checkout.program('npm', `echo ${settings}`);
    else checkout.remove('npm');
    assert.equal((await checkout.run(['status'])).stdout, 'node: status\n');
    assert.equal(readFileSync(join(checkout.folder, 'used'), 'utf8'), `ci ${hasNpm ? settings : ''}\n`);
  }
});

test('a changed pin replaces only Node, and only with one that runs', async () => {
  using checkout = new FakeCheckout();
  await checkout.run(['status']);
  writeFileSync(join(checkout.root, 'tools/node/linux-64.txt'), 'newer');
  const linked = (): string => readFileSync(join(checkout.root, 'node_modules/.bin/node'), 'utf8');
  checkout.program('conda', 'exit 1');
  assert.match((await checkout.run(['status'])).stderr, /conda-forge failed 3 times; missing: Node and npm/);
  checkout.offerNode('exit 127');
  assert.match((await checkout.run(['status'])).stderr, /Node does not run on this machine/);
  assert.match(linked(), /node: /);
  checkout.offerNode('echo newer');
  assert.equal((await checkout.run(['status'])).stdout, 'newer\n');
  assert.match(linked(), /newer/);
  assert.equal(checkout.calls().filter((call) => call.startsWith('npm ci')).length, 1);
});

test('insufficient disk space is reported before any download', async () => {
  using checkout = new FakeCheckout();
  checkout.program('df', "printf 'Filesystem 1024-blocks Used Available Capacity Mounted\\n/dev/x 1 1 524288 1%% /\\n'");
  const ended = await checkout.run(['status']);
  assert.equal(ended.code, 3);
  assert.match(ended.stderr, /only 512 MiB of disk are free in .*, 1024 MiB are needed/);
  assert.ok(!existsSync(checkout.cache));
});

test('up without root fails before it creates anything', async () => {
  using checkout = new FakeCheckout();
  const ended = await checkout.run(['up'], isRoot ? { as: nobody } : {});
  assert.equal(ended.code, 3);
  assert.match(ended.stderr, /"regent up" needs root/);
  assert.deepEqual(checkout.calls(), []);
  assert.ok(!existsSync(checkout.cache));
});

test('a non-root user gets a clear error if the checkout is not writable', { skip: !isRoot }, async () => {
  using checkout = new FakeCheckout();
  await checkout.run(['status']);
  writeFileSync(join(checkout.root, 'package-lock.json'), '{"lockfileVersion":3,"name":"other"}');
  const ended = await checkout.run(['status'], { as: nobody, environment: { REGENT_CACHE: join(checkout.folder, 'other-cache') } });
  assert.equal(ended.code, 3);
  assert.match(ended.stderr, /^regent: cannot install dependencies: .* is not writable\nregent: {3}Run the same/);
  assert.doesNotMatch(ended.stderr, /mkdir|Permission denied/);
});

test('root without capabilities is told which are missing before anything is installed', needsPrivileges, async () => {
  using checkout = new FakeCheckout();
  for (const [without, missing] of [
    ['-sys_admin,-net_admin', 'the capabilities CAP_SYS_ADMIN and CAP_NET_ADMIN'],
    ['-net_admin', 'the capability CAP_NET_ADMIN'],
  ] as const) {
    const { code, stderr } = await checkout.run(['up'], { without });
    assert.equal(code, 3);
    assert.match(stderr, new RegExp(`"regent up" needs ${missing}\\n[^]*demo.*test`));
  }
  assert.ok(!existsSync(checkout.cache));
  for (const command of ['demo', 'test']) assert.equal((await checkout.run([command], { without: '-sys_admin,-net_admin' })).code, 0);
});

test('up rejects a host that is not x86-64 before it installs anything', { skip: !isRoot }, async () => {
  using checkout = new FakeCheckout();
  checkout.program('uname', 'echo aarch64');
  const { code, stderr } = await checkout.run(['up']);
  assert.equal(code, 3);
  assert.match(stderr, /"regent up" needs an x86-64 CPU/);
  assert.deepEqual(checkout.calls(), []);
  assert.equal((await checkout.run(['demo'])).code, 0);
});

test('a missing Python is not blamed on the network', async () => {
  using checkout = new FakeCheckout();
  checkout.remove('python3');
  const { code, stderr } = await checkout.run(['demo']);
  assert.equal(code, 3);
  assert.match(stderr, /python3 or its module venv is missing\n.*apt-get install python3-venv\n$/);
});

test('help for up needs neither root nor packages', async () => {
  using checkout = new FakeCheckout();
  const ended = await checkout.run(['up', '--help']);
  assert.equal(ended.code, 0);
  assert.match(ended.stdout, /node: up --help/);
  assert.ok(!checkout.calls().some((call) => call.startsWith('apt-get')));
});

test('--help after -- belongs to another program', async () => {
  using checkout = new FakeCheckout();
  const ended = await checkout.run(['up', '--', '--help'], isRoot ? { as: nobody } : {});
  assert.equal(ended.code, 3);
});

test('the test command forwards its arguments to the test runner', async () => {
  using checkout = new FakeCheckout();
  assert.match((await checkout.run(['test', '--all', '--seeds', '200'])).stdout, /^node: --all --seeds 200$/m);
});

test('the lock file contains no registry URLs', () => {
  const lock = readFileSync(join(import.meta.dirname, '../../../package-lock.json'), 'utf8');
  assert.doesNotMatch(lock, /"resolved": "(?!packages\/)/);
});

test('installers run from / instead of the working directory, and Python runs in isolated mode', async () => {
  using checkout = new FakeCheckout();
  checkout.program('npm', 'pwd >> "$(dirname "$0")/../where"; exit 1');
  checkout.program('python3', 'pwd >> "$(dirname "$0")/../where"; exit 1');
  const caller = join(checkout.folder, 'caller');
  mkdirSync(caller);
  await checkout.run(['status'], { from: caller });
  assert.deepEqual([...new Set(readFileSync(join(checkout.folder, 'where'), 'utf8').trim().split('\n'))], ['/']);
  const python = checkout.calls().filter((call) => call.startsWith('python3'));
  assert.ok(python.length > 0 && python.every((call) => call.startsWith('python3 -I ')), python.join());
});

test(
  "root refuses a checkout that other users can write to, but allows a sticky parent directory and the owner's group",
  {
    skip: !isRoot,
  },
  async () => {
    using checkout = new FakeCheckout();
    const main = join(checkout.root, 'src/bin/regent.ts');
    for (const [path, mode, group] of [
      [main, 0o666, 0],
      [main, 0o664, nobody],
      [checkout.root, 0o777, 0],
      [checkout.folder, 0o777, 0],
    ] as const) {
      const before = statSync(path).mode & 0o7777;
      chownSync(path, 0, group);
      chmodSync(path, mode);
      const ended = await checkout.run(['status']);
      assert.equal(ended.code, 3, path);
      assert.match(ended.stderr, new RegExp(`^regent: refusing to run as root: other users can write to ${path}\n`));
      chmodSync(path, before);
      chownSync(path, 0, 0);
    }
    chmodSync(main, 0o664);
    chmodSync(checkout.folder, 0o1777);
    assert.equal((await checkout.run(['status'])).code, 0);
  },
);

for (const [code, cause] of [
  ['EUSAGE', 'package-lock.json does not match package.json'],
  ['ENOSPC', 'the disk is full'],
  ['EROFS', 'a folder is not writable'],
] as const)
  test(`npm's ${code} is neither retried nor blamed on the network`, async () => {
    using checkout = new FakeCheckout();
    checkout.program('npm', `[ "$1" = config ] || { echo npm error code ${code}; exit 1; }`);
    const { code: status, stderr } = await checkout.run(['status']);
    assert.equal(status, 3);
    assert.ok(stderr.includes(cause), stderr);
    assert.doesNotMatch(stderr, /network/);
    assert.equal(checkout.calls().filter((call) => call.startsWith('npm ci')).length, 1);
  });

test('a failed installation keeps the previous modules', async () => {
  using checkout = new FakeCheckout();
  await checkout.run(['status']);
  writeFileSync(join(checkout.root, 'package-lock.json'), '{}');
  checkout.program('npm', '[ "$1" = config ] || { rm -rf node_modules; exit 1; }');
  assert.equal((await checkout.run(['status'])).code, 3);
  assert.ok(existsSync(join(checkout.root, 'node_modules/.bin/node')));
});

for (const system of ['darwin24', 'msys', 'freebsd14.0'])
  test(`on ${system} the launcher installs nothing and names the npm commands`, async () => {
    using checkout = new FakeCheckout();
    const { code, stderr } = await checkout.run(['demo'], { environment: { OSTYPE: system } });
    assert.equal(code, 3);
    assert.match(stderr, /needs Linux.*\n.*npm ci && npm run demo.*npm test/);
    assert.deepEqual(checkout.calls(), []);
  });

test("an earlier release's Node is replaced at the path that its running processes know", async () => {
  using checkout = new FakeCheckout();
  const bin = join(checkout.root, 'node_modules/node/bin');
  mkdirSync(bin, { recursive: true });
  writeFileSync(join(bin, 'node'), 'echo earlier', { mode: 0o755 });
  assert.equal((await checkout.run(['status'])).stdout, 'node: status\n');
  assert.match(readFileSync(join(bin, 'node'), 'utf8'), /node: /);
});
