/** The certificate of `up --tls`, and the authority that makes browsers trust it. */
import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { issueCertificate, makeTlsAuthority } from '../adapters/tls/authority.ts';
import { UsageError, wordsOf } from '../domain/errors.ts';

export interface OwnCertificate {
  /** PEM, for browsers to trust; every account may read it. */
  readonly authority: string;
  readonly cert: string;
  readonly key: string;
}

const dayMs = 24 * 3600 * 1000;
/** Browsers take 825 days from an authority that their user added, and one of them is in the past. */
const livesMs = 824 * dayMs;
const renewedBeforeMs = 30 * dayMs;

/** Paths in a folder that need not be there yet. */
export function ownCertificate(folder: string): OwnCertificate {
  return { authority: join(folder, 'authority.pem'), cert: join(folder, 'certificate.pem'), key: join(folder, 'key.pem') };
}

/**
 * Makes the certificate where there is none for these names, or it is about to end.
 *
 * The authority signs this one certificate, and its key is not kept: with the machine's files no other address can be forged for
 * browsers that trust it. So a new certificate has a new authority, too.
 *
 * @param names DNS names and IPv4 addresses that it must have; it has those of the machine besides
 */
export function makeCertificate(folder: string, clusterName: string, names: readonly string[]): OwnCertificate {
  const own = ownCertificate(folder);
  if (isGood(own, names)) return own;
  const all = new Set([...names, 'localhost', '127.0.0.1', hostname().toLowerCase(), ...machineAddresses()]);
  const authority = makeTlsAuthority(`Regent ${clusterName}`, livesMs);
  const { certificate, privateKey } = issueCertificate(authority, {
    subject: `Jupyter of ${clusterName}`,
    names: [...all],
    uses: ['server'],
  });
  mkdirSync(folder, { recursive: true, mode: 0o755 });
  replaceFile(own.key, privateKey, 0o600);
  replaceFile(own.authority, authority.certificate, 0o644);
  replaceFile(own.cert, certificate, 0o644);
  return own;
}

/** @throws {UsageError} where the files of the user's cannot be read, or do not belong together */
export function checkCertificate(certFile: string, keyFile: string): void {
  try {
    createSecureContext({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
  } catch (cause) {
    throw new UsageError(`--tls-cert, --tls-key: ${wordsOf(cause)}`, {
      cause,
      next: 'Pass a certificate and its private key in PEM, or let Regent create them: --tls --unset tls-cert,tls-key.',
    });
  }
}

function isGood({ authority, cert, key }: OwnCertificate, names: readonly string[]): boolean {
  if (![authority, cert, key].every((file) => existsSync(file))) return false;
  const certificate = new X509Certificate(readFileSync(cert));
  return (
    certificate.validToDate.getTime() - Date.now() > renewedBeforeMs &&
    certificate.verify(new X509Certificate(readFileSync(authority)).publicKey) &&
    names.every((name) => (isIPv4(name) ? certificate.checkIP(name) : certificate.checkHost(name)) !== undefined)
  );
}

function machineAddresses(): readonly string[] {
  return Object.values(networkInterfaces()).flatMap((found) =>
    (found ?? []).filter(({ family, internal }) => family === 'IPv4' && !internal).map(({ address }) => address),
  );
}

function replaceFile(path: string, text: string, mode: number): void {
  writeFileSync(`${path}.new`, text, { mode });
  renameSync(`${path}.new`, path);
}
