/** Reads the daemon's settings and store on a control host, without the daemon. */
import { createClusterStore } from '../../../adapters/store/cluster-store.ts';
import { infraEtcdFrom } from '../../../adapters/store/infra-etcd.ts';
import { daemonSettings, type DaemonSettings } from '../../../daemon/settings.ts';
import type { Placement } from '../part.ts';
import type { ClusterStore } from '../../../ports/cluster-store.ts';
import { gatherSettings } from '../../../config/sources.ts';

export async function withStore<T>({ paths }: Placement, read: (store: ClusterStore, settings: DaemonSettings) => Promise<T>): Promise<T> {
  const settings = daemonSettings(gatherSettings({ config: paths.daemonConfig }, {}, { isGenerated: true }));
  const { name: clusterName, keyFile, infraEtcd } = settings;
  const store = createClusterStore({ endpoints: infraEtcdFrom(infraEtcd, settings), clusterName, keyFile, readOnly: true });
  try {
    return await read(store, settings);
  } finally {
    await store.close();
  }
}

/** Reads Jupyter's token. The fallback never runs, because a read-only store rejects instead of creating a missing secret. */
export const readToken = (store: ClusterStore): Promise<string> => store.secret('jupyter-token', () => Promise.resolve(''));

export const storedToken = (placement: Placement): Promise<string> => withStore(placement, readToken);
