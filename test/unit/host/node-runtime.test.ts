/** The pinned Node, as versioned copies and servers get it. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { copyNode, filesUnder, modulesIdOf, nodeFiles, nodeOf } from '../../../src/host/versions/contents.ts';
import { installationRoot } from '../../../src/util/installation.ts';

const temporaryFolder = () => mkdtempDisposableSync('/var/tmp/regent-node-');

test("a copy of Node has the files that servers get, needs only glibc, and trusts the system's certificates", () => {
  using copy = temporaryFolder();
  copyNode(nodeOf(installationRoot), dirname(nodeOf(copy.path)));
  assert.deepEqual(filesUnder(copy.path, '.', /^$/), nodeFiles(installationRoot).toSorted());
  const script = "JSON.stringify([process.report.getReport().sharedObjects, tls.getCACertificates('system').length])";
  const output = execFileSync(nodeOf(copy.path), ['--print', script], { env: {}, encoding: 'utf8' });
  const [libraries, certificates] = JSON.parse(output) as [string[], number];
  for (const path of libraries) if (!path.startsWith(copy.path)) assert.match(path, /linux-vdso|\/ld-linux|\/lib(c|dl|m|pthread|rt)\.so/);
  assert.ok(certificates > 0);
});

test('servers get a new Node when only its pin has changed', () => {
  using root = temporaryFolder();
  mkdirSync(join(root.path, 'tools/node'), { recursive: true });
  for (const file of ['package-lock.json', 'tools/node/linux-64.txt']) writeFileSync(join(root.path, file), '');
  const before = modulesIdOf(root.path);
  writeFileSync(join(root.path, 'tools/node/linux-64.txt'), 'newer');
  assert.notEqual(modulesIdOf(root.path), before);
});
