/** A local cluster's store, for commands. It also stands in for the API if the daemon is down. */
import { openEtcdAuthority, type EtcdAuthority } from '../../../adapters/etcd/authority.ts';
import { openAuthority, type Authority } from '../../../adapters/ssh/authority.ts';
import { createClusterStore } from '../../../adapters/store/cluster-store.ts';
import { RegentError } from '../../../domain/errors.ts';
import type { ClusterStore } from '../../../ports/cluster-store.ts';
import { hint } from '../../../domain/hint.ts';
import type { LocalCluster } from '../description.ts';
import { keyPath, readClusterFiles } from './cluster-files.ts';
import { grantLogin, type LoginGrant } from '../../../adapters/ssh/operator-login.ts';
import type { NamedContainer } from '../../../domain/containers/find-container.ts';
import { nameAt } from '../../../domain/containers/naming.ts';

/** Opens the cluster's store for reading. Only the daemon creates or migrates the key file and the secrets. */
export function openReadOnlyStore({ name, infraEtcd }: LocalCluster): ClusterStore {
  return createClusterStore({ endpoints: infraEtcd, clusterName: name, keyFile: keyPath(name), readOnly: true });
}

/** Reads Jupyter's token from the store. Any account that can read the key file may have it. */
export async function readToken(cluster: LocalCluster, keyFile: string): Promise<string> {
  const store = createClusterStore({ endpoints: cluster.infraEtcd, clusterName: cluster.name, keyFile, readOnly: true });
  return store.secret('jupyter-token', () =>
    Promise.reject(new RegentError('REGENT_NOT_UP', 'the cluster has no token yet', { next: 'Run `./regent up`.' })),
  );
}

/** Reads the cluster's SSH certificate authorities. Rejects instead of creating missing ones. */
export function readAuthority(clusterName: string, store: ClusterStore): Promise<Authority> {
  return openAuthority(clusterName, onlyRead(clusterName, store));
}

export function readEtcdAuthority(clusterName: string, store: ClusterStore): Promise<EtcdAuthority> {
  return openEtcdAuthority(clusterName, onlyRead(clusterName, store));
}

function onlyRead(clusterName: string, store: ClusterStore): ClusterStore {
  const none = (): Promise<never> =>
    Promise.reject(
      new RegentError('REGENT_NOT_UP', `${clusterName} has no certificate authorities yet`, { next: `Run ${hint('up', clusterName)}.` }),
    );
  return { ...store, secret: (secret) => store.secret(secret, none) };
}

export function storedTokens(name: string): Promise<{ jupyter: string; inspector: string; control: string | null }> {
  const missing = (): Promise<never> =>
    Promise.reject(new RegentError('REGENT_NOT_UP', `${name} has no tokens yet`, { next: 'Run `./regent up`.' }));
  return withStore(name, async (store) => ({
    jupyter: await store.secret('jupyter-token', missing),
    inspector: await store.secret('inspector-token', missing),
    control: readClusterFiles(name).settings['allow-control'] === 'true' ? await store.secret('control-token', missing) : null,
  }));
}

export async function storedContainers(name: string): Promise<readonly NamedContainer[]> {
  const { intents, names } = await withStore(name, (store) => store.load());
  return intents.map(({ taskId, address }) => ({
    taskId,
    address,
    name: names.includes(taskId) ? nameAt(name, names.indexOf(taskId)) : null,
  }));
}

export function grantLoginFromStore(name: string, publicKey: string, user: string): Promise<LoginGrant> {
  return withStore(name, async (store) => grantLogin(await readAuthority(name, store), publicKey, user));
}

async function withStore<T>(name: string, read: (store: ClusterStore) => Promise<T>): Promise<T> {
  const store = openReadOnlyStore(readClusterFiles(name).cluster);
  try {
    return await read(store);
  } finally {
    await store.close();
  }
}
