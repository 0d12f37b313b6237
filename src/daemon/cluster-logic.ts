/** Provides the cluster statechart with the real adapters and the settings. */
import { setTimeout as delay } from 'node:timers/promises';
import { createActor, type Actor, type ActorOptions } from 'xstate';
import { diskWaitReader, probeFolder, writeProbe } from '../adapters/disk-waits.ts';
import { readLoadCounters } from '../adapters/load-counters.ts';
import { createJobStore } from '../adapters/ssh/jobs.ts';
import { stretchAdapterTimeouts } from '../adapters/timeouts.ts';
import { hasCode } from '../api/errors.ts';
import { composeCluster } from '../composition.ts';
import { leaseTerms } from '../domain/daemon-lease.ts';
import { electionTimes } from '../domain/etcd/election-times.ts';
import type { EtcdRestore } from '../domain/etcd/snapshots.ts';
import { createEvent, type ReportEvent } from '../domain/events/catalog.ts';
import type { clusterMachine } from '../machines/cluster/cluster.machine.ts';
import { isHostOverloaded, stretchWhile } from '../machines/monitoring/overload.ts';
import type { NodeShell } from '../ports/node-shell.ts';
import type { Adapters } from './adapters.ts';
import { taskTemplateOf } from './framework.ts';
import type { Sightings } from './history/sightings.ts';
import type { DaemonSettings } from './settings.ts';

export type ClusterActor = Actor<typeof clusterMachine>;
export type ClusterSnapshot = ReturnType<ClusterActor['getSnapshot']>;

/** Calls the listener with each snapshot. The daemon's own subscription reports errors; without a callback, XState would rethrow them. */
export function onSnapshot(actor: ClusterActor, listener: (snapshot: ClusterSnapshot) => void): void {
  actor.subscribe({ next: listener, error: () => undefined });
}

interface Hooks {
  readonly inspect: NonNullable<ActorOptions<typeof clusterMachine>['inspect']>;
  readonly sightings: Sightings;
  readonly readDemotedUsers: () => Promise<readonly string[] | null>;
  readonly report: ReportEvent;
  readonly onActive: () => void;
  readonly onEtcdRestored: (restore: EtcdRestore) => void;
}

/** Lets the daemon manage the cluster although the users' secrets are unreadable. Their feature logs that, and their routes fail. */
function ignoreUnreadable(error: unknown): void {
  if (!hasCode(error, 'REGENT_SECRET_SPOILT') && !hasCode(error, 'REGENT_UNKNOWN_FORMAT')) throw error;
}

/** A container stops such a writer by itself, so the statecharts have nothing to decide. */
function reportingDiskWriters(shell: NodeShell, report: ReportEvent): NodeShell {
  return {
    ...shell,
    watch: (node, onEvent) =>
      shell.watch(node, (event) => {
        if (event.kind !== 'diskFilled') return onEvent(event);
        const { kind: _, ...fields } = event;
        report(createEvent('disk.filled', { taskId: node.taskId, ...fields }));
      }),
  };
}

export function createClusterActor(settings: DaemonSettings, adapters: Adapters, hooks: Hooks): ClusterActor {
  const { store, scheduler, etcd, shell, authority, tokens, userSecrets } = adapters;
  let isAnnounced = false;
  const task = taskTemplateOf(settings, () => authority.daemonKeys[0]?.publicKey ?? '');
  const need = { cpusMillis: task.cpusMillis, memMillis: task.memMillis };
  const isOverloaded = (): boolean => isHostOverloaded(actor.getSnapshot());
  const readDiskWaitMs = diskWaitReader(() => writeProbe(probeFolder(settings.name, settings.keyFile)));
  const machine = composeCluster(
    {
      store: {
        ...store,
        load: async () => {
          // The previous active daemon may have rotated the keys or the tokens, or changed a secret.
          await Promise.all([authority.reload(), userSecrets.reload().catch(ignoreUnreadable)]);
          await tokens.reload();
          // Announce only after the reload, so that no listener opens with a revoked token.
          if (!isAnnounced) hooks.onActive();
          isAnnounced = true;
          // The store restores the secrets that it last loaded, which would undo a concurrent rotation.
          return tokens.exclusively(() => store.load());
        },
      },
      scheduler,
      etcd: hooks.sightings.observing(etcd),
      shell: reportingDiskWriters(shell, hooks.report),
    },
    {
      task,
      tuning: { ...electionTimes(settings), etcdQuota: settings.etcdQuota },
      onEtcdSeeded: (seed) => {
        const atMs = Date.now();
        hooks.onEtcdRestored({ ...seed, atMs, ageMs: seed.snapshot === null ? 0 : Math.max(0, atMs - Date.parse(seed.snapshot.takenAt)) });
      },
      jobs: createJobStore(shell.askJobs, store),
      preferredJobHost: () => (settings.keepsJobsWithJupyter === true ? actor.getSnapshot().context.route.container : null),
      readDemotedUsers: hooks.readDemotedUsers,
      readLoad: () => readLoadCounters(readDiskWaitMs()),
      isOverloaded,
      random: Math.random,
      now: Date.now,
      pause: (ms, signal) => delay(ms, undefined, { signal }),
    },
  );
  const actor: ClusterActor = createActor(machine, {
    id: 'cluster',
    input: {
      name: settings.name,
      size: settings.nodes,
      need,
      image: settings.image,
      onQuorumLoss: settings.onQuorumLoss,
      placement: settings.kernels,
      ownAgent: settings.ownAgent,
      leaseTerms: leaseTerms(settings.standbys, settings.mayRegainLease === true),
    },
    inspect: hooks.inspect,
  });
  stretchAdapterTimeouts(stretchWhile(isOverloaded));
  return actor;
}
