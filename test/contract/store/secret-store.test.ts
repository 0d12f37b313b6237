import assert from 'node:assert/strict';
import { createCipheriv, randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { describe, test, type TestContext } from 'node:test';
import { readKeyFile } from '../../../src/adapters/store/key-file.ts';
import { createSecretStore } from '../../../src/adapters/store/secret-store.ts';
import { isBoundSecret, sealSecret } from '../../../src/adapters/store/secrets.ts';
import { within } from '../../support/deadline.ts';
import { noEtcd } from '../servers.ts';
import { useStoreParts } from './parts.ts';

const bytes = randomBytes(32);

/** As key file format 1 stored a secret. */
function sealUnbound(secret: string): string {
  const nonce = randomBytes(12);
  const cipher = createCipheriv('aes-256-gcm', bytes, nonce);
  const data = Buffer.concat([cipher.update(secret), cipher.final()]);
  return Buffer.concat([nonce, cipher.getAuthTag(), data]).toString('base64');
}

describe('the stored secrets', { skip: noEtcd }, () => {
  const parts = useStoreParts();

  /** With a key file of format 1. */
  function secrets(t: TestContext, readOnly = false) {
    const daemon = parts(t);
    const keyFile = `${daemon.keyFile}-${daemon.clusterName}`;
    writeFileSync(keyFile, bytes, { mode: 0o600 });
    const store = createSecretStore({ ...daemon, keyFile, readOnly }, daemon.writes);
    return {
      ...daemon,
      store,
      path: `${daemon.key.secrets}s`,
      sealed: (secret: string): string => sealSecret({ bytes, isBound: true }, secret, { clusterName: daemon.clusterName, name: 's' }),
      isMigrated: (): boolean => readKeyFile(keyFile).isBound,
      read: (created = 'new') =>
        within(
          'the secret',
          store.secret('s', () => Promise.resolve(created)),
        ),
    };
  }

  test('a secret is created once, and outlasts the deletion of its key', async (t) => {
    const { other, path, read } = secrets(t);
    assert.deepEqual([await read('first'), await read('second')], ['first', 'first']);
    await other.delete(path);
    assert.equal(await read('third'), 'first');
  });

  test('a secret that another daemon creates first is kept', async (t) => {
    const { other, path, sealed, before, read } = secrets(t);
    before('transaction', () => other.put(path, sealed('theirs')));
    assert.equal(await read(), 'theirs');
  });

  test('an audit during a replacement does not bring the old secret back', async (t) => {
    const { store, etcd, writes, reported, acquire, read } = secrets(t);
    await acquire();
    await read('old');
    const transaction = etcd.transaction.bind(etcd);
    t.mock.method(etcd, 'transaction', transaction).mock.mockImplementationOnce(async (compares, operations) => {
      const revision = await transaction(compares, operations);
      await writes.restore();
      return revision;
    });
    await store.replaceSecret('s', 'replaced');
    assert.deepEqual([await read(), reported.restored], ['replaced', []]);
  });

  test('the migration binds every secret, also one that changes meanwhile, and then marks the key file', async (t) => {
    const { other, path, before, read, valueOf, isMigrated } = secrets(t);
    await other.put(path, sealUnbound('old'));
    before('transaction', () => other.put(path, sealUnbound('changed')));
    assert.deepEqual([await read(), isBoundSecret((await valueOf(path)) ?? ''), isMigrated()], ['changed', true, true]);
  });

  test('a read-only store migrates and creates nothing', async (t) => {
    const { other, path, read, valueOf, isMigrated } = secrets(t, true);
    await assert.rejects(read(), { code: 'REGENT_NOT_UP' });
    const stored = sealUnbound('old');
    await other.put(path, stored);
    assert.deepEqual([await read(), await valueOf(path), isMigrated()], ['old', stored, false]);
  });

  test('a store of a newer format is left unchanged', async (t) => {
    const { other, key, path, read, valueOf, isMigrated } = secrets(t);
    await other.put(key.format, '99');
    await assert.rejects(read(), { code: 'REGENT_UNKNOWN_FORMAT' });
    assert.deepEqual([await valueOf(path), isMigrated()], [undefined, false]);
  });
});
