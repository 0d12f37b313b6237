/**
 * Issues X.509 certificates (RFC 5280) in this process, so that a CA's private key is never in a file. Keys are P-256, and signatures ECDSA
 * with SHA-256. The encoder is the schema layer of `@peculiar/x509`, which is synchronous and needs half the memory of the whole library.
 */
import { createHash, sign, X509Certificate, type KeyObject } from 'node:crypto';
import { createRequire } from 'node:module';
import type * as Asn1 from '@peculiar/asn1-schema';
import type * as X509 from '@peculiar/asn1-x509';
import { isIpv4 } from '../../util/ipv4.ts';

export interface CertificateContent {
  /** The common name. Different CAs must not share one. */
  readonly subject: string;
  readonly publicKey: KeyObject;
  /** 16 random bytes. */
  readonly serial: Buffer;
  /** ISO 8601, as from `toISOString`. Fractions of a second are dropped. */
  readonly validAfter: string;
  readonly validBefore: string;
  /** The key usage: signing other certificates, or TLS server or client authentication. */
  readonly uses: 'authority' | readonly ('server' | 'client')[];
  /** Subject alternative names: DNS names and IPv4 addresses. A server that checks a client's names admits it only from these. */
  readonly names?: readonly string[];
}

export interface Issuer {
  readonly subject: string;
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

const require = createRequire(import.meta.url);

/** Loaded on first use: most processes that import this module never issue a certificate. */
const libraries = (): { asn1: typeof Asn1; x509: typeof X509 } => ({
  asn1: require('@peculiar/asn1-schema') as typeof Asn1,
  x509: require('@peculiar/asn1-x509') as typeof X509,
});

const oids = { ecdsaWithSha256: '1.2.840.10045.4.3.2', commonName: '2.5.4.3' };

/** @returns PEM */
export function makeCertificate(content: CertificateContent, issuer: Issuer): string {
  const { asn1, x509 } = libraries();
  const { subject, publicKey, serial, validAfter, validBefore } = content;
  const signatureAlgorithm = new x509.AlgorithmIdentifier({ algorithm: oids.ecdsaWithSha256 });
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    // A serial number must be positive and have no leading zero.
    serialNumber: Uint8Array.of(0x40 | ((serial[0] ?? 0) & 0x3f), ...serial.subarray(1)).buffer,
    signature: signatureAlgorithm,
    issuer: distinguishedName(issuer.subject),
    validity: Object.assign(new x509.Validity(), { notBefore: new x509.Time(validAfter), notAfter: new x509.Time(validBefore) }),
    subject: distinguishedName(subject),
    subjectPublicKeyInfo: asn1.AsnConvert.parse(spki(publicKey), x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions(extensionsOf(content, issuer)),
  });
  const signature = sign('sha256', Buffer.from(asn1.AsnConvert.serialize(tbsCertificate)), issuer.privateKey);
  const certificate = new x509.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue: Uint8Array.from(signature).buffer });
  return new X509Certificate(Buffer.from(asn1.AsnConvert.serialize(certificate))).toString();
}

function extensionsOf({ publicKey, uses, names = [] }: CertificateContent, issuer: Issuer): X509.Extension[] {
  const { asn1, x509 } = libraries();
  const extension = (extnID: string, value: unknown, critical = false): X509.Extension =>
    new x509.Extension({ extnID, critical, extnValue: new asn1.OctetString(asn1.AsnConvert.serialize(value)) });
  const purposes = { server: x509.id_kp_serverAuth, client: x509.id_kp_clientAuth };
  const alternativeNames = names.map((name) => new x509.GeneralName(isIpv4(name) ? { iPAddress: name } : { dNSName: name }));
  const keyIdentifier = new x509.KeyIdentifier(keyId(issuer.publicKey));
  return [
    extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(keyId(publicKey))),
    extension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier })),
    ...(uses === 'authority'
      ? [
          extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true, pathLenConstraint: 0 }), true),
          extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.keyCertSign), true),
        ]
      : [
          extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature), true),
          extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(uses.map((use) => purposes[use]))),
        ]),
    ...(names.length === 0 ? [] : [extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(alternativeNames))]),
  ];
}

/** Always a UTF8String, as in stored CAs: etcd compares issuer names byte by byte. */
function distinguishedName(commonName: string): X509.Name {
  const { x509 } = libraries();
  const attribute = new x509.AttributeTypeAndValue({ type: oids.commonName, value: new x509.AttributeValue({ utf8String: commonName }) });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

const spki = (key: KeyObject): Buffer => key.export({ type: 'spki', format: 'der' });

/** Must stay equal to the identifier in stored CAs, or OpenSSL does not find the issuer. */
const keyId = (key: KeyObject): ArrayBuffer => Uint8Array.from(createHash('sha256').update(spki(key)).digest().subarray(0, 20)).buffer;
