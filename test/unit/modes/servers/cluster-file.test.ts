import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readClusterFile, requireDeployable, type ClusterFile } from '../../../../src/modes/servers/workstation/cluster-file.ts';
import { readBuilds } from '../../../../src/modes/servers/workstation/image.ts';
import { resolveTarget } from '../../../../src/modes/servers/workstation/target.ts';

const folder = mkdtempSync(join(tmpdir(), 'regent-cluster-file-'));
after(() => rmSync(folder, { recursive: true }));
const minimal = 'hosts: [a, b, c]\nfloating-address: none\n';

function read(text: string): ClusterFile {
  const path = join(mkdtempSync(join(folder, 'site-')), 'cluster.yaml');
  writeFileSync(path, text);
  const file = readClusterFile(path);
  requireDeployable(file);
  return file;
}

test("the manual's example is valid, and its paths start at the file", () => {
  const page = readFileSync(join(import.meta.dirname, '../../../../docs/operations/deployment.md'), 'utf8');
  const { path, settings } = read(/```yaml\n(.*?)```/s.exec(page)?.[1] ?? '');
  assert.equal(settings.mesosPackage, join(path, '../mesos'));
});

test('a host may have a user, a port and another address', () => {
  const [entry] = read(minimal.replace('[a', '[me@a.example:2222=192.0.2.1')).entries;
  assert.deepEqual(entry, { ssh: 'me@a.example:2222', user: 'me', hostname: 'a.example', port: 2222, address: '192.0.2.1' });
});

test("`image --config` builds Ceph, and storage-size applies, only without a site's storage", () => {
  const withStorage = `${minimal}storage: /srv/site\n`;
  assert.equal(readBuilds(read(`${minimal}storage-size: 8G\n`).path).hasCeph, true);
  assert.equal(readBuilds(read(withStorage).path).hasCeph, false);
  assert.throws(() => read(`${withStorage}storage-size: 8G\n`), /storage-size.*cannot be combined with storage/);
});

test('the hosts get storage-size in MiB, and a deployed store cannot shrink', async () => {
  const targetOf = (size: string, record: object | null): ReturnType<typeof resolveTarget> =>
    resolveTarget({ file: read(`${minimal}storage-size: ${size}\n`), record: record as null, secrets: {}, warn: () => undefined });
  const { deployment, release } = await targetOf('8G', null);
  assert.deepEqual([deployment.ceph?.storeMib, deployment.values['storage-size']], [8_192, '8192']);
  await assert.rejects(targetOf('4G', { state: 'stopped', deployment, release }), /8192 MiB, and cannot shrink/);
});

test('servers refuse notebook-dir', () => {
  assert.throws(() => read(`${minimal}notebook-dir: /srv/notebooks\n`), /notebook-dir.*does not apply to a deployment/);
});

test('servers refuse share-cache, and say that it was removed', () => {
  for (const value of ['off', '1s', 'buffered']) assert.throws(() => read(`${minimal}share-cache: ${value}\n`), /share-cache was removed/);
});

test('a mistake is reported with its key and line', () => {
  for (const hosts of [
    '[]',
    '[a, b]',
    '[a, b, a]',
    '[a, b, -v]',
    '[a, b, "c;d"]',
    '[a, b, c:70000]',
    '[a, b, 192.0.2.300]',
    '[a, b, c=d]',
    '[{a: b}]',
  ])
    assert.throws(() => read(minimal.replace('[a, b, c]', hosts)), { code: 'REGENT_USAGE', message: /key hosts \(line 1\)/ }, hosts);
  const lines = [
    'listen: 8888',
    'pool: 10.9.0.0/24',
    'mesh-network: 10.231.1.0/24',
    'api-port: 443',
    'tls-key: a',
    'ssh-user: -v',
    'ssh-config: a',
  ];
  for (const line of lines) assert.throws(() => read(minimal + line), new RegExp(`key ${line.split(':')[0]} \\(line 3\\)`), line);
  assert.throws(() => read('hosts: [a, b, c]'), /floating-address is missing/);
});

test('a second workstation without the named files resolves the same deployment', async () => {
  const text = `${minimal}requirements: list.txt\nmesos-package: mesos.deb\n`;
  const warnings: string[] = [];
  const request = {
    file: read(text),
    record: null,
    secrets: {},
    prefersLocalImage: false,
    warn: (line: string) => void warnings.push(line),
  };
  await assert.rejects(resolveTarget(request), /key requirements \(line 3\).*does not exist/);
  for (const name of ['list.txt', 'mesos.deb']) writeFileSync(join(request.file.path, '..', name), 'six\n');
  const first = await resolveTarget(request);
  const deployment = { ...first.deployment, hosts: [], departed: [] };
  const record = {
    ...first,
    deployment,
    format: 1,
    serial: 1,
    state: 'running',
    settled: null,
    joining: [],
    lastIndex: 3,
    restore: null,
  } as const;
  const second = await resolveTarget({ ...request, file: read(text), record, secrets: first.secrets });
  assert.deepEqual([second.deployment, second.secrets, warnings.length], [first.deployment, first.secrets, 2]);
});

