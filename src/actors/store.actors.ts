/** Actors that read and write the daemon's state in the infra etcd. */
import { fromCallback, type AnyEventObject } from 'xstate';
import { createEvent, type RegentEvent } from '../domain/events/catalog.ts';
import type { NameTable } from '../domain/containers/naming.ts';
import type { StoredCommands } from '../domain/changes/operator-commands.ts';
import type { ClusterStore, LaunchIntent, StoredCluster } from '../ports/cluster-store.ts';
import { effect } from './effect.ts';

/**
 * Defines the actors for the daemon lease. `acquireLease` acquires the daemon lease. `watchLease` reports its loss, even one that occurred
 * before the watch started.
 */
export function defineDaemonLeaseActors(store: ClusterStore, mayRegain = (): boolean => false) {
  let deposedBecause: string | null = null;
  let onDeposed: (why: string) => void = () => undefined;
  let report: (event: RegentEvent) => void = () => undefined;
  return {
    acquireLease: effect<void, Record<string, never>>((_, signal) =>
      store.acquireLease({
        signal,
        onDeposed: (why) => {
          deposedBecause = why;
          onDeposed(why);
        },
        onRestored: (paths) => report(createEvent('store.keys_restored', { paths })),
        mayRegain,
        onRegained: () => report(createEvent('daemon.lease_regained', {})),
      }),
    ),
    watchLease: fromCallback<AnyEventObject, Record<string, never>, AnyEventObject>(({ sendBack }) => {
      onDeposed = (why) => sendBack({ type: 'daemon.deposed', why });
      if (deposedBecause !== null) onDeposed(deposedBecause);
      report = (event) => sendBack({ type: 'decision', ...event });
      return () => {
        report = () => undefined;
        onDeposed = () => undefined;
      };
    }),
  };
}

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
