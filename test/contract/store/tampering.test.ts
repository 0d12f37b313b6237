/** The assembled store while another client changes its keys. The other files of this folder cover its parts one by one. */
import assert from 'node:assert/strict';
import { createCipheriv } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, beforeEach, describe, test } from 'node:test';
import { createEtcdJsonClient, type EtcdJsonClient } from '../../../src/adapters/clients/etcd-json.ts';
import { createClusterStore } from '../../../src/adapters/store/cluster-store.ts';
import { deleteContainerState } from '../../../src/adapters/store/delete-container-state.ts';
import { RegentError } from '../../../src/domain/errors.ts';
import { closing, type GatewayReport } from '../../../src/domain/jupyter/jupyter-route.ts';
import type { ClusterStore, LaunchIntent } from '../../../src/ports/cluster-store.ts';
import { until } from '../../support/deadline.ts';
import { noEtcd, TestEtcd } from '../servers.ts';
import { acquireLease } from '../../support/daemon-lease.ts';

const intent = (taskId: string): LaunchIntent => ({
  taskId,
  slot: 0,
  incarnation: 1,
  agentId: 'a',
  hostname: 'h',
  replaces: null,
  address: null,
  containerId: null,
  hostKeyFingerprint: null,
  etcdStarted: false,
  initialCluster: null,
});
const code =
  (wanted: string) =>
  (error: unknown): boolean =>
    (error as { code?: unknown }).code === wanted;

