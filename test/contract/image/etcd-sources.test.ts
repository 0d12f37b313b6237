/** Which etcd the build takes from Debian, and when it compiles one. apt and mmdebstrap are real; the archive is the test's. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, describe, test } from 'node:test';
import { nodeImage } from '../../../src/host/image/image.ts';
import { slow } from '../../support/tags.ts';
import { callOnHost, restrictMount, type BuildHost } from './build-host.ts';
import { serveArchive, type DebianArchive, type DebianPackage } from './debian-archive.ts';
import { createSigningKey } from './openpgp.ts';

/** Answers the two commands of the fallback. etcd-release.test.ts runs the real compiler. */
const go = `
[ "$GOPROXY" != off ] || { echo 'go: module lookup disabled by GOPROXY=off' >&2; exit 1; }
[ "$1" = build ] || exec seq -f package%g 120
seq -f package%g 120 >&2
while [ "$1" != -o ]; do shift; done
for program in server etcdctl etcdutl; do printf '#!/bin/sh\\necho etcd Version: 3.5.37\\n' >"$2$program"; chmod +x "$2$program"; done`;

function packagesWith(version: string, depends = 'libc6 (>= 2.34)'): DebianPackage[] {
  const program = `echo etcd Version: ${version.split('-')[0]}`;
  return [
    { name: 'etcd-server', version, depends, programs: { 'usr/bin/etcd': program } },
    { name: 'etcd-client', version, depends, programs: { 'usr/bin/etcdctl': program, 'usr/bin/etcdutl': program } },
    { name: 'golang-go', version: '2:1.27', programs: { 'usr/lib/go/bin/go': go } },
    ...['libc6', 'libsystemd0', 'systemd-standalone-sysusers', 'systemd-standalone-tmpfiles'].map((name) => ({ name, version: '2.43' })),
  ];
}

