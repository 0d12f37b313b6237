/** The container's files. Its scripts read copies of /proc and /sys here; test/servers/hosts/compose.test.ts runs them under Docker. */
import assert from 'node:assert/strict';
import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { parse } from 'yaml';
import { gatherSettings } from '../../../src/config/sources.ts';
import { labUrl } from '../../../src/daemon/lab-url.ts';
import { clusterPrograms } from '../../../src/host/needs/cluster-host.ts';
import { installationRoot } from '../../../src/util/installation.ts';

/** Contents by path; `null` omits a file. */
type Files = Readonly<Record<string, string | null>>;

const scratch = mkdtempSync(join(tmpdir(), 'regent-container-'));
after(() => rmSync(scratch, { recursive: true }));

const read = (file: string, root = installationRoot): string => readFileSync(join(root, file), 'utf8');
const runMount = 'tmpfs /run tmpfs rw 0 0\n';
const stateMount = '/dev/vda /var/lib/regent ext4 rw 0 0\n';
const version2: Files = {
  'dev/fuse': '',
  'proc/meminfo': 'MemTotal:        8000000 kB\n',
  'proc/self/cgroup': '0::/\n',
  'proc/self/mounts': `${runMount}${stateMount}cgroup /sys/fs/cgroup cgroup2 ro 0 0\n`,
  'proc/self/status': 'CapEff:\t00000000a82c35fb\n',
  'proc/self/uid_map': '         0          0 4294967295\n',
  'sys/fs/cgroup/cgroup.controllers': 'cpu memory pids\n',
  'sys/fs/cgroup/cgroup.procs': '1\n7\n',
  'sys/fs/cgroup/memory.max': 'max\n',
};
const version1: Files = {
  'proc/self/cgroup': '2:memory:/\n1:cpu:/\n0::/\n',
  'proc/self/mounts': `${runMount}${stateMount}cgroup /sys/fs/cgroup/cpu cgroup ro 0 0\ncgroup /sys/fs/cgroup/memory cgroup ro 0 0\n`,
  'sys/fs/cgroup/cgroup.controllers': null,
  'sys/fs/cgroup/memory.max': null,
  'sys/fs/cgroup/memory/memory.limit_in_bytes': '9223372036854771712\n',
};

/** Runs a script on the files of `version2` with some changes. @param mount the shell code that replaces mount(8) */
function run(script: string, changes: Files, mount = 'echo "$*"'): SpawnSyncReturns<string> & { readonly root: string } {
  const root = mkdtempSync(join(scratch, 'root-'));
  for (const [path, content] of Object.entries({ ...version2, ...changes })) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    if (content !== null) writeFileSync(join(root, path), content);
  }
  const code = `mount() { ${mount}; }; sleep() { :; }; source "$0"`;
  return { ...spawnSync('bash', ['--norc', '-c', code, join(installationRoot, 'container', script), root], { encoding: 'utf8' }), root };
}

test('the check accepts both cgroup versions, the smallest memory limit, and a kernel without user namespaces', () => {
  for (const changes of [version1, version2, { 'sys/fs/cgroup/memory.max': `${2560 * 2 ** 20}\n` }, { 'proc/self/uid_map': null }])
    assert.partialDeepStrictEqual(run('check.sh', changes), { status: 0, stderr: '' });
});

