import assert from 'node:assert/strict';
import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { FakeCheckout } from './fake-checkout.ts';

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
  checkout.program('npm', `[ "$1" = config ] || [ -e ${checkout.folder}/once ] || { : > ${checkout.folder}/once; kill -KILL $PPID; }`);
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

test('up rejects Podman and non-x86-64 hosts before it installs anything', { skip: !isRoot }, async () => {
  using checkout = new FakeCheckout();
  checkout.program('docker', 'exec podman "$@"');
  const podman = await checkout.run(['up']);
  assert.equal(podman.code, 3);
  assert.match(podman.stderr, /docker is Podman; Regent needs Docker\n.*podman-docker/);
  checkout.program('uname', 'echo aarch64');
  const arm = await checkout.run(['up']);
  assert.equal(arm.code, 3);
  assert.match(arm.stderr, /"regent up" needs x86-64, but this machine is aarch64/);
  assert.deepEqual(checkout.calls(), []);
  assert.equal((await checkout.run(['demo'])).code === 3, false);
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

test('an unreachable Debian mirror is reported after three attempts, with the missing packages', async () => {
  using checkout = new FakeCheckout();
  for (const tool of ['dpkg', 'mount', 'systemctl']) checkout.program(tool, '');
  checkout.program('unshare', 'exec "${@:3}"');
  checkout.program('apt-get', 'case " $* " in *" install "*) echo "Failed to fetch: Connection refused"; exit 100 ;; esac');
  const ended = await checkout.run(['up']);
  assert.equal(ended.code, 3);
  // Without root the launcher stops before it installs anything.
  if (!isRoot) return;
  assert.equal(checkout.calls().filter((call) => /^apt-get .* install /.test(call)).length, 3);
  assert.match(ended.stderr, /Connection refused\nregent: Debian's package source \(apt-get\) failed 3 times; missing: .*mmdebstrap/);
});

test(
  'Java is installed only for multiple masters, whether set by flag, config file or environment',
  { skip: !isRoot && 'nobody but root gets that far' },
  async () => {
    using checkout = new FakeCheckout();
    for (const tool of ['dpkg', 'mmdebstrap', 'mount', 'nsenter', 'systemctl']) checkout.program(tool, '');
    checkout.program('unshare', 'exec "${@:3}"');
    checkout.program('apt-get', 'case " $* " in *" install "*) exit 100 ;; esac');
    const file = join(checkout.folder, 'regent.yaml');
    writeFileSync(file, 'nodes: 3\nmasters: 3\n');
    const asks = async (args: readonly string[], environment: Readonly<Record<string, string>> = {}): Promise<boolean> =>
      /missing: .*default-jre-headless/.test((await checkout.run([...args], { environment })).stderr);
    for (const args of [['up'], ['up', '--masters', '1'], ['up', '--name', '3'], ['chaos', 'kill-leader']])
      assert.ok(!(await asks(args)), args.join(' '));
    for (const args of [
      ['up', '--masters', '3'],
      ['up', '--masters=3'],
      ['up', '--config', file],
    ])
      assert.ok(await asks(args), args.join(' '));
    assert.ok(await asks(['up'], { REGENT_MASTERS: '3' }));
  },
);

for (const [release, aptCache, expected] of [
  ['Debian 12', 'exit 100', 'docker.io'],
  ['Debian 13', 'echo "Package: $2"', 'docker-cli'],
] as const)
  test(`on ${release} the docker command is installed from ${expected}`, async () => {
    using checkout = new FakeCheckout();
    for (const tool of ['dockerd', 'dpkg', 'mmdebstrap', 'mount', 'nsenter', 'systemctl']) checkout.program(tool, '');
    checkout.program('unshare', 'exec "${@:3}"');
    checkout.program('apt-cache', aptCache);
    checkout.program('apt-get', 'exit 100');
    await checkout.run(['up']);
    const install = checkout.calls().find((call) => /^apt-get .* install /.test(call));
    // Without root the launcher stops before it installs anything.
    assert.deepEqual(install?.match(/docker\S+/g) ?? [], isRoot ? [expected] : []);
  });

test(
  "beside Docker's own packages the rest comes from their source, and without that the conflict is named",
  { skip: !isRoot },
  async () => {
    for (const [aptCache, expected] of [
      ['echo "Package: $2"', / -- containerd\.io docker-ce$/],
      ['exit 100', / -- containerd docker\.io$/],
    ] as const) {
      using checkout = new FakeCheckout();
      checkout.provideClusterTools();
      for (const program of ['docker', 'containerd']) checkout.remove(program);
      checkout.program('unshare', 'exec "${@:3}"');
      checkout.program('dpkg-query', 'echo install ok installed; exit 1');
      checkout.program('apt-cache', aptCache);
      checkout.program(
        'apt-get',
        '[[ $* != *docker.io* ]] || { echo "E: Packages need to be removed but remove is disabled."; exit 100; }',
      );
      const { stderr } = await checkout.run(['up']);
      assert.match(checkout.calls().find((call) => /^apt-get .* install /.test(call)) ?? '', expected);
      assert.equal(/an installed package conflicts/.test(stderr), aptCache === 'exit 100', stderr);
      assert.doesNotMatch(stderr, /network/);
    }
  },
);

test('the contract test tools are installed for root unless REGENT_TEST_SKIP_MISSING=1', { skip: !isRoot }, async () => {
  for (const skips of ['', '1']) {
    using checkout = new FakeCheckout();
    const { stderr } = await checkout.run(['test', 'contract'], { environment: { REGENT_TEST_SKIP_MISSING: skips } });
    for (const name of [/ mmdebstrap/, / default-jre-headless/, / openssl/]) assert.equal(name.test(stderr), skips === '', stderr);
  }
});

test('the test command forwards its arguments to the test runner', async () => {
  using checkout = new FakeCheckout();
  assert.match((await checkout.run(['test', 'unit'])).stdout, /^node: unit$/m);
});

test('the lock file contains no registry URLs', () => {
  const lock = readFileSync(join(import.meta.dirname, '../../../package-lock.json'), 'utf8');
  assert.doesNotMatch(lock, /"resolved": "(?!packages\/)/);
});

test("the inspector's page is built on demand, cached, and rebuilt when its source changes", async () => {
  using checkout = new FakeCheckout();
  assert.doesNotMatch((await checkout.run(['status'])).stderr, /page/);
  assert.match((await checkout.run(['inspect', 'recording.json'])).stderr, /installed the inspector's page in/);
  assert.equal((await checkout.run(['inspect', 'recording.json'])).stderr, '');
  writeFileSync(join(checkout.root, 'packages/inspector/src/main.tsx'), 'changed');
  assert.match((await checkout.run(['inspect'])).stderr, /installed the inspector's page in/);
});

test('a failed page build reports the error and the log path', async () => {
  using checkout = new FakeCheckout();
  await checkout.run(['status']);
  writeFileSync(join(checkout.root, 'node_modules/.bin/node'), '#!/bin/sh\necho "main.tsx: no such import"; exit 1\n');
  const ended = await checkout.run(['inspect']);
  assert.equal(ended.code, 3);
  assert.match(ended.stderr, /main\.tsx: no such import[^]*page could not be built[^]*page\.log/);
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
    const main = join(checkout.root, 'src/cli/main.ts');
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

test('the launcher builds the default node image and leaves custom images to up', { skip: !isRoot }, async () => {
  for (const [args, environment, isBuilt] of [
    [['up'], {}, true],
    [['up', '--notebook', 'minimal'], {}, false],
    [['rig', 'up', '--requirements=mine.txt'], {}, false],
    [['up', '--config', 'regent.yaml'], {}, false],
    [['up'], { REGENT_NOTEBOOK: 'minimal' }, false],
    [['test', 'attacks'], { REGENT_NOTEBOOK: 'minimal' }, true],
    [['test', 'hosts'], {}, false],
    [['chaos', 'kill-leader'], {}, false],
  ] as const) {
    using checkout = new FakeCheckout();
    checkout.provideClusterTools();
    for (const program of ['systemd-nspawn', 'mkfs.ext4', 'bindfs', 'dnsmasq', 'slirp4netns']) checkout.program(program, '');
    const { code, stdout, stderr } = await checkout.run([...args], { environment });
    assert.equal(code, 0, stderr);
    assert.match(stdout, /^node: /m);
    assert.equal(/installed the node image/.test(stderr), isBuilt, `${args.join(' ')}: ${stderr}`);
    assert.ok(existsSync(join(checkout.cache, 'python/bin/python3')), 'a Python with pip is there in either case');
  }
});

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

test('root installs restic only when backups are used', async () => {
  using checkout = new FakeCheckout();
  const file = join(checkout.folder, 'a=b.yaml');
  writeFileSync(file, '\uFEFF{ "nodes": 3, "backup-repository": "/backup" }', 'utf16le');
  for (const [args, environment, isUsed] of [
    [['backup'], {}, true],
    [['restore'], {}, true],
    [['up', '--backup-repository=/backup'], {}, true],
    [['run', '--config', file], {}, true],
    [['apply'], { REGENT_BACKUP_REPOSITORY: '/backup' }, true],
    [['up'], {}, false],
    [['backup', '--help'], {}, false],
    [['doctor', '--config', file], {}, false],
    [['ssh', 'regent-0', 'cp', '--backup'], {}, false],
  ] as const) {
    const { stderr } = await checkout.run([...args], { environment });
    assert.equal(/missing: .*restic/.test(stderr), isUsed && isRoot, args.join(' '));
  }
});

test('engines gets the programs of the tests that it shares with rig', { skip: !isRoot }, async () => {
  using checkout = new FakeCheckout();
  for (const suite of ['rig', 'engines']) {
    const { stderr } = await checkout.run(['test', suite]);
    // The launcher adds /usr/sbin to its PATH, so it may find this machine's nginx.
    assert.match(stderr, /missing: .*postgresql .*rsync/, suite);
  }
});

test('a failed installation keeps the previous modules', async () => {
  using checkout = new FakeCheckout();
  await checkout.run(['status']);
  writeFileSync(join(checkout.root, 'package-lock.json'), '{}');
  checkout.program('npm', '[ "$1" = config ] || { rm -rf node_modules; exit 1; }');
  assert.equal((await checkout.run(['status'])).code, 3);
  assert.ok(existsSync(join(checkout.root, 'node_modules/.bin/node')));
});

test('restore and upgrade install Docker only for a local cluster', async () => {
  using checkout = new FakeCheckout();
  writeFileSync(join(checkout.folder, 'up.yaml'), 'nodes: 3\n');
  writeFileSync(join(checkout.folder, 'run.yaml'), 'infra-etcd: http://127.0.0.1:1\n');
  const cases = { restore: true, 'restore --share /mnt': false, 'upgrade --config up.yaml': true, 'upgrade --config run.yaml': false };
  for (const [line, isLocal] of Object.entries(cases)) {
    const { stderr } = await checkout.run(line.split(' '), { from: checkout.folder });
    assert.equal(/mmdebstrap|needs root/.test(stderr), isLocal, line);
  }
});

test("Debian's archive keys are installed on a host that lacks them, such as Ubuntu", { skip: !isRoot }, async () => {
  for (const keyring of ['ubuntu', 'debian']) {
    using checkout = new FakeCheckout();
    for (const tool of ['dpkg', 'mount', 'systemctl']) checkout.program(tool, '');
    checkout.program('unshare', 'exec "${@:3}"');
    checkout.program('apt-get', 'case " $* " in *" install "*) exit 100 ;; esac');
    const script = `/bin/mount -t tmpfs none /usr/share/keyrings && : >/usr/share/keyrings/${keyring}-archive-keyring.gpg && exec "$0" up`;
    await checkout.run(['--mount', 'sh', '-c', script, join(checkout.root, 'regent')], { via: '/usr/bin/unshare' });
    const install = checkout.calls().find((call) => /^apt-get .* install /.test(call)) ?? assert.fail('nothing was installed');
    assert.equal(/ debian-archive-keyring gpg /.test(install), keyring === 'ubuntu', install);
  }
});

test('the vm suite installs QEMU, the node image and the page; the default run does not install QEMU', { skip: !isRoot }, async () => {
  using checkout = new FakeCheckout();
  const { stderr } = await checkout.run(['test', 'vm']);
  for (const name of [/missing: .*mmdebstrap/, /missing: .*qemu-system-x86 qemu-utils/]) assert.match(stderr, name);
  assert.doesNotMatch((await checkout.run(['test'])).stderr, /qemu/);
  checkout.provideClusterTools();
  for (const program of ['qemu-system-x86_64', 'qemu-img', 'mkfs.ext4', 'systemd-nspawn', 'slirp4netns']) checkout.program(program, '');
  assert.match((await checkout.run(['test', 'vm'])).stderr, /installed the inspector's page[^]*installed the node image/);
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

test('the modules of 0.5.0 no longer count as installed once their Node is replaced', async () => {
  using checkout = new FakeCheckout();
  const stamp = join(checkout.root, 'node_modules/.regent-lock.json');
  mkdirSync(join(checkout.root, 'node_modules/node'), { recursive: true });
  writeFileSync(stamp, 'the lock file of 0.5.0');
  checkout.program('npm', 'exit 1');
  assert.equal((await checkout.run(['status'])).code, 3);
  assert.ok(!existsSync(stamp));
});
