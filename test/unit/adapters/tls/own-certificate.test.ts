import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { makeCertificate, renewCertificate } from '../../../../src/adapters/tls/own-certificate.ts';

const dayMs = 86_400_000;
const read = (file: string): X509Certificate => new X509Certificate(readFileSync(file));

function create(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'regent-tls-'));
  t.after(() => rmSync(folder, { recursive: true }));
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  return { folder, ...makeCertificate(folder, 'ops', ['lab.example.org', '192.0.2.7']) };
}

test('for twenty years, renewal keeps a certificate that the first CA signed and browsers accept', (t) => {
  const { cert, key, authority } = create(t);
  const trusted = read(authority);
  for (let day = 0; day < 20 * 365; day += 25) {
    t.mock.timers.tick(25 * dayMs);
    assert.notEqual(renewCertificate(cert, 'ops'), 'replaced');
    const current = read(cert);
    const [fromMs, toMs] = [current.validFromDate.getTime(), current.validToDate.getTime()];
    assert.ok(fromMs < Date.now() && toMs > Date.now() + 30 * dayMs, `day ${day}`);
    assert.ok(toMs - fromMs <= 825 * dayMs && toMs <= trusted.validToDate.getTime());
    assert.ok(current.verify(trusted.publicKey) && current.checkPrivateKey(createPrivateKey(readFileSync(key))));
  }
});

test("the CA's key is in no file, and only the owner can read the other keys", (t) => {
  const { folder, authority } = create(t);
  const keys = readdirSync(folder).flatMap((name) => {
    const text = readFileSync(join(folder, name), 'utf8').replaceAll('\\n', '\n');
    const found = text.match(/-----BEGIN PRIVATE[^]+?END PRIVATE KEY-----/g) ?? [];
    if (found.length > 0) assert.equal(statSync(join(folder, name)).mode & 0o077, 0);
    return found;
  });
  assert.ok(keys.length > 0 && keys.every((key) => !read(authority).checkPrivateKey(createPrivateKey(key))));
});

test('a renewal that was interrupted between key and certificate is completed', (t) => {
  const { cert, key } = create(t);
  const old = readFileSync(cert);
  t.mock.timers.tick(800 * dayMs);
  renewCertificate(cert, 'ops');
  writeFileSync(cert, old);
  assert.equal(renewCertificate(cert, 'ops'), 'renewed');
  assert.ok(read(cert).checkPrivateKey(createPrivateKey(readFileSync(key))));
});

test('the certificate of an earlier release stays until it is due, then gets a new CA and keeps its names', (t) => {
  const { folder, cert, authority } = create(t);
  rmSync(join(folder, 'renewals.json'));
  assert.equal(renewCertificate(cert, 'ops'), 'unchanged');
  t.mock.timers.tick(800 * dayMs);
  assert.equal(renewCertificate(cert, 'ops'), 'replaced');
  assert.ok(read(cert).verify(read(authority).publicKey));
  assert.ok(read(cert).checkHost('lab.example.org') && read(cert).checkIP('192.0.2.7'));
});

test('a certificate from another issuer is never overwritten', (t) => {
  const { cert } = create(t);
  const before = readFileSync(cert);
  t.mock.timers.tick(900 * dayMs);
  renewCertificate(cert, 'other');
  assert.deepEqual(readFileSync(cert), before);
});
