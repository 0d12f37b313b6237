import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { publicKeyOf, publicKeyText, readSigned, signingKey, signJson } from '../../../src/protocols/signed-json.ts';
import { law } from '../../support/laws.ts';

const key = signingKey(Buffer.alloc(32), 'one');
const publicKey = publicKeyOf(publicKeyText(key));
const json = '{"epoch":7,"container":null}';
const signed = signJson(key, '/a', json);

law(
  'signed JSON verifies, but not at another place, with another key, or with one character changed',
  fc.property(fc.nat(signed.length - 1), fc.constantFrom('0', 'a', '"', '}', '{', ','), (at, letter) => {
    assert.equal(readSigned(publicKey, '/a', signed), json);
    assert.equal(readSigned(publicKey, '/b', signed), null);
    assert.equal(readSigned(createPublicKey(signingKey(Buffer.alloc(32), 'two')), '/a', signed), null);
    const changed = `${signed.slice(0, at)}${letter}${signed.slice(at + 1)}`;
    if (changed !== signed) assert.equal(readSigned(publicKey, '/a', changed), null);
  }),
);

test('unsigned or malformed JSON and invalid public keys are rejected', () => {
  for (const text of ['', json, 'null', '{"signature":""}']) assert.equal(readSigned(publicKey, '/a', text), null);
  assert.equal(publicKeyText(key).length, 43);
  for (const text of ['', 'x', 'KEY']) assert.throws(() => publicKeyOf(text));
});
