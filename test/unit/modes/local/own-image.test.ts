import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { readSettings } from '../../../../src/domain/settings.ts';
import { nodeImage } from '../../../../src/host/image/image.ts';
import { imageToBuild } from '../../../../src/modes/local/lifecycle/needs.ts';

test("an upgrade that keeps the user's own image builds the infra etcd if the cache holds that of another release", (t) => {
  using cache = mkdtempDisposableSync(join(tmpdir(), 'regent-own-image-'));
  t.mock.property(process, 'env', { ...process.env, REGENT_CACHE: cache.path });
  const plan = { settings: { ...readSettings([]), image: 'own.tar' }, runningImage: null, lastImage: 'own:1', imageInputs: {} };
  mkdirSync(join(cache.path, 'bin'));
  for (const file of ['etcd', 'etcdctl', 'etcdutl', 'etcd.stamp'])
    writeFileSync(join(cache.path, 'bin', file), basename(nodeImage().etcdPath));
  assert.equal(imageToBuild(plan), undefined);
  writeFileSync(join(cache.path, 'bin/etcd.stamp'), 'etcd-8a51104c9a16.tar');
  assert.notEqual(imageToBuild(plan), undefined);
});
