/** The containers according to the store. Unlike the statechart's view, this is also current while the cluster is paused. */
import { createClusterStore } from '../adapters/store/cluster-store.ts';
import { infraEtcdFrom } from '../adapters/store/infra-etcd.ts';
import { hostOf } from '../domain/jupyter/jupyter-route.ts';
import type { Node } from '../ports/node-shell.ts';
import type { DaemonSettings } from './settings.ts';

export interface StoredNode extends Node {
  readonly slot: number;
  readonly fingerprint: string;
  /** Whether clients can be connected to its Jupyter. */
  readonly isRouted: boolean;
}

export function storedNodesReader(settings: DaemonSettings): () => Promise<readonly StoredNode[]> {
  // A load through the daemon's own store would reset its record of what it has written.
  const store = createClusterStore({
    endpoints: infraEtcdFrom(settings.infraEtcd, settings),
    clusterName: settings.name,
    keyFile: settings.keyFile,
    readOnly: true,
  });
  return async () => {
    const { intents, route } = await store.load();
    const routed = route.container !== null || route.drain === true ? hostOf(route)?.container : null;
    return intents.flatMap(({ taskId, slot, address, hostKeyFingerprint: fingerprint }) =>
      address === null || fingerprint === null ? [] : { taskId, slot, address, fingerprint, isRouted: taskId === routed },
    );
  };
}
