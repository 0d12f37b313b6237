/**
 * The certificate of `up --tls`. Its CA signs a series of certificates with consecutive validity, and then its key is discarded. Renewal
 * therefore keeps the CA that browsers trust, and no file on the host can sign for another site.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { issueCertificate, makeTlsAuthority, type KeyedCertificate } from './authority.ts';

/** Paths of PEM files. */
export interface OwnCertificate {
  /** World-readable, for browsers to import. */
  readonly authority: string;
  readonly cert: string;
  readonly key: string;
}

const dayMs = 24 * 3600 * 1000;
/** Browsers accept 825 days from a private CA, and certificates are backdated by one. */
const lifetimeMs = 824 * dayMs;
const renewBeforeMs = 30 * dayMs;
const stepMs = lifetimeMs - 2 * renewBeforeMs;
const seriesLength = 10;

export function ownCertificate(folder: string): OwnCertificate {
  return { authority: join(folder, 'authority.pem'), cert: join(folder, 'certificate.pem'), key: join(folder, 'key.pem') };
}

const seriesFile = (folder: string): string => join(folder, 'renewals.json');
const authorityName = (clusterName: string): string => `Regent ${clusterName}`;

/**
 * Creates or renews the certificate if necessary.
 *
 * @param names DNS names and IPv4 addresses that it must cover; a new certificate also covers those of this host
 */
export function makeCertificate(folder: string, clusterName: string, names: readonly string[]): OwnCertificate {
  ensureCertificate(folder, clusterName, names);
  return ownCertificate(folder);
}

/** `replaced`: the series is used up, or an earlier release created none, so clients must import a new CA. */
export type Renewal = 'unchanged' | 'renewed' | 'replaced';

/** Renews the certificate in its last 30 days. Never touches one that Regent did not issue for this cluster. */
export function renewCertificate(certFile: string, clusterName: string): Renewal {
  const folder = dirname(certFile);
  if (certFile !== ownCertificate(folder).cert) return 'unchanged';
  const { issuer, subjectAltName = '' } = new X509Certificate(readFileSync(certFile));
  if (issuer !== `CN=${authorityName(clusterName)}`) return 'unchanged';
  const names = [...subjectAltName.matchAll(/(?:DNS|IP Address):([^,]+)/g)].map(([, name = '']) => name);
  return ensureCertificate(folder, clusterName, names);
}

/** After an interruption between two files, the next call completes the work. */
function ensureCertificate(folder: string, clusterName: string, names: readonly string[]): Renewal {
  const own = ownCertificate(folder);
  const authority = readIfPresent(own.authority);
  if (isUsable({ certificate: readIfPresent(own.cert), privateKey: readIfPresent(own.key) }, authority, names)) return 'unchanged';
  const next = readSeries(folder).find((candidate) => isUsable(candidate, authority, names));
  const { certificate, privateKey } = next ?? createSeries(folder, clusterName, names);
  replaceFile(own.key, privateKey, 0o600);
  replaceFile(own.cert, certificate, 0o644);
  return next === undefined ? 'replaced' : 'renewed';
}

/** @returns the first certificate */
function createSeries(folder: string, clusterName: string, required: readonly string[]): KeyedCertificate {
  const names = [...new Set([...required, 'localhost', '127.0.0.1', hostname().toLowerCase(), ...hostAddresses()])];
  const authority = makeTlsAuthority(authorityName(clusterName), seriesLength * lifetimeMs);
  const issue = (k: number): KeyedCertificate =>
    issueCertificate(authority, {
      subject: `Jupyter of ${clusterName}`,
      names,
      uses: ['server'],
      startsInMs: k * stepMs,
      livesMs: lifetimeMs,
    });
  const first = issue(0);
  const later = Array.from({ length: seriesLength - 1 }, (_, k) => issue(k + 1));
  mkdirSync(folder, { recursive: true, mode: 0o755 });
  replaceFile(seriesFile(folder), JSON.stringify([first, ...later]), 0o600);
  replaceFile(ownCertificate(folder).authority, authority.certificate, 0o644);
  return first;
}

function readSeries(folder: string): readonly KeyedCertificate[] {
  const text = readIfPresent(seriesFile(folder));
  try {
    return [...(JSON.parse(text) as KeyedCertificate[])];
  } catch {
    return [];
  }
}

function isUsable(pair: KeyedCertificate, authority: string, names: readonly string[]): boolean {
  try {
    const certificate = new X509Certificate(pair.certificate);
    // The start of validity is not checked: a clock that is behind at boot must not cost the CA.
    return (
      certificate.validToDate.getTime() - Date.now() > renewBeforeMs &&
      certificate.checkPrivateKey(createPrivateKey(pair.privateKey)) &&
      certificate.verify(new X509Certificate(authority).publicKey) &&
      names.every((name) => (isIPv4(name) ? certificate.checkIP(name) : certificate.checkHost(name)) !== undefined)
    );
  } catch {
    return false;
  }
}

function hostAddresses(): readonly string[] {
  return Object.values(networkInterfaces()).flatMap((found) =>
    (found ?? []).filter(({ family, internal }) => family === 'IPv4' && !internal).map(({ address }) => address),
  );
}

function readIfPresent(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}

function replaceFile(path: string, text: string, mode: number): void {
  const staged = `${path}.${process.pid}.new`;
  writeFileSync(staged, text, { mode, flush: true });
  renameSync(staged, path);
}
