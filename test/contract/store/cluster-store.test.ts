/** Loading and erasing, in a real etcd. test/contract/ports/cluster-store.test.ts compares the store with the simulated one. */
import assert from 'node:assert/strict';
import { createServer, request } from 'node:http';
import { describe, test, type TestContext } from 'node:test';
import { createClusterStore } from '../../../src/adapters/store/cluster-store.ts';
import { closing, initialRoute, opening, parseRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import { defaultCommands } from '../../../src/domain/changes/operator-commands.ts';
import { rolloutPhases } from '../../../src/domain/changes/rollout.ts';
import { until, within } from '../../support/deadline.ts';
import { noEtcd, listening } from '../servers.ts';
import { longLeaseMs, useStoreParts } from './parts.ts';
import { acquireLease } from '../../support/daemon-lease.ts';

const unset = { replaces: null, address: null, containerId: null, hostKeyFingerprint: null, initialCluster: null };
const intent = { taskId: 't', slot: 0, incarnation: 1, agentId: 'a', hostname: 'h', etcdStarted: false, ...unset };
const spec = { image: 'node:1', cpusMillis: 1, memMillis: 1 };
const rollout = { id: 1, from: spec, to: spec, superseded: [], phase: rolloutPhases[0], reason: '' };
const commands = { isPaused: true, drained: ['agent1'], size: 3 };
const open = opening(initialRoute, { container: 't', address: '10.0.0.1', port: 8888 });
const empty = { frameworkId: null, names: [], commands: defaultCommands, intents: [], route: initialRoute };
const corrupt = { code: 'REGENT_STORE_CORRUPT' };
const deposed = { code: 'REGENT_DEPOSED' };

describe('the cluster store', { skip: noEtcd }, () => {
  const parts = useStoreParts();

  async function cluster(t: TestContext) {
    const { endpoints, clusterName, keyFile, other, key, signed, valueOf } = parts(t);
    const [etcd = ''] = endpoints as readonly string[];
    /** Each runs before one of the store's next transactions. */
    const meanwhile: (() => Promise<unknown>)[] = [];
    const link = createServer((incoming, outgoing) => {
      const forward = (): unknown =>
        incoming.pipe(request(etcd + incoming.url, { method: 'POST' }, (response) => response.pipe(outgoing)).on('error', () => undefined));
      void Promise.resolve(incoming.url === '/v3/kv/txn' && meanwhile.shift()?.()).then(forward);
    });
    const store = createClusterStore({ endpoints: [`http://127.0.0.1:${await listening(link)}`], clusterName, keyFile });
    t.after(() => store.close().then(() => link.close()));
    const restored: string[] = [];
    const activate = (): Promise<void> => acquireLease(store, { normalMs: longLeaseMs, onRestored: (keys) => void restored.push(...keys) });
    return {
      store,
      other,
      key,
      signed,
      meanwhile,
      activate,
      valueOf,
      erase: () => within('the store is erased', store.erase()),
      storedRoute: async () => parseRoute((await valueOf(key.route)) ?? ''),
      /** Writes what an earlier daemon left. */
      fill: async (): Promise<void> => {
        const values = { [key.frameworkId]: 'id', [key.names]: ['t'], [key.commands]: commands, [key.rollout]: rollout };
        for (const [path, value] of Object.entries({ ...values, [`${key.intents}t`]: intent }))
          await other.put(path, JSON.stringify(value));
        await other.put(key.route, signed(open));
      },
      /** Becomes active, runs `work`, and returns the keys that the audit after the first lease renewal restores. */
      restoredAfter: async (work: () => Promise<unknown>): Promise<readonly string[]> => {
        t.mock.timers.enable({ apis: ['setTimeout'] });
        await activate();
        await work();
        t.mock.timers.tick(longLeaseMs / 3);
        t.mock.timers.reset();
        await until('the audit restores keys', () => restored.length > 0);
        return restored.toSorted();
      },
    };
  }

  test('a standby loads and peeks at what is stored, or at the defaults', async (t) => {
    const { store, fill } = await cluster(t);
    assert.deepEqual(await store.load(), { generation: '0', ...empty });
    assert.deepEqual(await store.peek(), { route: initialRoute, commands: defaultCommands, intents: [] });
    await fill();
    const peeked = { route: open, commands, intents: [intent] };
    assert.deepEqual(await store.load(), { generation: '0', frameworkId: 'id', names: ['t'], rollout, ...peeked });
    assert.deepEqual(await store.peek(), peeked);
  });

  test("an intent under another task's key, intents without a framework id, and a newer format are refused", async (t) => {
    const { store, other, key, fill } = await cluster(t);
    await fill();
    await other.put(`${key.intents}other`, JSON.stringify(intent));
    await assert.rejects(store.load(), { ...corrupt, message: /intents\/other/ });
    await assert.rejects(store.peek(), corrupt);
    await Promise.all([other.delete(`${key.intents}other`), other.delete(key.frameworkId)]);
    await assert.rejects(store.load(), { ...corrupt, message: /framework-id is missing/ });
    await other.put(key.format, '99');
    await assert.rejects(store.load(), { code: 'REGENT_UNKNOWN_FORMAT' });
  });

  test('a forged route is not loaded, and only the active daemon closes it', async (t) => {
    const { store, other, key, activate } = await cluster(t);
    await other.put(key.route, JSON.stringify(open));
    await other.put(`${key.gateways}g`, JSON.stringify({ id: 'g', epoch: 4, state: 'open' }));
    assert.deepEqual([(await store.load()).route, (await store.peek()).route], [initialRoute, initialRoute]);
    await activate();
    const { route, generation } = await store.load();
    assert.deepEqual([route, BigInt(generation) > 0n], [{ epoch: 5, container: null }, true]);
  });

  test('what the active daemon has loaded is restored after another client deletes it', async (t) => {
    const { store, other, key, fill, restoredAfter } = await cluster(t);
    await fill();
    await other.put(`${key.secrets}s`, 'sealed');
    const keys = [key.route, key.frameworkId, `${key.intents}t`, key.names, key.commands, key.rollout, `${key.secrets}s`];
    const restored = await restoredAfter(async () => {
      await store.load();
      for (const path of keys) await other.delete(path);
    });
    assert.deepEqual(restored, keys);
  });

  test('erasing closes an open route, and leaves a closed or absent one as it is', async (t) => {
    const { store, fill, activate, erase, storedRoute } = await cluster(t);
    await activate();
    await erase();
    assert.equal(await storedRoute(), null);
    await fill();
    await erase();
    await erase();
    assert.deepEqual({ ...(await store.load()), generation: '' }, { ...empty, generation: '', route: closing(open) });
  });

  test('erasing is not hindered by a corrupt route, and closes one that is written meanwhile', async (t) => {
    const { other, key, signed, meanwhile, activate, erase, storedRoute } = await cluster(t);
    await activate();
    await other.put(key.route, '{');
    await erase();
    meanwhile.push(() => other.put(key.route, signed(open)));
    await erase();
    assert.deepEqual(await storedRoute(), closing(open));
  });

  test('erasing closes the last route even if another client has deleted or corrupted it', async (t) => {
    for (const isDeleted of [true, false]) {
      const { store, other, key, activate, erase, storedRoute } = await cluster(t);
      await activate();
      await store.replaceRoute(initialRoute, open);
      await (isDeleted ? other.delete(key.route) : other.put(key.route, '{'));
      await erase();
      assert.deepEqual(await storedRoute(), closing(open));
    }
  });

  test('a standby or a deposed daemon erases nothing', async (t) => {
    const { other, key, fill, activate, erase, valueOf } = await cluster(t);
    await assert.rejects(createClusterStore({ ...parts(t), endpoints: [] }).erase(), deposed);
    await fill();
    await activate();
    await other.delete(key.daemon);
    await other.put(key.daemon, 'other');
    await assert.rejects(erase(), deposed);
    assert.equal(await valueOf(key.frameworkId), '"id"');
  });

  test('what was erased is not restored', async (t) => {
    const { store, other, key, fill, restoredAfter, storedRoute } = await cluster(t);
    await fill();
    const restored = await restoredAfter(async () => {
      await store.load();
      await store.erase();
      await other.delete(key.route);
    });
    assert.deepEqual([restored, await storedRoute()], [[key.route], closing(open)]);
  });
});
