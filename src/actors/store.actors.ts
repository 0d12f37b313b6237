/** Actors that read and write the daemon's state in the infra etcd. */
import type { NameTable } from '../domain/containers/naming.ts';
import type { StoredCommands } from '../domain/changes/operator-commands.ts';
import type { ClusterStore, StoredCluster } from '../ports/cluster-store.ts';
import { effect } from './effect.ts';

export function defineStoreActors(store: ClusterStore) {
  return {
    loadCluster: effect<StoredCluster, Record<string, never>>(() => store.load()),
    saveFrameworkId: effect<void, { frameworkId: string | null }>(({ frameworkId }) => store.saveFrameworkId(frameworkId)),
    saveCommands: effect<void, { commands: StoredCommands }>(({ commands }) => store.saveCommands(commands)),
    clearNames: effect<void, { names: NameTable }>(({ names }) => store.saveNames(names)),
  };
}
