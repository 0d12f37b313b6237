/** Stored CAs keep working only if names and key identifiers are encoded as earlier releases encoded them. */
import assert from 'node:assert/strict';
import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { makeCertificate } from '../../../../src/protocols/x509/certificate.ts';

const contents = {
  authority: { subject: 'etcd of test', uses: 'authority' },
  member: { subject: 'test-s0-g1-i1', uses: ['server', 'client'], names: ['10.60.0.1', '10.60.0.1.etcd'] },
  anonymous: { subject: '', uses: ['client'] },
} as const;
const fixture = new URL('../../../fixtures/certificates/ebfde5d.json', import.meta.url);
const released = JSON.parse(readFileSync(fixture, 'utf8')) as Record<keyof typeof contents, string>;

/** The first element of the outer sequence. Both have a header of four bytes. */
const signedPart = ({ raw }: X509Certificate): string => raw.toString('hex', 4, 8 + raw.readUInt16BE(6));

for (const kind of ['authority', 'member', 'anonymous'] as const)
  test(`the ${kind} certificate has the same signed bytes as in ebfde5d`, () => {
    const old = new X509Certificate(released[kind]);
    const signer = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const pem = makeCertificate(
      {
        ...contents[kind],
        publicKey: old.publicKey,
        serial: Buffer.from(old.serialNumber, 'hex'),
        validAfter: old.validFromDate.toISOString(),
        validBefore: old.validToDate.toISOString(),
      },
      { subject: contents.authority.subject, publicKey: new X509Certificate(released.authority).publicKey, privateKey: signer.privateKey },
    );
    assert.equal(signedPart(new X509Certificate(pem)), signedPart(old));
    assert.ok(new X509Certificate(pem).verify(signer.publicKey));
  });
