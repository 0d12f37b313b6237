/** The composition root: wires actors built from ports into the statecharts. The daemon and the simulator share it. */
import { assign } from 'xstate';
import { defineBackupActors, type BackupHost } from './actors/backup.actors.ts';
import { defineFenceLostLeaderActor, EarlyFence } from './actors/early-fence.ts';
import { EtcdOrigin, type SeedListener } from './actors/etcd-origin.ts';
import { defineFailoverActors } from './actors/failover.actors.ts';
import { fenced } from './actors/fence.ts';
import { defineFencingActors } from './actors/fencing.actors.ts';
import { withOrderedWrites, listedAfterChanges } from './actors/ordered-calls.ts';
import {
  defineCallElectionActor,
  defineMembershipActors,
  defineReadStatusesActor,
  defineTransferLeadershipActor,
  type Pause,
} from './actors/etcd.actors.ts';
import { defineRecoveryActors } from './actors/etcd-recovery.actors.ts';
import { defineJobActors, type JobHooks } from './actors/job.actors.ts';
import { defineEvacuationActors, defineListRemovalCostsActor, defineSendRosterActor, RosterVersions } from './actors/kernel.actors.ts';
import { defineLeaseActions, defineLeaseActors } from './actors/lease.actors.ts';
import { defineWatchPressureActor } from './actors/load.actors.ts';
import { defineMarkerActors } from './actors/marker.actors.ts';
import { defineSubscriptionActor, defineTaskActors, defineTearDownActor, type TaskTemplate } from './actors/mesos.actors.ts';
import {
  defineContainerActors,
  defineNodeWatchActors,
  defineProbeStorageActor,
  definePublishNamesActor,
  defineRenewCertificatesActor,
  defineSnapshotActors,
  type EtcdTuning,
} from './actors/node.actors.ts';
import { defineRolloutActors } from './actors/rollout.actors.ts';
import { toleratingSlowFollowers } from './actors/slow-followers.ts';
import { defineStoreActors } from './actors/store.actors.ts';
import { backupsMachine } from './machines/backups/backups.machine.ts';
import type { Instant } from './machines/backups/setup.ts';
import { certificatesMachine } from './machines/containers/certificates.machine.ts';
import { clusterMachine } from './machines/cluster/cluster.machine.ts';
import { containerMachine } from './machines/containers/container.machine.ts';
import { stretchWhile, withStretchedDelays } from './machines/monitoring/overload.ts';
import { evacuationMachine } from './machines/kernels/evacuation.machine.ts';
import { failoverMachine } from './machines/failover/failover.machine.ts';
import { jobsMachine } from './machines/jobs/jobs.machine.ts';
import { leaderWatchMachine } from './machines/etcd/leader-watch.machine.ts';
import { daemonLeaseMachine } from './machines/lease/daemon-lease.machine.ts';
import { loadMachine } from './machines/monitoring/load.machine.ts';
import { membershipMachine } from './machines/etcd/membership.machine.ts';
import { mesosSessionMachine, subscribePauseMs } from './machines/mesos/mesos-session.machine.ts';
import { nodeWatchMachine } from './machines/containers/node-watch.machine.ts';
import { recoveryMachine } from './machines/etcd/recovery.machine.ts';
import { rolloutMachine } from './machines/changes/rollout.machine.ts';
import { rosterMachine } from './machines/kernels/roster.machine.ts';
import { snapshotsMachine } from './machines/etcd/snapshots.machine.ts';
import { markerMachine } from './machines/storage/marker.machine.ts';
import { storageMachine } from './machines/storage/storage.machine.ts';
import type { BackupStore } from './ports/backup-store.ts';
import type { JobStore } from './ports/job-store.ts';
import type { Ports } from './ports/ports.ts';

export { backupStatusOf } from './machines/backups/setup.ts';
export { isHostOverloaded } from './machines/monitoring/overload.ts';
export { shownQuorumLoss } from './machines/cluster/quorum-loss.ts';
export { createDiskGuard, diskCheckEveryMs } from './machines/cluster/disk-guard.ts';
import { fencingMachine } from './machines/storage/fencing.machine.ts';
import type { StorageHost } from './ports/storage-host.ts';

export interface CompositionOptions extends JobHooks {
  readonly task: TaskTemplate;
  readonly tuning: EtcdTuning;
  readonly jobs: JobStore;
  /** The source of backoff jitter, in [0, 1). By default every backoff has its maximum length. */
  readonly random?: () => number;
  /** Sleeps on the daemon's clock, which is virtual in the simulator. */
  readonly pause: Pause;
  /** Milliseconds since the epoch, on the same clock. */
  readonly now: () => number;
  readonly readLoad: Parameters<typeof defineWatchPressureActor>[0];
  /** `isHostOverloaded` of the running chart. */
  readonly isOverloaded: () => boolean;
  /** Called when the initial members of a new etcd cluster have their data. */
  readonly onEtcdSeeded?: SeedListener;
}

