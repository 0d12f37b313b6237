import { openEtcdAuthority, type EtcdAuthority } from '../../../adapters/etcd/authority.ts';
import { openAuthority, type Authority } from '../../../adapters/ssh/authority.ts';
import { createClusterStore } from '../../../adapters/store/cluster-store.ts';
import { RegentError } from '../../../domain/errors.ts';
import type { ClusterStore } from '../../../ports/cluster-store.ts';
import { hint } from '../../../domain/hint.ts';
import { formatOf, readDescription, type LocalCluster } from '../description.ts';
import { keyPath } from './cluster-files.ts';
import { upgradeRequired } from './earlier-release.ts';

/** The store of a local cluster, for commands. Only the daemon creates or migrates the key file and the secrets. */
export function openReadOnlyStore({ name, infraEtcd }: LocalCluster): ClusterStore {
  return createClusterStore({ endpoints: infraEtcd, clusterName: name, keyFile: keyPath(name), readOnly: true });
}

/** Reads the cluster's SSH certificate authorities. Rejects instead of creating missing ones. */
export function readAuthority(clusterName: string, store: ClusterStore): Promise<Authority> {
  return openAuthority(clusterName, onlyRead(clusterName, store));
}

export function readEtcdAuthority(clusterName: string, store: ClusterStore): Promise<EtcdAuthority> {
  const cluster = readDescription(clusterName);
  if (cluster !== null && formatOf(cluster) === 1) return Promise.reject(upgradeRequired(clusterName));
  return openEtcdAuthority(clusterName, onlyRead(clusterName, store));
}

function onlyRead(clusterName: string, store: ClusterStore): ClusterStore {
  const none = (): Promise<never> =>
    Promise.reject(
      new RegentError('REGENT_NOT_UP', `${clusterName} has no certificate authorities yet`, { next: `Run ${hint('up', clusterName)}.` }),
    );
  return { ...store, secret: (secret) => store.secret(secret, none) };
}
