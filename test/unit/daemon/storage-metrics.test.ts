import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storageCollector, type ReplicaReading } from '../../../src/daemon/metrics/storage.ts';
import { Scrape } from '../../../src/util/metrics-registry.ts';

async function samplesOf(readings: readonly ReplicaReading[] | null): Promise<readonly string[]> {
  const scrape = new Scrape('c');
  (await storageCollector(async () => readings)())(scrape);
  return (await scrape.text()).replaceAll(/,?cluster="c",?/g, '').match(/(?<=^regent_storage_).*/gm) ?? [];
}

test('the replica of an unreachable host is offline, and the fullest store gives the space', async () => {
  const samples = await samplesOf([
    { host: 'a', replica: { isOnline: true, pendingHeals: 7 }, space: { totalBytes: 200, freeBytes: 130 } },
    { host: 'b', replica: { isOnline: false, pendingHeals: 0 }, space: { totalBytes: 100, freeBytes: 30 } },
    { host: 'c', replica: null, space: null },
  ]);
  assert.deepEqual(samples, [
    'replica_online{host="a"} 1',
    'replica_online{host="b"} 0',
    'replica_online{host="c"} 0',
    'heal_pending_entries{host="a"} 7',
    'size_bytes{} 100',
    'free_bytes{} 30',
  ]);
});

test('a folder has no storage metrics', async () => {
  assert.deepEqual(await samplesOf(null), []);
});
