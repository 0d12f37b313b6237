import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { noEtcd } from '../servers.ts';
import { useStoreParts } from './parts.ts';

describe('fenced writes', { skip: noEtcd }, () => {
  const parts = useStoreParts();
  const deposed = { code: 'REGENT_DEPOSED' };
  async function active(t: TestContext) {
    const daemon = parts(t);
    await daemon.acquire();
    await daemon.writes.write([{ put: daemon.key.names, value: '["a"]' }]);
    return daemon;
  }

  test('a repair changes and reports nothing if the store is intact', async (t) => {
    const { writes, other, prefix, key, reported } = await active(t);
    await other.put(key.commands, 'corrupt, but never read or written by this daemon');
    await other.put(key.names, '["valid"]');
    const intact = await other.list(prefix);
    await writes.restore();
    assert.deepEqual(await other.list(prefix), intact);
    assert.deepEqual(reported, { deposed: [], restored: [] });
  });

  test('deleted, corrupt and exchanged values are restored, but not those that the daemon deleted', async (t) => {
    const { writes, other, key, reported, valueOf } = await active(t);
    const [secret, intent] = [`${key.secrets}s`, `${key.intents}t`];
    await writes.write([key.frameworkId, secret, intent].map((put) => ({ put, value: '"x"' })));
    await writes.write([{ delete: intent }]);
    await Promise.all([other.delete(key.names), other.put(key.frameworkId, '{'), other.put(secret, 'other')]);
    await writes.restore();
    assert.deepEqual(await Promise.all([key.names, key.frameworkId, secret, intent].map(valueOf)), ['["a"]', '"x"', '"x"', undefined]);
    assert.deepEqual(reported.restored, [key.names, key.frameworkId, secret]);
  });

  test("a repair does not undo the daemon's own concurrent write or deletion", async (t) => {
    for (const value of ['["b"]', undefined]) {
      const { writes, other, key, reported, valueOf, before } = await active(t);
      await other.delete(key.names);
      before('transaction', () => writes.write([value === undefined ? { delete: key.names } : { put: key.names, value }]));
      await writes.restore();
      assert.deepEqual([await valueOf(key.names), reported.restored], [value, []]);
    }
  });

  test('a repair stops quietly when the lock is lost', async (t) => {
    for (const call of ['list', 'transaction'] as const) {
      const { writes, other, key, lock, valueOf, before } = await active(t);
      await writes.write([{ put: key.frameworkId, value: '"id"' }]);
      await Promise.all([other.delete(key.names), other.delete(key.frameworkId)]);
      before(call, () => lock.release());
      await writes.restore();
      assert.deepEqual([await valueOf(key.names), await valueOf(key.frameworkId)], [undefined, undefined]);
    }
  });

  test('a lock key that was deleted or overwritten is restored once, whatever else is corrupt or foreign', async (t) => {
    for (const isDeleted of [true, false]) {
      const { writes, other, key, lock, reported, valueOf } = await active(t);
      const { holder } = lock.require();
      await (isDeleted ? other.delete(key.daemon) : other.put(key.daemon, 'garbage'));
      await Promise.all([other.put(key.names, '{'), other.put(`${key.gateways}g`, '{}')]);
      const found = await Promise.all([writes.verifyLockAndList(), writes.verifyLockAndList()]);
      assert.ok(found.every((keys) => keys !== null));
      await writes.write([{ put: key.frameworkId, value: '"id"' }]);
      assert.deepEqual([await valueOf(key.daemon), reported], [holder, { deposed: [], restored: [key.daemon] }]);
    }
  });

  test('a restored lock key is reported even if a concurrent check sees it first', async (t) => {
    const { writes, other, key, reported, before } = await active(t);
    await other.delete(key.daemon);
    before('get', () => writes.verifyLockAndList());
    assert.notEqual(await writes.verifyLockAndList(), null);
    assert.deepEqual(reported, { deposed: [], restored: [key.daemon] });
  });

  test('a write succeeds if its lock key was deleted, or has come back under another revision', async (t) => {
    for (const isBack of [false, true]) {
      const { writes, other, key, lock, valueOf } = await active(t);
      await other.delete(key.daemon);
      if (isBack) await other.put(key.daemon, lock.require().holder);
      await writes.write([{ put: key.names, value: '["b"]' }]);
      assert.equal(await valueOf(key.names), '["b"]');
    }
  });

  test('a daemon is deposed if another one holds the lock, or has written since the lock key was deleted', async (t) => {
    const intent = { taskId: 't', slot: 0, incarnation: 1, agentId: 'a', hostname: '', etcdStarted: false };
    const unset = { replaces: null, address: null, containerId: null, hostKeyFingerprint: null };
    for (const [name, value] of Object.entries({
      daemon: '{}',
      'framework-id': '"id"',
      'intents/t': JSON.stringify({ ...intent, ...unset }),
    })) {
      const { writes, other, key, prefix, reported, valueOf } = await active(t);
      await other.delete(key.daemon);
      await other.put(prefix + name, value);
      await assert.rejects(writes.write([{ put: key.names, value: '["b"]' }]), deposed);
      assert.deepEqual([await valueOf(key.names), reported.deposed.length], ['["a"]', 1]);
    }
  });

  test('the lock is not restored over a daemon that takes it first, nor after it was given up', async (t) => {
    const overtaken = await active(t);
    await overtaken.other.delete(overtaken.key.daemon);
    overtaken.before('transaction', () => overtaken.other.put(overtaken.key.daemon, 'other'));
    assert.equal(await overtaken.writes.verifyLockAndList(), null);
    assert.equal(await overtaken.valueOf(overtaken.key.daemon), 'other');

    for (const call of ['list', 'get'] as const) {
      const { writes, other, key, lock, before } = await active(t);
      await other.delete(key.daemon);
      before(call, () => lock.lose('lapsed'));
      assert.deepEqual([await writes.verifyLockAndList(), lock.charge], [null, null]);
    }
  });
});