describe('the source of etcd', { skip: process.getuid?.() !== 0 && 'mmdebstrap needs root', concurrency: 2 }, () => {
  // Its mode is 0700, like a home folder that apt's own user cannot enter.
  const home = mkdtempSync(join(tmpdir(), 'regent-etcd-sources-'));
  after(() => rmSync(home, { recursive: true, force: true }));
  const debian = createSigningKey();
  writeFileSync(join(home, 'debian.gpg'), debian.keyring);
  const newCache = (): string => mkdtempSync(join(home, 'cache-'));

  /** The image counts as built, so only etcd is left to do. */
  function build(cache: string, archive: DebianArchive, host: Partial<BuildHost> = {}, renewed?: string) {
    const { path } = nodeImage(cache, undefined, renewed);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, '');
    const call = `module.buildImage(${JSON.stringify(cache)}, console.log, undefined, ${JSON.stringify(renewed)})`;
    return callOnHost(hostWith(archive, host), 'build.ts', call);
  }

  function hostWith({ proxy }: DebianArchive, { setup = '', env }: Partial<BuildHost>): BuildHost {
    return {
      setup: `mount --bind '${home}/debian.gpg' /usr/share/keyrings/debian-archive-keyring.gpg\n${setup}`,
      env: { http_proxy: proxy, no_proxy: '', GOPROXY: '', ...env },
    };
  }

  function aptConfig(cache: string, text: string): NodeJS.ProcessEnv {
    writeFileSync(join(cache, 'apt.conf'), `Dir::Etc::Parts "${cache}";\n${text}\n`);
    return { APT_CONFIG: join(cache, 'apt.conf') };
  }

  function assertHolds(cache: string, version: string, output: string): void {
    assert.ok(existsSync(nodeImage(cache).etcdPath), output);
    for (const program of ['etcd', 'etcdctl', 'etcdutl']) {
      const inLayer = execFileSync('tar', ['-xOf', nodeImage(cache).etcdPath, `./usr/bin/${program}`]);
      const installed = execFileSync('sh', [join(cache, 'bin', program)], { encoding: 'utf8' });
      for (const printed of [execFileSync('sh', { input: inLayer, encoding: 'utf8' }), installed])
        assert.equal(printed, `etcd Version: ${version}\n`, output);
    }
  }

  test('a rebuild is accepted, and each renewal takes a later patch release but no other', async () => {
    const cache = newCache();
    for (const [offered, renewed, held, message] of [
      ['3.5.37-1+b1', undefined, '3.5.37', /using etcd 3\.5\.37-1\+b1/],
      ['3.5.100-1', 'first', '3.5.100', /using etcd 3\.5\.100-1/],
      ['3.5.38-1', 'second', '3.5.100', /3\.5\.38-1 is older than 3\.5\.100\); keeping the current etcd/],
    ] as const) {
      using archive = await serveArchive(debian, packagesWith(offered));
      const { ok, output } = await build(cache, archive, {}, renewed);
      assert.ok(ok, output);
      assert.match(output, message);
      assertHolds(cache, held, output);
    }
  });

  test("a renewal keeps the compiled etcd while Debian's is too old, and takes Debian's once it has the fixes", async () => {
    const cache = newCache();
    const withoutModules = { env: { GOPROXY: 'off' } };
    using outdated = await serveArchive(debian, packagesWith('3.5.30-2'));
    assertHolds(cache, '3.5.37', (await build(cache, outdated)).output);
    const { ok, output } = await build(cache, outdated, withoutModules, 'first');
    assert.ok(ok, output);
    assertHolds(cache, '3.5.37', output);
    using current = await serveArchive(debian, packagesWith('3.5.38-1'));
    assertHolds(cache, '3.5.38', (await build(cache, current, withoutModules, 'second')).output);
  });

  test("a later patch release is accepted with apt's proxy, a noexec cache, umask 077 and an mmdebstrap that does not know Debian 14", async () => {
    using archive = await serveArchive(debian, packagesWith('3.5.38-1', 'libc6 (>= 2.36)'));
    const cache = newCache();
    const hideSuites = 'for list in /usr/share/distro-info /usr/share/debootstrap; do [ ! -d $list ] || mount -t tmpfs none $list; done';
    const { output } = await build(cache, archive, {
      setup: `umask 077; ${restrictMount(cache)}; ${hideSuites}`,
      env: { http_proxy: undefined, ...aptConfig(cache, `Acquire::http { Proxy "${archive.proxy}"; };`) },
    });
    assertHolds(cache, '3.5.38', output);
  });

  for (const [options, version, depends, reason] of [
    [{}, '3.5.36-9', undefined, 'is older than 3.5.37'],
    [slow, '3.6.0-1', undefined, 'is not a release of etcd 3.5'],
    [{}, '3.5.38-1', 'libc6 (>= 2.38)', 'needs glibc 2.38'],
    [slow, '3.5.38-1', 'libc6 (>= 2.34), libsystemd0', 'needs libsystemd0'],
  ] as const)
    test(`a package that ${reason} leads to a compilation, which reports why, its needs and its progress`, options, async () => {
      using archive = await serveArchive(debian, packagesWith(version, depends));
      const cache = newCache();
      const { output } = await build(cache, archive);
      assert.ok(output.includes(`(etcd-server ${version} ${reason}`), output);
      assert.match(output, /needs a Go module proxy \(GOPROXY\)[^]*package 50 of 120\n.*package 100 of 120\n/);
      assertHolds(cache, '3.5.37', output);
    });

  test('a package that differs from the signed index is reported and not used, and a compilation without modules names GOPROXY', async () => {
    using archive = await serveArchive(debian, packagesWith('3.5.38-1'));
    const path = '/debian/pool/etcd-server.deb';
    archive.files.set(path, Buffer.from(archive.files.get(path)?.toString('latin1').replace('echo', 'exit') ?? '', 'latin1'));
    const cache = newCache();
    const { ok, output } = await build(cache, archive, { env: { GOPROXY: 'off' } });
    assert.match(output, /unusable \(.*Hash Sum mismatch[^]*module lookup disabled.* Set GOPROXY to a Go module proxy/);
    assert.deepEqual([ok, existsSync(nodeImage(cache).etcdPath)], [false, false]);
  });

  async function assertRefused(cache: string, archive: DebianArchive, env: NodeJS.ProcessEnv = {}): Promise<void> {
    const { ok, output } = await build(cache, archive, { env });
    assert.match(output, /cannot verify the signature of Debian's package index: .* Update the package debian-archive-keyring/);
    assert.doesNotMatch(output, /compiling/);
    assert.deepEqual([ok, existsSync(nodeImage(cache).etcdPath)], [false, false]);
  }

  test('an index that does not match its signature stops the build', async () => {
    using archive = await serveArchive(debian, packagesWith('3.5.38-1'));
    archive.files.set('/debian/dists/forky/Release.gpg', debian.sign('another index'));
    await assertRefused(newCache(), archive);
  });

  test("an index signed with another key stops the build, even if the host's apt trusts that key", async () => {
    const vendor = createSigningKey();
    using archive = await serveArchive(vendor, packagesWith('3.5.38-1'));
    const cache = newCache();
    writeFileSync(join(cache, 'vendor.gpg'), vendor.keyring);
    await assertRefused(cache, archive, aptConfig(cache, `Dir::Etc::TrustedParts "${cache}";`));
  });
});
