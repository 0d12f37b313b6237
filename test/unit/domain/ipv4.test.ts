import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isIpv4, isWithin, parseNetwork } from '../../../src/util/ipv4.ts';

test('octal, hexadecimal, short and IPv6 forms are not IPv4 addresses', () => {
  for (const text of ['010.0.0.1', '0x0a.0.0.1', '10.1', '167772161', '10.0.0.256', '10.0.0.1.', ' 10.0.0.1', '::ffff:10.0.0.1', ''])
    assert.deepEqual([isIpv4(text), parseNetwork(`${text}/8`), isWithin(text, '0.0.0.0/0')], [false, null, false], text);
});

test('a network has no host bits, and a prefix of at most 32', () => {
  assert.deepEqual(parseNetwork('255.1.2.3/8'), { base: 0xff_00_00_00, bits: 8 });
  assert.deepEqual(parseNetwork('10.0.0.1'), { base: 0x0a_00_00_01, bits: 32 });
  for (const text of ['10.0.0.0/33', '10.0.0.0/', '10.0.0.0/8/8', '10.0.0.0/-1']) assert.equal(parseNetwork(text), null, text);
});
