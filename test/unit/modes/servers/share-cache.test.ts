import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nameCacheSeconds, staleLimitMs } from '../../../../src/storage/gluster.ts';
import { shareCacheAdvice, shareCacheFor } from '../../../../src/modes/servers/plan/share-cache.ts';

const unset = { shareCache: undefined, storage: undefined };

test('only a new deployment with its own storage gets the cache by default', () => {
  assert.equal(shareCacheFor(unset, undefined), '1s');
  assert.equal(shareCacheFor({ ...unset, storage: '/srv' }, undefined), 'off');
});

test('a deployment keeps its cache until the file names another', () => {
  assert.equal(shareCacheFor(unset, {}), 'off');
  assert.equal(shareCacheFor(unset, { shareCache: '1s' }), '1s');
  assert.equal(shareCacheFor({ ...unset, shareCache: '1s' }, {}), '1s');
  assert.equal(shareCacheFor({ ...unset, shareCache: 'off' }, { shareCache: '1s' }), 'off');
});

test('upgrade mentions the cache only if it is possible and nobody has chosen', () => {
  assert.match(shareCacheAdvice({ values: {} }).join(), /share-cache: 1s/);
  for (const values of [{ 'share-cache': 'off' }, { storage: '/srv' }]) assert.deepEqual(shareCacheAdvice({ values }), []);
  assert.deepEqual(shareCacheAdvice({ shareCache: '1s', values: {} }), []);
});

test("Jupyter's wait outlasts the cache by two ticks of a 100 Hz kernel, and the cache stays within its limit", () => {
  const source = readFileSync(join(import.meta.dirname, '../../../../image/python/src/regent_jupyter/container/name_cache.py'), 'utf8');
  assert.ok(Math.round(1_000 * Number(/^EXPIRY_S = ([\d.]+)$/m.exec(source)?.[1])) >= 1_000 * nameCacheSeconds + 20);
  assert.ok(1_000 * nameCacheSeconds < staleLimitMs);
});