test('a deployed cluster or a backup that lists an unsupported package gets a warning', async () => {
  const warnings: string[] = [];
  const file = read(`${minimal}requirements: list.txt\n`);
  writeFileSync(join(file.path, '../list.txt'), 'Jupyter_Collaboration>=4\nsix\n');
  const secrets = { 'file/requirements': btoa('jupyter-collaboration\n') };
  const { packages } = await resolveTarget({
    file,
    record: null,
    secrets,
    prefersLocalImage: false,
    warn: (line) => void warnings.push(line),
  });
  assert.match(warnings.join(), /^jupyter-collaboration is disabled, because it cannot work in a cluster: real-time collaboration/);
  // A host that builds the image needs this to tolerate the package.
  assert.equal(packages?.previous, 'jupyter-collaboration\n');
});

test('requirements over a limit are refused, unless the cluster or the backup has a copy', async () => {
  const warnings: string[] = [];
  const file = read(`${minimal}requirements: list.txt\n`);
  const request = { file, record: null, secrets: {}, prefersLocalImage: false, warn: (line: string) => void warnings.push(line) };
  writeFileSync(join(file.path, '../list.txt'), '#'.repeat(5 * 1024 ** 2));
  await assert.rejects(resolveTarget(request), /key requirements \(line 3\).*exceeds the limit/);
  const secrets = { 'file/requirements': btoa('six\n') };
  assert.deepEqual((await resolveTarget({ ...request, secrets })).secrets, secrets);
  assert.match(warnings.join(), /exceeds the limit.*using its saved copy/);
});

test("a new cluster's networks avoid what egress lists, and a deployed one keeps them and names the setting", async () => {
  const warnings: string[] = [];
  const request = { record: null, secrets: {}, prefersLocalImage: false, warn: (line: string) => void warnings.push(line) };
  const resolve = (text: string, more = {}) => resolveTarget({ ...request, file: read(minimal + text), ...more });
  const first = await resolve('egress: [10.231.3.4:5432, 10.230.0.7]', { usedNetworks: ['10.232.1.0/24'] });
  const chosen = { pool: '10.233.0.0/16', meshNetwork: '10.231.0.0/24' };
  assert.partialDeepStrictEqual(first.deployment, chosen);
  assert.partialDeepStrictEqual((await resolve('egress: 0.0.0.0/0')).deployment, { pool: '10.231.0.0/16', meshNetwork: '10.230.0.0/24' });
  assert.match(warnings.splice(0).join(), /^to avoid .* pool 10.233.0.0\/16 and mesh-network 10.231.0.0\/24$/);
  assert.partialDeepStrictEqual((await resolve('egress: 10.233.3.4', { record: first })).deployment, chosen);
  assert.equal((await resolve('egress: 10.9.3.4\npool: 10.9.0.0/16')).deployment.pool, '10.9.0.0/16');
  assert.match(warnings.join('\n'), /pool 10.233.0.0\/16 hides 10.233.3.4 .*Set pool.*\n.*pool 10.9.0.0\/16 hides 10.9.3.4/);
});

test("the format of a local cluster's state folder neither blocks an upgrade of servers nor their rollback", async () => {
  const request = { file: read(minimal), record: null, secrets: {}, prefersLocalImage: false, warn: () => undefined };
  const first = await resolveTarget(request);
  const upgradeFrom = (formats: Record<string, number>): ReturnType<typeof resolveTarget> => {
    const release = { ...first.release, formats: { ...first.release.formats, ...formats } };
    const deployment = { ...first.deployment, hosts: [], departed: [] };
    const record = { ...first, deployment, release, format: 1, serial: 1, settled: null, joining: [], lastIndex: 3, restore: null };
    return resolveTarget({ ...request, record: { ...record, state: 'running' } });
  };
  assert.deepEqual(Object.keys((await upgradeFrom({ stateFolder: 1 })).release.formats), ['keyFile', 'store', 'backup', 'ceph']);
  await assert.rejects(upgradeFrom({ store: 1 }), { code: 'REGENT_OTHER_VERSION' });
});

test('servers that run a release before 0.8.0 are refused until they are undeployed', async () => {
  const request = { file: read(minimal), record: null, secrets: {}, prefersLocalImage: false, warn: () => undefined };
  const first = await resolveTarget(request);
  const upgradeFrom = (version: string, state: 'running' | 'stopped'): ReturnType<typeof resolveTarget> => {
    const deployment = { ...first.deployment, version, hosts: [], departed: [] };
    const record = { ...first, deployment, state, format: 1, serial: 1, settled: null, joining: [], lastIndex: 3, restore: null };
    return resolveTarget({ ...request, record });
  };
  await assert.rejects(upgradeFrom('0.7.0-ab', 'running'), { code: 'REGENT_MANUAL_UPGRADE', next: /undeploy/ });
  await upgradeFrom('0.7.0-ab', 'stopped');
  for (const version of ['0.8.0-ab', '0.10.0-ab']) await upgradeFrom(version, 'running');
});

test('an ambiguous value is refused for a deploy, but does not keep the cluster from being removed', () => {
  const { path } = read(minimal);
  writeFileSync(path, `${minimal}\negress: 192.0.2.7/24\n`);
  assert.throws(() => readClusterFile(path), /is ambiguous/);
  assert.deepEqual(readClusterFile(path, { isApplied: false }).settings.egress, ['192.0.2.7/24']);
});
