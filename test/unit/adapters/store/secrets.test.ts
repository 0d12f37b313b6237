import assert from 'node:assert/strict';
import { createCipheriv, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { isBoundSecret, openSecret, sealSecret } from '../../../../src/adapters/store/secrets.ts';

const key = { bytes: randomBytes(32), isBound: true };
const otherKey = { bytes: randomBytes(32), isBound: false };
const place = { clusterName: 'demo', name: 'anything' };
const corrupt = { code: 'REGENT_SECRET_SPOILT' };

test('a secret opens only with its key, in its cluster and under its name', () => {
  const sealed = sealSecret(key, 'grüße', place);
  assert.ok(isBoundSecret(sealed));
  assert.equal(openSecret(key, sealed, place), 'grüße');
  assert.throws(() => openSecret(otherKey, sealed, place), { code: 'REGENT_KEY_FILE' });
  assert.throws(() => openSecret(key, sealed, { ...place, name: 'other' }), corrupt);
  assert.throws(() => openSecret(key, sealed, { ...place, clusterName: 'other' }), corrupt);
});

test('an unbound secret of an earlier release opens only until the key file is migrated', () => {
  const nonce = randomBytes(12);
  const cipher = createCipheriv('aes-256-gcm', key.bytes, nonce);
  const data = Buffer.concat([cipher.update('old'), cipher.final()]);
  const sealed = Buffer.concat([nonce, cipher.getAuthTag(), data]).toString('base64');
  assert.equal(openSecret({ ...key, isBound: false }, sealed, place), 'old');
  assert.throws(() => openSecret(key, sealed, place), corrupt);
  assert.throws(() => openSecret(otherKey, sealed, place), { code: 'REGENT_KEY_FILE' });
});

test('a secret with the wrong format for its name is refused', () => {
  const open = (name: string, secret: string): string => openSecret(key, sealSecret(key, secret, { ...place, name }), { ...place, name });
  const pair = { privateKey: '-----BEGIN OPENSSH PRIVATE KEY-----\n', publicKey: 'ssh-ed25519 AAAA' };
  for (const ring of [pair, { ...pair, next: pair, former: pair }])
    assert.equal(open('ssh-host-ca', JSON.stringify(ring)), JSON.stringify(ring));
  const wrong = [
    { privateKey: 'x' },
    { privateKey: 1 },
    { publicKey: 'ssh-rsa A' },
    { publicKey: [pair.publicKey] },
    { next: {} },
    { former: 1 },
  ];
  for (const change of wrong) assert.throws(() => open('ssh-host-ca', JSON.stringify({ ...pair, ...change })), corrupt);
  for (const name of ['ssh-host-ca', 'etcd-ca', 'jupyter-token'])
    for (const secret of ['not JSON', 'null', '{"certificate":"x","privateKey":"y"}']) assert.throws(() => open(name, secret), corrupt);
});
