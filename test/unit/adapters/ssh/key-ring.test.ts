import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeKeyPair } from '../../../../src/adapters/ssh/key-ring.ts';

test('a public key that starts with a zero byte keeps it', () => {
  // One key in 256 does. The 32 bytes of the key follow the type's name and two lengths.
  for (let attempt = 0; attempt < 10_000; attempt++) {
    const key = Buffer.from(makeKeyPair('test').publicKey.split(' ')[1] ?? '', 'base64').subarray(19);
    assert.equal(key.length, 32);
    if (key[0] === 0) return;
  }
  assert.fail('no key started with a zero byte');
});
