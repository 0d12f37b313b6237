/** What `up --calico-bin` takes. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { calicoLibraries, isCalicoFolder, provideCalicoFolder } from '../../../src/host/engines/calico-folder.ts';
import { releaseOf, savedImage, separatePrograms } from '../../servers/hosts/calico-release.ts';

const scratch = mkdtempSync(join(tmpdir(), "regent calico's $&-"));
after(() => rmSync(scratch, { recursive: true }));

const program = (name: string): string => `#!/bin/sh\necho ${name} "$(basename "$0")" "$@"\n`;
const outputsIn = (folder: string): readonly string[] =>
  ['calico', 'calico-ipam', 'calico-felix'].map((name) => execFileSync(join(folder, name), { encoding: 'utf8' }).trim());

function write(name: string, content: string | Buffer): string {
  const path = join(scratch, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o755 });
  return path;
}

test('a release of 3.32 gives both plugins and Felix, which outlive the archive', async () => {
  const archive = write('3.32.tgz', releaseOf('3.32.1', separatePrograms(program('plugin'), program('node'))));
  assert.deepEqual(Object.values(calicoLibraries(archive)), ['libpcap0.8', 'libelf1']);
  const folder = await provideCalicoFolder(archive, join(scratch, 'state'));
  assert.equal(await provideCalicoFolder(archive, join(scratch, 'state')), folder);
  rmSync(archive);
  assert.deepEqual(outputsIn(folder), ['plugin calico', 'plugin calico-ipam', 'node calico-node -felix']);
  assert.ok(isCalicoFolder(folder), 'a running cluster, and an earlier release, take the result as it is');
});

test('a release of 3.33 runs Felix as a component', async () => {
  const release = releaseOf('3.33.0', {
    'images/calico.tar': savedImage([{ 'usr/bin/calico': program('static') }], 'oci'),
    'images/calico-node.tar': savedImage([{ 'usr/bin/calico': program('node') }], 'oci'),
  });
  const folder = await provideCalicoFolder(write('3.33.tgz', release), join(scratch, 'state'));
  assert.deepEqual(outputsIn(folder), ['static calico', 'static calico-ipam', 'node calico component felix']);
});

test('a folder may have any layout that deploy takes, and stays unchanged', async () => {
  write('installed/opt/cni/bin/calico', program('plugin'));
  write('installed/usr/bin/calico-felix', program('felix'));
  const folder = await provideCalicoFolder(join(scratch, 'installed'), join(scratch, 'state'));
  assert.deepEqual(outputsIn(folder), ['plugin calico', 'plugin calico-ipam', 'felix calico-felix']);
  assert.deepEqual(readdirSync(join(scratch, 'installed')), ['opt', 'usr']);
});

test('anything else is refused with the reason, and leaves nothing behind', async () => {
  const parent = mkdtempSync(join(scratch, 'refused-'));
  const cases = [
    [join(scratch, 'missing'), /no such file or folder/],
    ['/dev/null', /neither a regular file nor a folder/],
    [write('notes.txt', 'some text'.repeat(200)), /not a complete tar archive/],
    [write('other.tgz', releaseOf('3.32.1', {})), /not Calico's release archive/],
    [dirname(write('plugin-only/calico', program('plugin'))), /has no program calico-felix/],
  ] as const;
  for (const [source, message] of cases) await assert.rejects(provideCalicoFolder(source, parent), { message, next: /release-vX/ });
  assert.deepEqual(readdirSync(parent), []);
});
