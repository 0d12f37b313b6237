import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { makeKeyPair } from '../../../../src/adapters/ssh/key-ring.ts';

/** An ed25519 public key of this many bytes, in OpenSSH's format. */
function publicKeyOf(length: number): string {
  const fields = [Buffer.from('ssh-ed25519'), Buffer.alloc(length, 1)];
  return `ssh-ed25519 ${Buffer.concat(fields.flatMap((field) => [Buffer.from([0, 0, 0, field.length]), field])).toString('base64')} test`;
}

test('a generated key that is unreadable or lacks a byte is discarded', (t) => {
  const generated = ['unreadable', publicKeyOf(31), publicKeyOf(32)];
  const keygen = createRequire(import.meta.url)('ssh2/lib/keygen.js') as { generateKeyPairSync: () => object };
  t.mock.method(keygen, 'generateKeyPairSync', () => ({
    private: '',
    public: generated.shift() ?? assert.fail('no key was accepted'),
  }));
  assert.equal(makeKeyPair('test').publicKey, publicKeyOf(32));
});
