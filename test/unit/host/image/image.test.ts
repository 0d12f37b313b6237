import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { cacheDirectory, nodeImage, renewedFile, rootfsDirectory } from '../../../../src/host/image/image.ts';

const imageDirectory = join(rootfsDirectory, '..');

function files(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
}

test('the image tag is a deterministic hash of the build inputs', () => {
  const cache = mkdtempSync(join(tmpdir(), 'regent-image-'));
  const image = nodeImage(cache);
  assert.match(image.tag, /^regent-node:[0-9a-f]{12}$/);
  assert.deepEqual(nodeImage(cache), image);
  assert.equal(image.path, join(cache, 'image', `${image.tag.split(':')[1] ?? ''}.tar`));
  assert.equal(image.exists, false);
  rmSync(cache, { recursive: true });
});

test('renewing the Debian packages changes the image tag, and the recorded renewal becomes the default', () => {
  const cache = mkdtempSync(join(tmpdir(), 'regent-image-'));
  const former = nodeImage(cache);
  const renewed = nodeImage(cache, undefined, '2026-12-01');
  assert.notEqual(renewed.tag, former.tag);
  assert.notEqual(renewed.basePath, former.basePath);
  mkdirSync(join(cache, 'image'));
  writeFileSync(join(cache, 'image', renewedFile), '2026-12-01');
  assert.deepEqual(nodeImage(cache), renewed);
  rmSync(cache, { recursive: true });
});

test('the image tag depends on the resolved versions of user packages, not on the requirements text', () => {
  const cache = mkdtempSync(join(tmpdir(), 'regent-image-'));
  const usual = nodeImage(cache);
  const minimal = nodeImage(cache, { kind: 'minimal', requirements: '' });
  assert.notEqual(minimal.basePath, usual.basePath);
  assert.equal(minimal.addedPath, null);

  const asked = { kind: 'full', requirements: 'tabulate\n' } as const;
  const { addedLock, exists } = nodeImage(cache, asked);
  assert.equal(exists, false);
  mkdirSync(join(cache, 'packages'));
  const tags = ['tabulate==0.9.0 --hash=sha256:aa\n', 'tabulate==0.10.0 --hash=sha256:bb\n', ''].map((lock) => {
    writeFileSync(addedLock, lock);
    const image = nodeImage(cache, asked);
    assert.equal(image.basePath, usual.basePath);
    return image.tag;
  });
  assert.equal(new Set(tags).size, 3);
  assert.equal(tags[2], usual.tag, 'what the image has anyway changes nothing');
  rmSync(cache, { recursive: true });
});

test('REGENT_CACHE overrides the cache directory', () => {
  assert.equal(cacheDirectory({ REGENT_CACHE: '/somewhere' }), '/somewhere');
  assert.match(cacheDirectory({}), /\/\.cache$/);
});

test('every Python package is pinned by hash, and packages that slow startup are excluded', () => {
  for (const file of ['requirements.txt', 'installer.txt']) {
    const lines = readFileSync(join(imageDirectory, file), 'utf8')
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'));
    for (const line of lines) assert.match(line, /^[a-z0-9.-]+==\S+ --hash=sha256:[0-9a-f]{64}$/);
  }
  const requirements = readFileSync(join(imageDirectory, 'requirements.txt'), 'utf8');
  assert.match(requirements, /^jupyterlab==4\.([6-9]|\d\d)\./m);
  assert.doesNotMatch(requirements, /^(rfc3987-syntax|lark|jupyter-lsp)==/m);
});

test('the image files contain no keys or passwords', () => {
  for (const file of files(rootfsDirectory)) {
    assert.doesNotMatch(
      readFileSync(file, 'utf8'),
      /PRIVATE KEY|ssh-(ed25519|rsa) AAAA|password\s*=(?! Path\()|(?<!\.get\()"token"(?!\])/i,
      file,
    );
    assert.doesNotMatch(file, /authorized_keys|ssh_host_|id_ed25519/);
  }
});

test('only sshd, the data links, the egress relay, the kernel and package services, the process reserve and the watchdog start at once', () => {
  const services = join(rootfsDirectory, 'etc/regent/service');
  const up = readdirSync(services).filter((service) => !readdirSync(join(services, service)).includes('down'));
  assert.deepEqual(up, ['data', 'egress', 'kernels', 'packages', 'process-reserve', 'right', 'sshd']);
});

test('every shell script in the image is executable and has valid syntax', () => {
  const scripts = [...files(imageDirectory)].filter((file) => readFileSync(file, 'utf8').startsWith('#!/bin/sh'));
  assert.ok(scripts.length >= 8);
  for (const script of scripts) {
    assert.ok((statSync(script).mode & 0o111) !== 0, `${script} may not be run`);
    execFileSync('sh', ['-n', script]);
  }
});
