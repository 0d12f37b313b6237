/** The TLS certificate that `up` creates unless the user supplies one. */
import { join } from 'node:path';
import { makeCertificate, ownCertificate } from '../../../adapters/tls/own-certificate.ts';
import { parseInspect, parseListen, type Settings } from '../../../domain/settings.ts';
import { clusterPaths } from '../description.ts';

/** The certificate of the CA that `up` created; `null` without TLS, or with the user's own certificate. */
export function authorityFileOf(settings: Settings): string | null {
  return hasOwnCertificate(settings) ? ownCertificate(certificateFolder(settings.name)).authority : null;
}

export const certificateFolder = (name: string): string => join(clusterPaths(name).state, 'tls');

/** Whether the certificate is the one that `up` creates, rather than the user's. */
export function hasOwnCertificate({ name, tls, tlsCert }: Settings): boolean {
  return tls && (tlsCert === undefined || tlsCert === ownCertificate(certificateFolder(name)).cert);
}

export function certificateFor({ name, hostNames = [], listen, inspect }: Settings): Pick<Settings, 'tlsCert' | 'tlsKey'> {
  // The wildcard address is not a name that clients connect to.
  const addresses = [parseListen(listen), parseInspect(inspect)].flatMap((to) =>
    to === null || to.address === '0.0.0.0' ? [] : [to.address],
  );
  const { cert, key } = makeCertificate(certificateFolder(name), name, [...hostNames, ...addresses]);
  return { tlsCert: cert, tlsKey: key };
}
