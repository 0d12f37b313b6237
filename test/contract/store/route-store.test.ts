import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { closing, initialRoute, opening, parseRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import { noEtcd } from '../servers.ts';
import { useStoreParts } from './parts.ts';

describe('the stored route', { skip: noEtcd }, () => {
  const parts = useStoreParts();
  const changed = { code: 'REGENT_EXPOSURE_CHANGED' };
  const open = opening(initialRoute, { container: 'a', address: '10.0.0.1', port: 8888 });
  const closed = closing(open);
  async function opened(t: TestContext) {
    const daemon = parts(t);
    await daemon.acquire();
    await daemon.route.replaceRoute(initialRoute, open);
    return { ...daemon, stored: async () => parseRoute((await daemon.valueOf(daemon.key.route)) ?? '') };
  }

  test('only the next epoch replaces the expected one, and repeating a write changes nothing', async (t) => {
    const { route, other, key, stored } = await opened(t);
    const written = await other.get(key.route);
    await route.replaceRoute(initialRoute, open);
    await assert.rejects(route.replaceRoute(initialRoute, closed), changed);
    await assert.rejects(route.replaceRoute(open, closing(closed)), changed);
    assert.deepEqual(await other.get(key.route), written);
    await route.replaceRoute(open, closed);
    assert.deepEqual(await stored(), closed);
  });

  test('the active daemon writes what it reads, which fences a delayed write; another one only reads', async (t) => {
    const { route, other, key, reported, clusterName } = await opened(t);
    const written = await other.get(key.route);
    const standby = parts(t, clusterName);
    assert.deepEqual(await standby.route.readRoute(), open);
    await assert.rejects(standby.route.replaceRoute(initialRoute, open), { code: 'REGENT_DEPOSED' });
    assert.deepEqual(await other.get(key.route), written);
    assert.deepEqual(await route.readRoute(), open);
    assert.notEqual((await other.get(key.route))?.modRevision, written?.modRevision);
    assert.deepEqual(reported.restored, []);
  });

  test('a route that was deleted, corrupted, forged or replayed is restored by the next read', async (t) => {
    const { route, other, key, reported, signed, stored, clusterName } = await opened(t);
    for (const value of [null, '{', JSON.stringify(closed), signed(initialRoute)]) {
      await (value === null ? other.delete(key.route) : other.put(key.route, value));
      assert.deepEqual([await route.readRoute(), await stored(), reported.restored.splice(0)], [open, open, [key.route]]);
    }
    await other.put(key.route, JSON.stringify(closed));
    assert.deepEqual(await parts(t, clusterName).route.readRoute(), initialRoute);
  });

  test('the first read of an empty store reports no repair', async (t) => {
    const { route, acquire, reported } = parts(t);
    await acquire();
    assert.deepEqual([await route.readRoute(), reported.restored], [initialRoute, []]);
  });

  test('a write replaces a deleted route, but not one that was written meanwhile', async (t) => {
    const { route, other, key, signed, stored } = await opened(t);
    await other.delete(key.route);
    await route.replaceRoute(open, closed);
    assert.deepEqual(await stored(), closed);
    await other.put(key.route, signed(closed));
    await assert.rejects(route.replaceRoute(closed, closing(closed)), changed);
    assert.deepEqual(await stored(), closed);
  });

  test('a write that fails for another reason is not repeated', async (t) => {
    const { route, other, key, stored, before } = await opened(t);
    await other.delete(key.route);
    before('transaction', () => Promise.reject(new Error('down')));
    await assert.rejects(route.replaceRoute(open, closed), { code: 'REGENT_STORE_UNREACHABLE' });
    assert.equal(await stored(), null);
  });

  test('a write that finds the lock key deleted restores it for the next attempt', async (t) => {
    const { route, other, key, stored } = await opened(t);
    await other.delete(key.daemon);
    await assert.rejects(route.replaceRoute(open, closed), changed);
    await route.replaceRoute(open, closed);
    assert.deepEqual(await stored(), closed);
  });

  test('a lost route is closed above the highest epoch of any gateway', async (t) => {
    const { route, other, key, acquire, valueOf } = parts(t);
    await acquire();
    assert.deepEqual([await route.closeLostRoute(), await valueOf(key.route)], [initialRoute, undefined]);
    for (const epoch of [7, 3]) await other.put(key.gateways + epoch, JSON.stringify({ id: 'g', epoch, state: 'open' }));
    assert.deepEqual(await route.closeLostRoute(), { epoch: 8, container: null });
    assert.deepEqual(parseRoute((await valueOf(key.route)) ?? ''), { epoch: 8, container: null });
  });
});
