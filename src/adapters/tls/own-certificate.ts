/**
 * The certificate of `up --tls`. Its CA signs a series of certificates with consecutive validity, and then its key is discarded. Renewal
 * therefore keeps the CA that browsers trust, and no file on the host can sign for another site.
 */
import { X509Certificate } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { readCachedFile } from '../../util/file-cache.ts';
import { replaceFile } from '../../util/files.ts';
import { tryJson } from '../../util/json.ts';
import type { KeyedCertificate } from './authority.ts';
import { authorityName, createBrowserSeries, isUsable } from './series.ts';

/** Paths of PEM files. */
export interface OwnCertificate {
  /** World-readable, for browsers to import. */
  readonly authority: string;
  readonly cert: string;
  readonly key: string;
}

export function ownCertificate(folder: string): OwnCertificate {
  return { authority: join(folder, 'authority.pem'), cert: join(folder, 'certificate.pem'), key: join(folder, 'key.pem') };
}

const seriesFile = (folder: string): string => join(folder, 'renewals.json');

/**
 * Creates or renews the certificate if necessary.
 *
 * @param names DNS names and IPv4 addresses that it must cover; a new certificate also covers those of this host
 */
export function makeCertificate(folder: string, clusterName: string, names: readonly string[]): OwnCertificate {
  ensureCertificate(folder, clusterName, names);
  return ownCertificate(folder);
}

/** `replaced`: the series is used up, or the stored certificate has none, so clients must import a new CA. */
export type Renewal = 'unchanged' | 'renewed' | 'replaced';

/** Renews the certificate in its last 30 days. Never touches one that Regent did not issue for this cluster. */
export function renewCertificate(certFile: string, clusterName: string): Renewal {
  const folder = dirname(certFile);
  if (certFile !== ownCertificate(folder).cert) return 'unchanged';
  const { issuer, subjectAltName = '' } = new X509Certificate(readCachedFile(certFile).content);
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
  save(own.key, privateKey, 0o600);
  save(own.cert, certificate, 0o644);
  return next === undefined ? 'replaced' : 'renewed';
}

/** @returns the first certificate */
function createSeries(folder: string, clusterName: string, required: readonly string[]): KeyedCertificate {
  const names = [...new Set([...required, 'localhost', '127.0.0.1', hostname().toLowerCase(), ...hostAddresses()])];
  const { authority, series } = createBrowserSeries(clusterName, names);
  mkdirSync(folder, { recursive: true, mode: 0o755 });
  save(seriesFile(folder), JSON.stringify(series), 0o600);
  save(ownCertificate(folder).authority, authority, 0o644);
  return series[0];
}

function readSeries(folder: string): readonly KeyedCertificate[] {
  const series = tryJson(readIfPresent(seriesFile(folder)));
  return Array.isArray(series) ? (series as KeyedCertificate[]) : [];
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

const save = (path: string, text: string, mode: number): void =>
  replaceFile(path, text, { mode, flush: true, suffix: `.${process.pid}.new` });
