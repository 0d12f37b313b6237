import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusalOf, refusalOfName } from '../../../../src/domain/egress/decision.ts';
import { destinationOf } from '../../../../src/domain/egress/rules.ts';

const closed = ['10.60.0.0/16', '198.51.100.7'];
const isAllowed = (egress: string, authority: string, ...resolved: string[]): boolean =>
  refusalOf(destinationOf(`http://${authority}`) ?? assert.fail(authority), resolved, { entries: egress.split(','), closed }) === null;
const everything = 'internet,a.test,0.0.0.0/0,::/0';

test('a list allows exactly its names, subdomains, ports and addresses', () => {
  const list = 'pypi.org,*.example.org,git.test:22,10.1.0.0/16,[fd00::1]:443';
  for (const authority of ['pypi.org', 'PyPI.org.:8443', 'a.example.org', 'a.b.example.org', 'git.test:22', '10.1.2.3', '[fd00:0::1]:443'])
    assert.ok(isAllowed(list, authority, '10.9.9.9'), authority);
  for (const authority of ['a.pypi.org', 'xpypi.org', 'pypi.org.test', 'example.org', 'xexample.org', 'git.test', '10.2.0.1', '[fd00::1]'])
    assert.ok(!isAllowed(list, authority, '10.1.2.3'), authority);
});

test('none and direct allow nothing, not even hosts of those names', () => {
  for (const egress of ['none', 'direct']) for (const host of ['pypi.org', egress]) assert.ok(!isAllowed(egress, host, '203.0.113.1'));
});

test('an unlisted name is refused before it is looked up', () => {
  assert.notEqual(refusalOfName({ host: 'secret.a.test', port: 80 }, { entries: ['a.test', '0.0.0.0/0'], closed }), null);
});

test('internet covers private addresses only if they or their name are listed', () => {
  assert.ok(isAllowed('internet', 'a.test', '203.0.113.1', '2001:db8::1', '64:ff9b::cb00:7101'));
  for (const address of ['10.1.2.3', '172.16.0.1', '192.168.1.1', '100.64.0.1', 'fd12::1', '::ffff:10.1.2.3', '64:ff9b::a01:203']) {
    assert.ok(!isAllowed('internet', 'a.test', '203.0.113.1', address), address);
    assert.ok(isAllowed('internet,a.test', 'a.test', address), address);
  }
  assert.ok(isAllowed('internet,10.1.0.0/16', 'a.test', '10.1.2.3'));
});

test('no value opens a name that has one closed address', () => {
  const addresses = [
    ['127.0.0.1', '127.9.9.9', '0.0.0.0', '169.254.169.254', '224.0.0.1', '255.255.255.255', '100.100.100.200', '168.63.129.16'],
    ['::', '::1', 'fe80::1', 'fe80::1%eth0', 'ff02::1', 'fd00:ec2::254', '::ffff:169.254.169.254', '::7f00:1', '64:ff9b::a9fe:a9fe'],
    ['2002:7f00:1::', '10.60.3.4', '::ffff:10.60.3.4', '198.51.100.7', '64:ff9b::c633:6407'],
  ].flat();
  assert.ok(isAllowed(everything, 'a.test', '203.0.113.1'));
  for (const address of addresses) assert.ok(!isAllowed(everything, 'a.test', '203.0.113.1', address), address);
});

test('no spelling opens a closed address', () => {
  const spellings = [
    ['2130706433', '0x7f000001', '0177.0.0.1', '127.1', '0', '127.0.0.1.', '%31%32%37.0.0.1', '①②⑦.0.0.1', 'a.test@127.0.0.1'],
    ['0xa9.0xfe.0xa9.0xfe', '169.254.43518', '[::ffff:127.0.0.1]', '[0:0:0:0:0:ffff:a9fe:a9fe]', '[::]', '012.60.0.1'],
  ].flat();
  for (const authority of spellings) assert.ok(!isAllowed(everything, authority), authority);
});

test('a malformed request has no destination', () => {
  for (const url of ['/', 'ftp://a.test', 'http://', 'http://a.test:0', 'http://a.test:65536', 'http://a..test', 'http://[fe80::1%25lo]'])
    assert.equal(destinationOf(url), null, url);
});