/** The cluster's statechart with all of its children, ready for `createActor`. */
export function composeCluster(ports: Ports, options: CompositionOptions) {
  const { task, tuning, jobs, random = () => 1, pause, now, onEtcdSeeded } = options;
  const { readLoad, isOverloaded } = options;
  const stretch = stretchWhile(isOverloaded);
  const rosterVersions = new RosterVersions(withOrderedWrites(ports.store));
  const earlyFence = new EarlyFence({ ...ports, store: rosterVersions.store }, pause);
  const fencedPorts = fenced(earlyFence.ports);
  const { store, scheduler, etcd, shell } = fencedPorts;
  const polled: Ports['etcd'] = { ...etcd, statuses: (nodes, timeoutMs, isEnough) => etcd.statuses(nodes, stretch(timeoutMs), isEnough) };
  const { surveyLogs, saveLog, ...recoveryActors } = defineRecoveryActors({ etcd: polled, shell, store });
  const origin = new EtcdOrigin(onEtcdSeeded);
  const transferLeadership = defineTransferLeadershipActor(etcd, shell);
  const machine = clusterMachine.provide({
    actors: {
      daemonLease: daemonLeaseMachine.provide({ actors: defineLeaseActors(store.lock, pause), actions: defineLeaseActions(store.lock) }),
      load: loadMachine.provide({ actors: { watchPressure: defineWatchPressureActor(readLoad, pause) } }),
      fenceLostLeader: defineFenceLostLeaderActor(earlyFence),
      ...defineStoreActors(store),
      publishNames: definePublishNamesActor(shell, store),
      tearDown: defineTearDownActor(scheduler, store),
      certificates: certificatesMachine.provide({ actors: { renewCertificates: defineRenewCertificatesActor(shell, store) } }),
      recovery: recoveryMachine.provide({ actors: recoveryActors }),
      transferLeadership,
      container: containerMachine.provide({
        actors: {
          ...defineTaskActors(scheduler, store, task),
          ...defineContainerActors(fencedPorts, task, tuning, origin),
          nodeWatch: nodeWatchMachine.provide({ actors: defineNodeWatchActors(shell) }),
        },
      }),
      mesosSession: mesosSessionMachine.provide({
        actors: { subscription: defineSubscriptionActor(scheduler) },
        delays: { backoff: ({ context }) => subscribePauseMs(context.failures, random()) },
      }),
      leaderWatch: leaderWatchMachine.provide({
        actors: {
          readStatuses: defineReadStatusesActor(toleratingSlowFollowers(polled), (ms, signal) => pause(stretch(ms), signal)),
          callElection: defineCallElectionActor(etcd),
        },
      }),
      membership: membershipMachine.provide({
        actors: { surveyMembers: recoveryActors.surveyMembers, surveyLogs, saveLog, ...defineMembershipActors(listedAfterChanges(etcd)) },
      }),
      failover: failoverMachine.provide({
        actors: { ...defineFailoverActors(fencedPorts, earlyFence, origin, rosterVersions), transferLeadership },
      }),
      roster: rosterMachine.provide({ actors: { sendRoster: defineSendRosterActor(shell, rosterVersions) } }),
      jobs: jobsMachine.provide({ actors: defineJobActors(jobs, store, pause, options) }),
      evacuation: evacuationMachine.provide({ actors: defineEvacuationActors(shell) }),
      listRemovalCosts: defineListRemovalCostsActor(shell),
      rollout: rolloutMachine.provide({ actors: defineRolloutActors(store, shell) }),
      storage: storageMachine.provide({ actors: { probeStorage: defineProbeStorageActor(shell) } }),
      marker: markerMachine.provide({ actors: defineMarkerActors(shell, store, (ms, signal) => pause(stretch(ms), signal)) }),
      snapshots: snapshotsMachine.provide({ actors: defineSnapshotActors(shell, etcd, now) }),
    },
  });
  return withStretchedDelays(machine, stretch);
}

/** The backups' statechart. It runs beside the cluster's, so that neither a pause nor a resize interrupts a backup. */
export const composeBackups = (port: BackupStore, now: () => Instant, host: BackupHost) =>
  backupsMachine.provide({ actors: defineBackupActors(port, host), actions: { readClock: assign({ now }) } });

export { keeperReportOf } from './machines/storage/fencing.machine.ts';

export const composeFencing = (host: StorageHost): typeof fencingMachine =>
  fencingMachine.provide({
    actors: defineFencingActors(host),
    actions: { admit: (_, admission) => host.admit(admission), remount: () => host.remount() },
  });