const refusals: Readonly<Record<string, readonly [Files, RegExp]>> = {
  'rootless Docker': [{ 'proc/self/uid_map': '  0  1000  1\n  1  100000  65536\n' }, /rootless.*\n.*docker context use default/],
  "Docker's default capabilities": [{ 'proc/self/status': 'CapEff:\t00000000a80425fb\n' }, /SYS_ADMIN\n.*cap_add/],
  'one missing capability': [{ 'proc/self/status': 'CapEff:\t00000000a82c25fb\n' }, /NET_ADMIN\n.*cap_add/],
  'a read-only /proc/sys': [{ 'proc/self/mounts': 'proc /proc/sys proc ro 0 0\n' }, /read-only\n.*systempaths/],
  'a /run that would outlive a kill': [{ 'proc/self/mounts': stateMount }, /\/run .*\n.*tmpfs/],
  'state outside a volume': [{ 'proc/self/mounts': runMount }, /not a volume\n.*volumes/],
  "the host's cgroup namespace": [{ 'proc/self/cgroup': '1:cpu:/docker/1f\n0::/\n' }, /namespace\n.*cgroup: private/],
  'a kernel without FUSE': [{ 'dev/fuse': null }, /fuse.*\n.*modprobe fuse/],
  'a small host': [{ 'proc/meminfo': 'MemTotal: 2097152 kB\n' }, /has 2048 MiB.*\n.*Add memory/],
  'a low limit in cgroup v2': [{ 'sys/fs/cgroup/memory.max': '1073741824\n' }, /to 1024 MiB.*\n.*mem_limit/],
  'a low limit in cgroup v1': [{ ...version1, 'sys/fs/cgroup/memory/memory.limit_in_bytes': '1073741824\n' }, /to 1024 MiB.*\n.*mem_limit/],
};
for (const [title, [changes, message]] of Object.entries(refusals))
  test(`the check refuses ${title}, and names the fix`, () => {
    const { status, stderr } = run('check.sh', changes);
    assert.equal(status, 3);
    assert.match(stderr, message);
  });

test('on cgroup v1, each hierarchy becomes writable and no process moves', () => {
  const { status, stdout, root } = run('delegate-cgroups.sh', version1);
  assert.equal(status, 0);
  assert.equal(stdout, '-o remount,bind,rw /sys/fs/cgroup/cpu\n-o remount,bind,rw /sys/fs/cgroup/memory\n');
  assert.ok(!existsSync(join(root, 'sys/fs/cgroup/init')));
});

test('on cgroup v2, the processes move to a leaf and all controllers are delegated', () => {
  const { status, stdout, root } = run('delegate-cgroups.sh', {});
  assert.equal(status, 0);
  assert.equal(stdout, '-o remount,bind,rw /sys/fs/cgroup\n');
  assert.equal(read('sys/fs/cgroup/init/cgroup.procs', root), '1\n7\n');
  assert.equal(read('sys/fs/cgroup/cgroup.subtree_control', root), '+cpu +memory +pids\n');
});

test('a refused delegation is retried, and then reported', () => {
  const { status, stderr, root } = run('delegate-cgroups.sh', { 'sys/fs/cgroup/cgroup.subtree_control/unwritable': '' });
  assert.equal(status, 3);
  assert.match(stderr, /^regent: cannot enable the cgroup controllers/);
  assert.match(read('sys/fs/cgroup/init/cgroup.procs', root), /^(1\n7\n){2,}$/);
});

test('a refused mount names the security options', () => {
  const { status, stderr } = run('delegate-cgroups.sh', {}, 'false');
  assert.equal(status, 3);
  assert.match(stderr, /apparmor=unconfined/);
});

test("the image has a local cluster's Debian packages, and the files of an npm installation", () => {
  const arrayOf = (name: string): readonly string[] =>
    new RegExp(`^${name}=\\(([^)]+)\\)`, 'm').exec(read('regent'))?.[1]?.match(/\S+/g) ?? assert.fail(`the launcher has no ${name}`);
  const installed = /apt-get install([^&]+)/.exec(read('Dockerfile'))?.[1]?.split(/\s+/) ?? [];
  for (const name of [...Object.values(clusterPrograms), 'docker-cli', 'mmdebstrap'])
    assert.ok(installed.includes(name), `the Dockerfile lacks ${name}`);
  for (const entry of arrayOf('package_entries'))
    assert.ok(read('.dockerignore').includes(`\n!${entry}\n`), `.dockerignore omits ${entry}`);
});

test('compose.yaml publishes the ports of its settings, on loopback only', () => {
  const { services } = parse(read('compose.yaml').replaceAll(/\$\{\w+:-(\d+)\}/g, '$1')) as {
    services: { regent: { environment: Record<string, string>; ports: string[] } };
  };
  const settings = gatherSettings({}, services.regent.environment);
  assert.equal(labUrl(settings), 'http://127.0.0.1:8888/lab');
  assert.deepEqual(
    services.regent.ports,
    [settings.listen, settings.inspect].map((address) => address.replace(/^0\.0\.0\.0(:\d+)$/, '127.0.0.1$1$1')),
  );
});
