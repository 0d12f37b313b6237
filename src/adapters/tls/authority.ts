/** Certificate authorities that Regent makes for its own programs, and certificates by them. */
import { createPrivateKey, createPublicKey, generateKeyPairSync, randomBytes, X509Certificate } from 'node:crypto';
import { makeCertificate, type CertificateContent } from '../../protocols/x509/certificate.ts';

/** Both PEM. */
export interface KeyedCertificate {
  readonly certificate: string;
  readonly privateKey: string;
}

/** What a program needs in order to connect, all PEM. */
export interface TlsAccess extends KeyedCertificate {
  /** Certificates of the authorities that the other side may have. */
  readonly authority: string;
}

export interface CertificateRequest extends Pick<CertificateContent, 'subject' | 'names'> {
  readonly uses: readonly ('server' | 'client')[];
  /** Milliseconds; as long as the authority's own where absent. */
  readonly livesMs?: number;
  /** Postpones the whole validity period. Default: 0. */
  readonly startsInMs?: number;
}

/** Clocks of several machines differ. */
const skewMs = 24 * 3_600_000;
/** RFC 5280 has this date for what never ends. */
const forever = '9999-12-31T23:59:59.000Z';

/** @param livesMs milliseconds; for ever where absent */
export function makeTlsAuthority(subject: string, livesMs?: number): KeyedCertificate {
  const pair = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const validBefore = livesMs === undefined ? forever : fromNow(livesMs);
  const certificate = makeCertificate(
    { subject, publicKey: pair.publicKey, serial: randomBytes(16), validAfter: fromNow(-skewMs), validBefore, uses: 'authority' },
    { subject, ...pair },
  );
  return { certificate, privateKey: pem(pair.privateKey) };
}

/** A certificate with a private key of its own. */
export function issueCertificate(
  authority: KeyedCertificate,
  { subject, names, uses, livesMs, startsInMs = 0 }: CertificateRequest,
): KeyedCertificate {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const issuer = new X509Certificate(authority.certificate);
  const certificate = makeCertificate(
    {
      subject,
      publicKey,
      serial: randomBytes(16),
      validAfter: fromNow(startsInMs - skewMs),
      validBefore: livesMs === undefined ? issuer.validToDate.toISOString() : fromNow(startsInMs + livesMs),
      uses,
      ...(names !== undefined && { names }),
    },
    {
      subject: issuer.subject.replace(/^CN=/, ''),
      publicKey: createPublicKey(authority.privateKey),
      privateKey: createPrivateKey(authority.privateKey),
    },
  );
  return { certificate, privateKey: pem(privateKey) };
}

const fromNow = (ms: number): string => new Date(Date.now() + ms).toISOString();
const pem = (key: ReturnType<typeof createPrivateKey>): string => key.export({ type: 'pkcs8', format: 'pem' }).toString();
