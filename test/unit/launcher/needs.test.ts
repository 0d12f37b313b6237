/** What each command installs. Without apt-get, a command names the packages that it would install. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { clusterPaths } from '../../../src/modes/local/description.ts';
import { emptySavedSettings, writeSavedSettings } from '../../../src/modes/local/settings/saved-settings.ts';
import { clusterName, CommandCheckout } from './command-checkout.ts';
import { needsPrivileges } from './fake-checkout.ts';

const checkout = await CommandCheckout.create();
after(() => checkout[Symbol.dispose]());

/** Needs the page, and then exits. */
const inspect = ['inspect', '/nonexistent.json'];
const missingIn = ({ stderr }: { readonly stderr: string }): string => /no apt-get; missing: (.*)/.exec(stderr)?.[1] ?? '';

function save(settings: Readonly<Record<string, string>>): void {
  const state = join(checkout.write(`state/regent/${clusterName}/.keep`, ''), '..');
  writeSavedSettings({ ...clusterPaths(clusterName), state }, { ...emptySavedSettings, settings });
}

test("the inspector's page is built on demand, once, and again when its source changes", async () => {
  checkout.reset();
  for (const args of [
    ['lab', 'raft', '--list'],
    ['demo', '--speed=7'],
    ['demo', '--help'],
  ])
    await checkout.run(args);
  await checkout.run([join(checkout.root, 'src/bin/regent.ts'), ...inspect], { via: process.execPath });
  assert.deepEqual(checkout.callsOf(/./), []);
  await Promise.all([checkout.run(inspect), checkout.run(inspect)]);
  await checkout.run(inspect, { environment: { LANG: 'de_DE.UTF-8' } });
  assert.equal(checkout.callsOf(/^build-page/).length, 1);
  checkout.write('checkout/packages/inspector/src/main.tsx', 'changed');
  checkout.program('build-page', 'echo "main.tsx: no such import" >&2; exit 1');
  const { code, stderr } = await checkout.run([...inspect, '--quiet']);
  assert.equal(code, 3);
  assert.match(stderr, /^regent: the inspector's page could not be built[^]*main\.tsx: no such import/);
});

test('a script for reports is installed only if it has its hash', async () => {
  checkout.reset();
  const script = join(checkout.root, 'node_modules/.regent-report-scripts/b.js');
  checkout.write('package/dist/b.js', 'other');
  assert.match((await checkout.run(inspect)).stderr, /dist\/b\.js of @a\/b@1\.0\.0 does not have the hash/);
  assert.ok(!existsSync(script));
  checkout.write('package/dist/b.js', 'script');
  await checkout.run(inspect);
  assert.equal(readFileSync(script, 'utf8'), 'script');
});

test('up installs nothing without its privileges, with invalid settings, or beside Podman', needsPrivileges, async () => {
  checkout.reset();
  checkout.program('apt-get', '');
  const { code, stderr } = await checkout.runIsolated(['up'], { without: '-sys_admin' });
  assert.equal(code, 3);
  assert.match(stderr, /"regent up" needs the capability CAP_SYS_ADMIN\n.*demo.*test/);
  assert.equal((await checkout.runIsolated(['up', '--containerizer', 'mesos'])).code, 2);
  checkout.program('docker', 'exec podman "$@"');
  assert.match((await checkout.runIsolated(['up'])).stderr, /docker is Podman; Regent needs Docker\n.*podman-docker/);
  assert.deepEqual(checkout.callsOf(/./), []);
});

test('only the image of the resolved settings is built', needsPrivileges, async () => {
  checkout.reset();
  checkout.provideClusterTools();
  save({ notebook: 'minimal' });
  for (const [line, builds] of Object.entries({
    up: ['build-layers minimal', 'build-image minimal'],
    'rig up': ['build-layers minimal', 'build-image minimal'],
    'up --unset notebook': ['build-layers full', 'build-image full'],
    'image --renew': ['build-image full renewed'],
  })) {
    checkout.write('calls', '');
    const { stderr } = await checkout.runIsolated(line.split(' '));
    assert.deepEqual(checkout.callsOf(/^build-(layers|image)/), builds, stderr);
  }
});

test('Java, bindfs and restic are installed only if a setting needs them, wherever it comes from', needsPrivileges, async () => {
  checkout.reset();
  checkout.provideClusterTools('runc');
  const up = async (args: readonly string[], environment = {}): Promise<string> =>
    missingIn(await checkout.runIsolated(['up', ...args], { environment }));
  assert.equal(await up(['--config', checkout.write('one.yaml', 'nodes: 3 # masters: 3\n')]), 'runc');
  assert.match(await up(['--config', checkout.write('three.yaml', 'masters:\n  3\n')]), /^default-jre-headless /);
  assert.match(await up([], { REGENT_MASTERS: '3' }), /^default-jre-headless /);
  assert.equal(await up(['--data', '/srv/datasets']), 'bindfs runc');
  save({ 'backup-repository': '/backup', 'backup-password-file': checkout.write('password', 'secret') });
  assert.equal(await up([]), 'restic runc');
});

test("backup, restore and upgrade install a cluster's programs only for a local cluster", needsPrivileges, async () => {
  checkout.reset();
  checkout.provideClusterTools('runc');
  const restore = `restore --repository /backup --password-file ${checkout.write('password', 'secret')}`;
  const socket = `--socket ${checkout.folder}/none.sock`;
  for (const [line, missing] of Object.entries({
    backup: 'restic',
    [`backup ${socket}`]: '',
    [restore]: 'restic runc',
    [`${restore} --share ${checkout.folder}/share --config-dir ${checkout.folder}/config`]: 'restic',
    upgrade: 'runc',
    [`upgrade ${socket}`]: '',
  })) {
    const ended = await checkout.runIsolated(line.split(' '));
    assert.equal(missingIn(ended), missing, `${line}: ${ended.stderr}`);
  }
});

test('the test runner installs what the selected tests need', needsPrivileges, async () => {
  checkout.reset();
  checkout.copy('test', 'packages/model-tests/src');
  const missing = async (line: string): Promise<string> => missingIn(await checkout.runIsolated(line.split(' ')));
  const all = await missing('test --all --seeds 200');
  assert.match(all, /mmdebstrap .*docker\.io .*postgresql/);
  assert.doesNotMatch(all, /qemu/);
  assert.match(await missing('test vm'), /mmdebstrap .*qemu-system-x86 qemu-utils/);
  assert.match(await missing('test contract'), /mmdebstrap .*default-jre-headless .*openssl/);
  assert.equal(await missing('test test/scripts/completion.test.ts'), 'fish shellcheck zsh');
});

test("Debian's packages", needsPrivileges, async (t) => {
  checkout.reset();
  checkout.provideClusterTools('docker', 'containerd');
  async function install(apt: string, command = 'image'): Promise<{ readonly stderr: string; readonly attempts: readonly string[] }> {
    checkout.write('calls', '');
    checkout.program('apt-get', `[[ $* == *install* ]] || exit 0; ${apt}`);
    const { code, stderr } = await checkout.runIsolated([command]);
    assert.equal(code, 3, stderr);
    return { stderr, attempts: checkout.callsOf(/^apt-get .* install /).map((call) => call.replace(/.* -- /, '')) };
  }

  await t.test('an unreachable mirror is reported after three attempts, with the missing packages', async () => {
    const { stderr, attempts } = await install('echo "Failed to fetch: Connection refused"; exit 100');
    assert.equal(attempts.length, 3);
    assert.match(stderr, /\(apt-get\) failed 3 times; missing: containerd docker-cli\n[^]*Connection refused\n.*Check the network/);
  });

  await t.test('a conflict is neither retried nor blamed on the network', async () => {
    const { stderr, attempts } = await install('echo "E: Packages need to be removed but remove is disabled."; exit 100');
    assert.equal(attempts.length, 1);
    assert.match(stderr, /an installed package conflicts/);
    assert.doesNotMatch(stderr, /network/);
  });

  await t.test("Docker comes from Debian 12's, Debian 13's or Docker's own packages", async () => {
    assert.deepEqual((await install(':')).attempts, ['containerd docker.io']);
    checkout.program('apt-cache', 'echo "Package: $2"');
    assert.deepEqual((await install(':')).attempts, ['containerd docker-cli']);
    checkout.program('dpkg-query', 'echo install ok installed; exit 1');
    assert.deepEqual((await install(':')).attempts, ['containerd.io docker-ce']);
  });

  await t.test("Debian's archive keys are installed on a host that lacks them, such as Ubuntu", async () => {
    rmSync(join(checkout.folder, 'keyrings/debian-archive-keyring.gpg'));
    assert.equal((await install(':')).attempts[0], 'debian-archive-keyring gpg');
  });

  await t.test("without mount namespaces no service starts either, and the machine's own policy is kept", async () => {
    checkout.program('unshare', 'exit 1');
    const askPolicy = '/usr/sbin/policy-rc.d; echo "policy $?"; exit 100';
    assert.match((await install(askPolicy, 'backup')).stderr, /policy 101/);
    assert.ok(!existsSync(join(checkout.folder, 'sbin/policy-rc.d')));
    const policy = checkout.write('sbin/policy-rc.d', 'own');
    await install(askPolicy, 'backup');
    assert.equal(readFileSync(policy, 'utf8'), 'own');
  });
});
