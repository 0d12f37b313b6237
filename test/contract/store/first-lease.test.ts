/** A daemon becomes active under a long lease, and exchanges it for the short one once its renewals are punctual. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { until } from '../../support/deadline.ts';
import { noEtcd } from '../servers.ts';
import { useStoreParts } from './parts.ts';

const leases = { normalMs: 3_000, firstMs: 9_000 };
const shortenedWithinMs = 60_000;

describe('the first lease', { skip: noEtcd }, () => {
  const parts = useStoreParts(leases);
  const isShortened = async ({ other, key }: ReturnType<typeof parts>): Promise<boolean> =>
    (await other.keepAlive((await other.get(key.daemon))?.lease ?? '0')).ttlSeconds === leases.normalMs / 1_000;

  test('outlasts work that blocks the new daemon for longer than the short lease', async (t) => {
    const { acquire, lock, writes, key, valueOf } = parts(t);
    await acquire();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_500);
    assert.equal(lock.isHeld(), true);
    await writes.write([{ put: key.names, value: 'written' }]);
    assert.equal(await valueOf(key.names), 'written');
  });

  describe('later', { concurrency: true }, () => {
    test('is exchanged without a change of the holder, and the release then frees the lock', async (t) => {
      const daemon = parts(t);
      const { acquire, lock, writes, key, other, reported } = daemon;
      await acquire();
      const first = await other.get(key.daemon);
      await until('the lease is short', () => isShortened(daemon), shortenedWithinMs, 100);
      const second = await other.get(key.daemon);
      assert.deepEqual([second?.value, second?.createRevision], [first?.value, first?.createRevision]);
      await other.revokeLease(first?.lease ?? '0');
      await writes.restore();
      assert.deepEqual([lock.isHeld(), reported], [true, { deposed: [], restored: [] }]);
      await lock.release();
      assert.equal(await other.get(key.daemon), null);
    });

    test('is exchanged even if the first attempt fails', async (t) => {
      const daemon = parts(t);
      await daemon.acquire();
      daemon.before('transaction', () => Promise.reject(new Error('no response')));
      await until('the lease is short', () => isShortened(daemon), shortenedWithinMs, 100);
      assert.deepEqual([daemon.lock.isHeld(), daemon.reported.deposed], [true, []]);
    });

    test('deposes the daemon in time if the key stays attached to it', async (t) => {
      const { acquire, etcd, lock, key, other, reported } = parts(t);
      await acquire();
      t.mock.method(etcd, 'transaction', () => Promise.reject(new Error('no response')));
      await until('the key expires', async () => (await other.get(key.daemon)) === null, shortenedWithinMs, 20);
      assert.equal(lock.isHeld(), false);
      await until('the daemon is deposed', () => reported.deposed.length === 1);
    });

    test('is revoked by a release during the exchange', async (t) => {
      const { acquire, etcd, lock, key, other } = parts(t);
      await acquire();
      const attempts = t.mock.method(etcd, 'transaction', () => Promise.reject(new Error('no response')));
      await until('the exchange begins', () => attempts.mock.callCount() > 0, shortenedWithinMs);
      await lock.release();
      assert.equal(await other.get(key.daemon), null);
    });
  });
});
