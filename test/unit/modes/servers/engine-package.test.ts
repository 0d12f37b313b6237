/** `mesos-package` and `calico-package` as their makers publish them, from files and from a server on loopback. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { calico } from '../../../../src/modes/servers/parts/calico.ts';
import { engineCheck } from '../../../../src/modes/servers/parts/engine-check.ts';
import { hostPaths } from '../../../../src/modes/servers/paths.ts';
import type { Target } from '../../../../src/modes/servers/plan/target.ts';
import { runProgram } from '../../../../src/modes/servers/run-program.ts';
import type { Artifact } from '../../../../src/modes/servers/server.ts';
import { readClusterFile, requireDeployable } from '../../../../src/modes/servers/workstation/cluster-file.ts';
import { resolveTarget, type TargetRequest } from '../../../../src/modes/servers/workstation/target.ts';
import { releaseOf, savedImage, separatePrograms, sha256, tarOf } from '../../../servers/hosts/calico-release.ts';
import { deploymentOf, hostOf } from './engine-fixtures.ts';

const root = mkdtempSync(join(tmpdir(), 'regent-packages-'));
const newFolder = (): string => mkdtempSync(join(root, 'folder-'));
after(() => rmSync(root, { recursive: true }));

let cache = '';
beforeEach(() => {
  for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) delete process.env[name];
  process.env['XDG_CACHE_HOME'] = cache = newFolder();
});
const cached = (): readonly string[] => globSync('regent/engines/*', { cwd: cache });

/** A program that prints its name, and fails unless it gets these arguments. */
const program = (name: string, args: string): string => `#!/bin/sh\n[ "$*" = '${args}' ] && echo ${name}\n`;
const separate = separatePrograms(program('plugin', '-v'), program('node', '-v'));
const release = releaseOf('3.32.1', separate);
const deb = Buffer.from('!<arch>\ndebian-binary');

async function resolve(lines: string, files: Readonly<Record<string, Buffer>> = {}, known: Partial<TargetRequest> = {}): Promise<Target> {
  const path = join(newFolder(), 'cluster.yaml');
  writeFileSync(path, `hosts: [a, b, c]\nfloating-address: none\n${lines}\n`);
  for (const [name, data] of Object.entries(files)) writeFileSync(join(dirname(path), name), data);
  const file = readClusterFile(path);
  requireDeployable(file);
  return resolveTarget({ file, record: null, secrets: {}, prefersLocalImage: false, warn: () => undefined, ...known });
}

const fromFile = (archive: Buffer): Promise<Target> => resolve('calico-package: release.tgz', { 'release.tgz': archive });
const fromUrl = (url: string, data: Buffer, engine = 'calico', known: Partial<TargetRequest> = {}): Promise<Target> =>
  resolve(`${engine}-package: ${url}\n${engine}-package-checksum: ${sha256(data)}`, {}, known);
const engineOf = ({ artifacts }: Target): Artifact =>
  artifacts.find(({ path }) => /^engines\/(mesos|calico)-/.test(path)) ?? assert.fail('no engine');

/** Returns the folder that a host would have. */
async function upload(target: Target): Promise<string> {
  const folder = newFolder();
  const { stream, finished } = engineOf(target).pack?.() ?? assert.fail('the workstation lacks the engine');
  const tar = spawn('tar', ['--extract', '--ignore-zeros', '--directory', folder]);
  stream.pipe(tar.stdin);
  await Promise.all([finished, once(tar, 'close')]);
  return folder;
}