describe('tampering with the keys in a real etcd', { skip: noEtcd }, () => {
  const key = (name: string): string => `/regent/contract/${name}`;
  let client: EtcdJsonClient;
  const folder = mkdtempSync(join(tmpdir(), 'regent-store-'));
  let etcd: TestEtcd;
  const newStore = (): ClusterStore =>
    createClusterStore({
      endpoints: [etcd.url],
      clusterName: 'contract',
      keyFile: join(folder, 'key'),
    });
  interface Daemon {
    readonly store: ClusterStore;
    readonly deposed: string[];
    readonly restored: string[];
  }
  const daemon = async (): Promise<Daemon> => {
    const store = newStore();
    const deposed: string[] = [];
    const restored: string[] = [];
    await acquireLease(store, {
      normalMs: 2_000,
      onDeposed: (why) => deposed.push(why),
      onRestored: (keys) => restored.push(...keys),
    });
    try {
      await store.load();
    } catch (error) {
      await store.close();
      throw error;
    }
    return { store, deposed, restored };
  };
  /** An active daemon that has stored a value under every kind of key. */
  const populatedDaemon = async (): Promise<Daemon> => {
    const created = await daemon();
    await created.store.saveFrameworkId('f');
    await created.store.saveIntent(intent('t'));
    await created.store.saveNames(['t', null, null]);
    const current = await created.store.readRoute();
    await created.store.replaceRoute(current, closing(current));
    assert.equal(await created.store.secret('token', () => Promise.resolve('secret')), 'secret');
    return created;
  };
  const everything = ['daemon', 'framework-id', 'intents/t', 'names', 'exposure', 'secrets/token'];
  before(async () => {
    etcd = await TestEtcd.start();
    client = createEtcdJsonClient([etcd.url]);
  });
  after(async () => {
    await etcd.stop();
    rmSync(folder, { recursive: true, force: true });
  });
  const valuesOf = (names: readonly string[]): Promise<unknown[]> =>
    Promise.all(names.map(async (name) => (await client.get(key(name)))?.value));

  test('the daemon restores and reports all deleted keys, and stays active', async () => {
    const { store, deposed, restored } = await populatedDaemon();
    const original = await valuesOf(everything);
    for (const name of everything) await client.delete(key(name));
    await until('all keys are restored', () => everything.every((name) => restored.includes(key(name))));
    assert.deepEqual(await valuesOf(everything), original);
    await store.saveIntent(intent('t'));
    assert.equal(await store.secret('token', () => Promise.resolve('another')), 'secret');
    assert.deepEqual(deposed, []);
    await store.close();
  });

  test('concurrent writes all succeed before the deleted keys are restored', async () => {
    const { store, deposed } = await populatedDaemon();
    for (const name of everything) await client.delete(key(name));
    await Promise.all(['u', 'v', 'w', 'x'].map((task) => store.saveIntent(intent(task))));
    for (const task of ['u', 'v', 'w', 'x']) await store.deleteIntent(task);
    assert.deepEqual(deposed, []);
    await store.close();
  });

  const tokenOf = (digit: string): Promise<string> => Promise.resolve(digit.repeat(64));
  const isCorruptSecretError =
    (name: string) =>
    (error: unknown): boolean => {
      assert.ok(error instanceof RegentError);
      assert.equal(error.code, 'REGENT_SECRET_SPOILT');
      assert.match(error.message, new RegExp(`the secret ${name} of contract .*${key(`secrets/${name}`)}`));
      assert.match(error.next ?? '', new RegExp(`etcdctl put ${key(`secrets/${name}`)}`));
      return true;
    };
  const forget = async (...names: readonly string[]): Promise<void> => {
    for (const name of names) await client.delete(key(`secrets/${name}`));
  };

  test('a secret that was copied over another is rejected by name', async () => {
    const store = newStore();
    await store.secret('jupyter-token', () => tokenOf('a'));
    await store.secret('jupyter-cookie', () => tokenOf('b'));
    await client.put(key('secrets/jupyter-token'), (await client.get(key('secrets/jupyter-cookie')))?.value ?? '');
    await assert.rejects(
      newStore().secret('jupyter-token', () => tokenOf('c')),
      isCorruptSecretError('jupyter-token'),
    );
    const sealed = (await client.get(key('secrets/jupyter-cookie')))?.value ?? '';
    for (const value of ['', 'rubbish', `${sealed.slice(0, -4)}AAA=`]) {
      await client.put(key('secrets/jupyter-cookie'), value);
      await assert.rejects(
        newStore().secret('jupyter-cookie', () => tokenOf('c')),
        isCorruptSecretError('jupyter-cookie'),
        value,
      );
    }
    await forget('jupyter-token', 'jupyter-cookie');
  });

  test("another cluster's secret of the same name is rejected", async () => {
    const options = { endpoints: [etcd.url], keyFile: join(folder, 'key') };
    await createClusterStore({ ...options, clusterName: 'other' }).secret('jupyter-token', () => tokenOf('a'));
    await client.put(key('secrets/jupyter-token'), (await client.get('/regent/other/secrets/jupyter-token'))?.value ?? '');
    await assert.rejects(
      newStore().secret('jupyter-token', () => tokenOf('c')),
      isCorruptSecretError('jupyter-token'),
    );
    await forget('jupyter-token');
  });

  test('a new daemon does not restore the old value of a secret that its predecessor replaced', async () => {
    const standby = newStore();
    const { store } = await populatedDaemon();
    assert.equal(await standby.secret('token', () => Promise.resolve('x')), 'secret');
    await store.replaceSecret('token', 'newer');
    await store.close();
    const restored: string[] = [];
    await acquireLease(standby, {
      normalMs: 2_000,
      onRestored: (keys) => restored.push(...keys),
    });
    await standby.load();
    await client.delete(key('secrets/token'));
    await until('the secret is restored', () => restored.includes(key('secrets/token')));
    assert.equal(await standby.secret('token', () => Promise.resolve('x')), 'newer');
    await standby.replaceSecret('token', 'secret');
    await standby.close();
  });

  describe('an unbound secret of an earlier release', () => {
    const oldKey = Buffer.alloc(32, 7);
    const keyFile = join(folder, 'old-key');
    const sealUnbound = (secret: string): string => {
      const nonce = Buffer.alloc(12, 1);
      const cipher = createCipheriv('aes-256-gcm', oldKey, nonce);
      const sealed = Buffer.concat([cipher.update(secret), cipher.final()]);
      return Buffer.concat([nonce, cipher.getAuthTag(), sealed]).toString('base64');
    };
    const open = (): ClusterStore => createClusterStore({ endpoints: [etcd.url], clusterName: 'old', keyFile });
    const put = (name: string, value: string): Promise<unknown> => client.put(`/regent/old/secrets/${name}`, value);
    const token = 'a'.repeat(64);
    const cookie = 'b'.repeat(64);
    const never = (): Promise<string> => assert.fail('an existing secret was regenerated');
    beforeEach(async () => {
      writeFileSync(keyFile, oldKey, { mode: 0o600 });
      await put('jupyter-token', sealUnbound(token));
      await put('jupyter-cookie', sealUnbound(cookie));
    });

    test('is migrated on first use, after which unbound values are rejected', async () => {
      assert.deepEqual(await Promise.all([open().secret('jupyter-token', never), open().secret('jupyter-cookie', never)]), [token, cookie]);
      for (const name of ['jupyter-token', 'jupyter-cookie'])
        assert.match((await client.get(`/regent/old/secrets/${name}`))?.value ?? '', /^bound:/);
      await put('jupyter-token', sealUnbound(cookie));
      await assert.rejects(open().secret('jupyter-token', never), code('REGENT_SECRET_SPOILT'));
    });

    test('is read by a read-only store, which migrates and creates nothing', async () => {
      const store = createClusterStore({ endpoints: [etcd.url], clusterName: 'old', keyFile, readOnly: true });
      const { keys } = await client.list('/regent/old/');
      assert.equal(await store.secret('jupyter-token', never), token);
      await assert.rejects(
        store.secret('new', () => Promise.resolve('x')),
        code('REGENT_NOT_UP'),
      );
      assert.deepEqual((await client.list('/regent/old/')).keys, keys);
      assert.deepEqual(readFileSync(keyFile), oldKey);
      rmSync(keyFile);
      await assert.rejects(store.secret('jupyter-token', never), code('REGENT_KEY_FILE'));
      assert.equal(existsSync(keyFile), false);
    });

    test('stays unchanged if the key file has a newer format', async () => {
      const newer = Buffer.concat([oldKey, Buffer.from('c')]);
      writeFileSync(keyFile, newer);
      await assert.rejects(open().secret('jupyter-token', never), code('REGENT_UNKNOWN_FORMAT'));
      assert.deepEqual(readFileSync(keyFile), newer);
    });

    test('stays unchanged if the store has a newer format', async (t) => {
      await client.put('/regent/old/format', '3');
      t.after(() => client.delete('/regent/old/format'));
      const { keys } = await client.list('/regent/old/');
      const refused = code('REGENT_UNKNOWN_FORMAT');
      await assert.rejects(open().secret('jupyter-token', never), refused);
      await assert.rejects(open().load(), refused);
      await assert.rejects(acquireLease(open()), refused);
      await assert.rejects(deleteContainerState([etcd.url], 'old', keyFile, false), refused);
      assert.deepEqual((await client.list('/regent/old/')).keys, keys);
      assert.deepEqual(readFileSync(keyFile), oldKey);
    });

    test('is rejected if it has the wrong format for its name', async () => {
      await put('jupyter-token', sealUnbound('{"privateKey":"-----BEGIN OPENSSH PRIVATE KEY-----"}'));
      await assert.rejects(open().secret('jupyter-cookie', never), code('REGENT_SECRET_SPOILT'));
    });

    test('is reported as a key file error, not as corruption, if the key is wrong', async () => {
      writeFileSync(keyFile, Buffer.alloc(32, 8), { mode: 0o600 });
      await assert.rejects(open().secret('jupyter-token', never), code('REGENT_KEY_FILE'));
      writeFileSync(keyFile, oldKey, { mode: 0o600 });
      assert.equal(await open().secret('jupyter-token', never), token);
      writeFileSync(keyFile, Buffer.alloc(32, 8), { mode: 0o600 });
      await assert.rejects(open().secret('jupyter-token', never), code('REGENT_KEY_FILE'));
    });
  });

  const stateKeys = ['framework-id', 'intents/t', 'names', 'exposure'];
  const invalidValues = ['', 'rubbish', '7', '{}', '[7]', 'null'];
  const corruptedBy = (value: string): string[] => stateKeys.filter((name) => name !== 'framework-id' || value !== 'null');

  test('the active daemon ignores and restores corrupted values', async () => {
    const { store, restored } = await populatedDaemon();
    const [original, route] = [await valuesOf(stateKeys), await store.readRoute()];
    for (const value of invalidValues) {
      restored.length = 0;
      for (const name of corruptedBy(value)) await client.put(key(name), value);
      assert.deepEqual(await store.readRoute(), route);
      await until(`"${value}" is replaced`, () => corruptedBy(value).every((name) => restored.includes(key(name))));
      assert.deepEqual(await valuesOf(stateKeys), original);
    }
    await store.close();
  });

  for (const name of stateKeys) {
    test(`a starting daemon rejects a corrupted ${name}, and names its key and the remedy`, async () => {
      const { store } = await populatedDaemon();
      const before = await client.get(key(name));
      await store.close();
      for (const value of invalidValues.filter((text) => corruptedBy(text).includes(name))) {
        await client.put(key(name), value);
        await assert.rejects(daemon(), (error: unknown) => {
          assert.ok(error instanceof RegentError);
          assert.equal(error.code, 'REGENT_STORE_CORRUPT');
          assert.match(error.message, new RegExp(key(name)));
          assert.match(error.next ?? '', new RegExp(`etcdctl put ${key(name)}`));
          return true;
        });
      }
      await client.put(key(name), before?.value ?? '');
    });
  }

  test("a route that was deleted while no daemon was active is closed above the gateways' epochs", async () => {
    await client.put(key('gateway/g'), JSON.stringify({ id: 'g', epoch: 70, state: 'open' } satisfies GatewayReport));
    await client.delete(key('exposure'));
    const { store } = await daemon();
    assert.deepEqual(await store.readRoute(), { epoch: 71, container: null });
    await store.close();
  });

  test('a corrupt lock key blocks the takeover until it is deleted', async () => {
    await client.put(key('daemon'), 'rubbish');
    await assert.rejects(daemon(), code('REGENT_STORE_CORRUPT'));
    await client.delete(key('daemon'));
    await (await daemon()).store.close();
  });
});
