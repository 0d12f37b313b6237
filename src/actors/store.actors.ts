/** Actors that read and write the daemon's state in the infra etcd. */
import type { NameTable } from '../domain/containers/naming.ts';
import type { StoredCommands } from '../domain/changes/operator-commands.ts';
import type { ClusterStore, LaunchIntent, StoredCluster } from '../ports/cluster-store.ts';
import { effect } from './effect.ts';

export function defineLoadClusterActor(store: ClusterStore) {
  return effect<StoredCluster, Record<string, never>>(() => store.load());
}

export function defineSaveFrameworkIdActor(store: ClusterStore) {
  return effect<void, { frameworkId: string | null }>(({ frameworkId }) => store.saveFrameworkId(frameworkId));
}

export function defineSaveCommandsActor(store: ClusterStore) {
  return effect<void, { commands: StoredCommands }>(({ commands }) => store.saveCommands(commands));
}

export function defineClearNamesActor(store: ClusterStore) {
  return effect<void, { names: NameTable }>(({ names }) => store.saveNames(names));
}

export function defineRecordIntentActor(store: ClusterStore) {
  return effect<void, { intent: LaunchIntent }>(({ intent }) => store.saveIntent(intent));
}