async function serve(listener: RequestListener): Promise<{ readonly url: string; readonly requests: string[] } & Disposable> {
  const requests: string[] = [];
  const server = createServer(listener).on('request', ({ url = '' }) => requests.push(url));
  server.on('connect', ({ url }, socket) => {
    requests.push(`CONNECT ${url}`);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, requests, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

const combined = {
  'images/calico.tar': savedImage([{ 'usr/bin/calico': 'replaced' }, { 'usr/bin/calico': program('plugin', 'version') }], 'oci-gzip'),
  'images/calico-node.tar': savedImage([{ 'usr/bin/calico': program('node', 'version') }, { 'etc/other': 'other' }], 'oci-gzip'),
};

for (const [version, entries, command] of [
  ['3.31.7', separatePrograms(program('plugin', '-v'), program('node', '-v'), 'legacy'), 'calico-node -felix'],
  ['3.32.1', separate, 'calico-node -felix'],
  ['3.33.0', combined, 'node/calico component felix'],
] as const)
  test(`a host runs Felix and the plugin from the release archive of Calico ${version}`, async () => {
    const target = await fromFile(releaseOf(version, entries));
    const folder = await upload(target);
    const deployment = deploymentOf({ calico: { ...target.deployment.calico, folder } });
    const context = { deployment, host: hostOf(1), paths: hostPaths('lab', newFolder()), secrets: {} };
    let output = '';
    await engineCheck.prepare?.({ ...context, run: async (...args) => (output += await runProgram(...args)), report: assert.fail });
    assert.equal(output, 'node\nplugin\n');

    const unit = calico.resources(context).units?.[0]?.text ?? '';
    assert.ok(unit.includes(`\nExecStart=${folder}/${command}\n`), unit);
    assert.deepEqual(globSync('*', { cwd: /LD_LIBRARY_PATH=(.*)/.exec(unit)?.[1] ?? root }), ['libpcap.so.1']);
    const needed = (debian: number): string => JSON.stringify(calico.needs?.({ ...context, host: { ...hostOf(1), debian } }).packages);
    assert.match(needed(12), /"libpcap0\.8".*"libelf1"/);
    assert.match(needed(13), /"libpcap0\.8t64".*"libelf1t64"/);
  });

test('an unusable archive is refused with the reason, and leaves no file', async () => {
  const arm64 = Buffer.alloc(64);
  arm64.write('\x7fELF');
  arm64.writeUInt16LE(183, 18);
  const { 'bin/cni/amd64/calico': _, ...withoutPlugin } = separate;
  const withImage = (image: Buffer): Buffer => releaseOf('3.32.1', { ...separate, 'images/calico-node.tar': image });
  const renaming = (name: string): readonly string[] => ['--absolute-names', `--transform=s,.*calico-bpf,${name},`];
  const outside = join(root, 'outside');
  writeFileSync(outside, 'original');
  for (const [archive, message] of [
    [release.subarray(0, -100), /key calico-package \(line 3\).*not a complete tar archive/],
    [Buffer.from('<html>Not found</html>'), /not a complete tar archive|not Calico's release archive/],
    [tarOf({ 'calico-3.32.1/README.md': 'source code' }), /not Calico's release archive/],
    [releaseOf('3.32.1', withoutPlugin), /no CNI plugin for x86-64/],
    [releaseOf('3.32.1', separatePrograms('plugin', arm64)), /release\.tgz" has calico-felix for another architecture/],
    [releaseOf('3.32.1', separate, ...renaming('../../../../../outside')), /"\.\.\/.*outside" leaves the archive/],
    [releaseOf('3.32.1', separate, ...renaming(outside)), /leaves the archive/],
    [releaseOf('3.32.1', { ...separate, 'bin/cni/amd64/calico': { link: outside } }), /calico" is empty or a link/],
    [withImage(savedImage([{ 'usr/bin/calico-node': { link: outside } }], 'oci')), /calico-node" is empty or a link/],
    [withImage(savedImage([{ 'usr/bin/other': 'other' }], 'oci')), /has no program calico-node or calico/],
    [withImage(tarOf({ 'manifest.json': JSON.stringify([{ Layers: [outside] }]) })), /expected exactly one/],
    [withImage(tarOf({ 'manifest.json': '{' })), /has no program/],
  ] as const)
    await assert.rejects(fromFile(archive), { code: 'REGENT_USAGE', message });
  assert.deepEqual([cached(), readFileSync(outside, 'utf8')], [[], 'original']);
});

test('a URL needs a checksum, and a checksum needs a file', async () => {
  const digest = sha256(release);
  for (const [lines, message] of [
    ['calico-package: https://example.invalid/release.tgz', /line 3.*a URL needs calico-package-checksum/],
    ['mesos-package: https://example.invalid/mesos.deb', /a URL needs mesos-package-checksum/],
    ['calico-package: ftp://example.invalid/release.tgz', /line 3/],
    ['calico-package: a.tgz\ncalico-package-checksum: abc', /line 4/],
    [`calico-package-checksum: ${digest}`, /needs calico-package/],
    [`calico-package: .\ncalico-package-checksum: ${digest}`, /is not a regular file/],
    [`mesos-package: a.deb\nmesos-package-checksum: ${digest}`, new RegExp(`has the SHA-256 ${sha256(deb)}`)],
    [`calico-package: a.tgz\ncalico-package-checksum: ${'1'.repeat(64)}`, new RegExp(`has the SHA-256 ${digest}`)],
    ['mesos-package: a.tgz', /is not a \.deb file/],
  ] as const)
    await assert.rejects(resolve(lines, { 'a.tgz': release, 'a.deb': deb }), { code: 'REGENT_USAGE', message }, lines);
  const target = await resolve(`calico-package: a:b.tgz\ncalico-package-checksum: sha256:${digest.toUpperCase()}`, { 'a:b.tgz': release });
  assert.doesNotMatch(JSON.stringify(target.deployment.values), /package/);
});

test('a download follows a redirect, keeps the login to the first server, and deploys the same as the file', async () => {
  using storage = await serve(({ headers }, response) =>
    response.writeHead(headers.authorization === undefined ? 200 : 400, { 'content-encoding': 'gzip' }).end(release),
  );
  using site = await serve(({ headers }, response) =>
    response.writeHead(headers.authorization === `Basic ${btoa('me:p@ss')}` ? 302 : 401, { location: `${storage.url}/blob?key=1` }).end(),
  );
  const url = `${site.url.replace('//', '//me:p%40ss@')}/release-v3.32.1.tgz`;
  const target = await fromUrl(url, release);
  assert.equal(readFileSync(join(await upload(target), 'calico'), 'utf8'), program('plugin', '-v'));
  await fromUrl(url, release);
  assert.deepEqual(storage.requests, ['/blob?key=1'], 'the second deploy uses the cache');
  assert.deepEqual((await fromFile(release)).deployment.calico, target.deployment.calico);
});

test('a new workstation needs neither the download nor the file while a host has the engine', async () => {
  using site = await serve((_, response) => response.writeHead(404).end());
  const first = await fromFile(release);
  process.env['XDG_CACHE_HOME'] = newFolder();
  const second = await fromUrl(`${site.url}/release.tgz`, release, 'calico', { onHosts: [engineOf(first).path] });
  assert.deepEqual([second.deployment.calico, engineOf(second).pack, site.requests], [first.deployment.calico, null, []]);

  const state = { format: 1, serial: 1, state: 'running', settled: null, joining: [], lastIndex: 3, restore: null } as const;
  const record = { ...first, ...state, deployment: { ...first.deployment, hosts: [], departed: [] } };
  assert.deepEqual((await resolve('calico-package: absent.tgz', {}, { record })).deployment.calico, first.deployment.calico);
});

test("Mesos' package is downloaded through the proxy, unless no_proxy lists the server", async () => {
  using site = await serve((_, response) => response.end(deb));
  using proxy = await serve((_, response) => response.end(deb));
  const url = `${site.url}/aventer-mesos.deb`;
  process.env['http_proxy'] = proxy.url;
  assert.deepEqual(readFileSync(join(await upload(await fromUrl(url, deb, 'mesos')), 'mesos.deb')), deb);
  assert.deepEqual([proxy.requests, site.requests], [[url], []]);

  Object.assign(process.env, { no_proxy: '127.0.0.1', XDG_CACHE_HOME: newFolder() });
  await fromUrl(url, deb, 'mesos');
  assert.deepEqual([proxy.requests, site.requests], [[url], ['/aventer-mesos.deb']]);
});

test('an https URL goes through https_proxy, whose refusal is reported', async () => {
  using site = await serve((_, response) => response.end(release));
  using proxy = await serve((_, response) => response.end());
  process.env['HTTPS_PROXY'] = proxy.url;
  const { host } = new URL(site.url);
  await assert.rejects(fromUrl(`https://${host}/release.tgz`, release), { message: /cannot download.*403/, next: /https_proxy/ });
  assert.deepEqual(proxy.requests, [`CONNECT ${host}`]);
});

test('a failed download is reported without its secrets, leaves no file, and can be repeated', async () => {
  const page = Buffer.from('<html>');
  using site = await serve(({ url = '' }, response) => {
    const name = /\w+/.exec(url)?.[0];
    if (name === 'missing') response.writeHead(404).end('Not found');
    else if (name === 'loop') response.writeHead(302, { location: url }).end();
    else if (name === 'cut') response.writeHead(200, { 'content-length': release.length }).write(page, () => response.destroy());
    else response.end(name === 'page' ? page : release);
  });
  for (const [name, message] of [
    ['missing', /cannot download http:\/\/127\.0\.0\.1:\d+\/missing\.tgz: HTTP status 404$/],
    ['loop', /cannot download .*: Redirect loop detected$/],
    ['cut', /cannot download .*cut\.tgz: /],
    ['page', new RegExp(`key calico-package-checksum \\(line 4\\).*page\\.tgz" has the SHA-256 ${sha256(page)}`)],
  ] as const)
    await assert.rejects(fromUrl(`${site.url.replace('//', '//me:secret@')}/${name}.tgz?token=secret`, release), { message });
  await assert.rejects(fromUrl(`${site.url}/page.deb`, page, 'mesos'), /not a Debian package/);
  assert.deepEqual(cached(), []);
  await fromUrl(`${site.url}/release.tgz`, release);
  assert.equal(cached().length, 1);
});

test('a folder with programs for another architecture is refused', async () => {
  const folder = newFolder();
  mkdirSync(join(folder, 'bin'));
  for (const name of ['calico', 'calico-felix']) writeFileSync(join(folder, 'bin', name), '\x7fELF'.padEnd(64, '\0'), { mode: 0o755 });
  await assert.rejects(resolve(`calico-package: ${folder}`), /calico-felix, calico for another architecture than x86-64/);
});
