/** How the programs of a host reach the infra etcd: the deployed one, or the site's own. */
import { join } from 'node:path';
import type { EtcdAccess } from '../../../adapters/clients/etcd-json.ts';
import { infraClientUrl, type InfraUser } from '../../../host/infra-etcd.ts';
import { settingsOf, type Deployment } from '../deployment.ts';
import type { Placement } from '../part.ts';
import type { HostPaths } from '../paths.ts';
import { tlsFiles } from './certificates.ts';
import { gatewayFolder } from './gateway-account.ts';
import { nearestControlHosts } from './support.ts';

export type InfraEtcdAccess = EtcdAccess & { readonly endpoints: readonly string[] };

export const usesSiteEtcd = ({ values }: Deployment): boolean => values['infra-etcd'] !== undefined;

export const loginFile = (paths: HostPaths, user: InfraUser): string =>
  user === 'gateway' ? join(gatewayFolder(paths), 'etcd-login') : join(paths.config, 'etcd-logins', user);

function access(placement: Placement, pem: string, login?: string): InfraEtcdAccess {
  const site = settingsOf(placement.deployment);
  if (site.infraEtcd !== undefined)
    return {
      endpoints: site.infraEtcd,
      ca: site.infraEtcdCa,
      cert: site.infraEtcdCert,
      key: site.infraEtcdKey,
      login: site.infraEtcdLogin,
    };
  const endpoints = nearestControlHosts(placement).map(({ meshAddress }) => infraClientUrl(meshAddress));
  return { endpoints, ca: tlsFiles(placement.paths).ca, cert: pem, key: pem, login };
}

/** For a client of the JSON API, which logs in with a password. Only control hosts have other users than `calico`. */
export function infraEtcdAccess(placement: Placement, user: InfraUser): InfraEtcdAccess {
  return access(placement, tlsFiles(placement.paths)[user === 'gateway' ? 'gatewayClient' : 'client'], loginFile(placement.paths, user));
}

/** For a gRPC client, whose certificate names the user. */
export function certifiedEtcdAccess(placement: Placement, user: 'calico' | 'root'): InfraEtcdAccess {
  return access(placement, tlsFiles(placement.paths)[user]);
}
