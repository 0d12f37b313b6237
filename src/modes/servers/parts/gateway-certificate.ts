/** The certificate that browsers see. All gateways serve the same one, so it stays valid wherever the floating address moves. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { createBrowserSeries, isUsable, type BrowserSeries } from '../../../adapters/tls/series.ts';
import { UsageError, errorMessageOf } from '../../../domain/errors.ts';
import { controlHosts, settingsOf, type Deployment, type Secrets } from '../deployment.ts';
import type { HostFile, PartContext } from '../part.ts';
import type { HostPaths } from '../paths.ts';
import { seriesFile } from './certificate-files.ts';
import { gatewayFolder } from './gateway-account.ts';
import { secretOf } from './support.ts';

const secretPrefix = 'gateway-certificate/';

/** The chain and its key in one file, so that they are replaced together. */
export const gatewayPem = (paths: HostPaths): string => join(gatewayFolder(paths), 'https.pem');

const hasUserCertificate = ({ values }: Deployment): boolean => values['tls-cert'] !== undefined || values['tls-key'] !== undefined;
const hostAddresses = (deployment: Deployment): readonly string[] => controlHosts(deployment).map(({ address }) => address);

/** What users connect to, the preferred name first. Replacing a host must not change these, because a new name needs a new CA. */
export function publicNames(deployment: Deployment): readonly string[] {
  const names = [...(settingsOf(deployment).hostNames ?? []), ...(deployment.floatingAddress === null ? [] : [deployment.floatingAddress])];
  return names.length > 0 ? names : hostAddresses(deployment);
}

const storedSeries = (secrets: Secrets): readonly BrowserSeries[] =>
  Object.keys(secrets)
    .filter((name) => name.startsWith(secretPrefix))
    .map((_, k) => JSON.parse(secretOf(secrets, `${secretPrefix}${k}`)) as BrowserSeries);

function findSeries(deployment: Deployment, secrets: Secrets): BrowserSeries | undefined {
  if (hasUserCertificate(deployment)) return undefined;
  const names = publicNames(deployment);
  return storedSeries(secrets).findLast(({ authority, series }) => series.some((pair) => isUsable(pair, authority, names)));
}

/** The CA for browsers to import, in PEM; `null` with the user's own certificate. */
export const browserAuthority = (deployment: Deployment, secrets: Secrets): string | null =>
  findSeries(deployment, secrets)?.authority ?? null;

function userPem(secrets: Secrets): string {
  const [cert = '', key = ''] = ['tls-cert', 'tls-key'].map((flag) => Buffer.from(secrets[`file/${flag}`] ?? '', 'base64').toString());
  try {
    if (cert === '' || key === '') throw new Error('one of them is missing or empty');
    if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) throw new Error('the key does not match the certificate');
  } catch (cause) {
    throw new UsageError(`tls-cert, tls-key: ${errorMessageOf(cause)}`, {
      cause,
      next: 'Give a certificate and its unencrypted key in PEM, or neither.',
    });
  }
  return cert === key ? cert : `${cert.trimEnd()}\n${key}`;
}

/** @throws {UsageError} if the user's certificate is unusable */
export function createGatewaySecrets(deployment: Deployment, existing: Secrets): Secrets {
  if (hasUserCertificate(deployment)) {
    const { validToDate } = new X509Certificate(userPem(existing));
    if (validToDate.getTime() > Date.now()) return {};
    throw new UsageError(`tls-cert: the certificate expired at ${validToDate.toISOString()}`, { next: 'Renew it, then deploy again.' });
  }
  if (findSeries(deployment, existing) !== undefined) return {};
  const names = [...new Set([...publicNames(deployment), ...hostAddresses(deployment), 'localhost', '127.0.0.1'])];
  return { [`${secretPrefix}${storedSeries(existing).length}`]: JSON.stringify(createBrowserSeries(deployment.name, names)) };
}

/** The user's certificate is stored as a series of one, so that both kinds are installed in the same way. */
export function certificateFiles({ deployment, secrets, paths }: PartContext): readonly HostFile[] {
  const own = findSeries(deployment, secrets);
  return [
    { path: seriesFile(gatewayPem(paths)), content: JSON.stringify(own?.series ?? [{ certificate: userPem(secrets), privateKey: '' }]) },
    ...(own === undefined ? [] : [{ path: join(gatewayFolder(paths), 'authority.pem'), content: own.authority, mode: 0o644 }]),
  ];
}
