/** The types that the cluster's statechart and its actions share, and the actors that it invokes. */
import { assign, emit, enqueueActions, setup } from 'xstate';
import { createEvent, type RegentEvent } from '../../domain/events/catalog.ts';
import type { NameTable } from '../../domain/containers/naming.ts';
import type { StoredCommands } from '../../domain/changes/operator-commands.ts';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import type { StoredCluster } from '../../ports/cluster-store.ts';
import { certificatesMachine } from '../containers/certificates.machine.ts';
import { containerMachine } from '../containers/container.machine.ts';
import { delaysOf } from '../shared/delays.ts';
import { evacuationMachine } from '../kernels/evacuation.machine.ts';
import { failoverMachine } from '../failover/failover.machine.ts';
import { jobsMachine } from '../jobs/jobs.machine.ts';
import { leaderWatchMachine } from '../etcd/leader-watch.machine.ts';
import { daemonLeaseMachine } from '../lease/daemon-lease.machine.ts';
import { loadMachine } from '../monitoring/load.machine.ts';
import { markerMachine } from '../storage/marker.machine.ts';
import { membershipMachine } from '../etcd/membership.machine.ts';
import { mesosSessionMachine } from '../mesos/mesos-session.machine.ts';
import { recoveryMachine } from '../etcd/recovery.machine.ts';
import { reported, type Reported } from '../shared/report.ts';
import { rolloutMachine } from '../changes/rollout.machine.ts';
import { rosterMachine } from '../kernels/roster.machine.ts';
import { callbackSlot, promiseSlot } from '../shared/slots.ts';
import { snapshotsMachine } from '../etcd/snapshots.machine.ts';
import { storageMachine } from '../storage/storage.machine.ts';
import type { StateMeta } from '../shared/labels.ts';
import type { ClusterTag } from '../../domain/monitoring/tags.ts';
import type { ClusterContext, ClusterEvent, ClusterInput, On } from './context.ts';

/** The result of publishing a hosts table. `written` holds the task ids of the containers that now have it. */
interface Published {
  readonly table: string;
  readonly written: readonly string[];
  /** The errors of the containers that were reachable but failed to write it. */
  readonly publishErrors: readonly string[];
}

/** The child actors that code outside the statechart reads. Each has the id of its source. */
type ChildId = 'evacuation' | 'failover' | 'jobs' | 'leaderWatch' | 'load' | 'membership' | 'mesosSession' | 'rollout' | 'snapshots';

/** The base setup, which types `cluster.assign` and `cluster.enqueueActions`. It defines the actions that take parameters. */
export const cluster = setup({
  types: {
    input: {} as ClusterInput,
    context: {} as ClusterContext,
    events: {} as ClusterEvent,
    emitted: {} as Reported,
    meta: {} as StateMeta,
    tags: {} as ClusterTag,
    children: {} as { [Id in ChildId]: Id },
  },
  actors: {
    container: containerMachine,
    mesosSession: mesosSessionMachine,
    leaderWatch: leaderWatchMachine,
    load: loadMachine,
    membership: membershipMachine,
    recovery: recoveryMachine,
    failover: failoverMachine,
    storage: storageMachine,
    marker: markerMachine,
    snapshots: snapshotsMachine,
    rollout: rolloutMachine,
    roster: rosterMachine,
    jobs: jobsMachine,
    evacuation: evacuationMachine,
    certificates: certificatesMachine,
    daemonLease: daemonLeaseMachine,
    fenceLostLeader: callbackSlot<Record<string, never>>('fenceLostLeader'),
    loadCluster: promiseSlot<StoredCluster, Record<string, never>>('loadCluster'),
    saveFrameworkId: promiseSlot<void, { frameworkId: string | null }>('saveFrameworkId'),
    publishNames: promiseSlot<Published, { names: NameTable; table: string; nodes: readonly ReachableNode[] }>('publishNames'),
    clearNames: promiseSlot<void, { names: NameTable }>('clearNames'),
    tearDown: promiseSlot<void, { frameworkId: string | null }>('tearDown'),
    saveCommands: promiseSlot<void, { commands: StoredCommands }>('saveCommands'),
    listRemovalCosts: promiseSlot<ClusterContext['removalCosts'], { nodes: readonly ReachableNode[] }>('listRemovalCosts'),
    transferLeadership: promiseSlot<void, { leader: ReachableNode; avoid: readonly string[] }>('transferLeadership'),
  },
  actions: {
    report: emit((_, event: RegentEvent) => reported(event)),
    /** Reports each failure to write a hosts table, unless the previous attempt failed with the same error. */
    reportPublishFailures: enqueueActions(({ context, enqueue }, { publishErrors }: Published) => {
      for (const why of publishErrors)
        if (!context.publishErrors.includes(why)) enqueue.emit(reported(createEvent('names.publish_failed', { reason: why })));
    }),
    forwardReport: emit((_, event: On<'decision'>) =>
      'code' in event ? (event as Reported) : reported(createEvent('daemon.note', { text: event.sentence })),
    ),
    notePublished: assign(({ context }, { table, written, publishErrors }: Published) => ({
      publishErrors,
      published: { ...context.published, ...Object.fromEntries(written.map((taskId) => [taskId, table])) },
    })),
  },
  delays: delaysOf(
    'cleanUpMs',
    'avoidAgentMs',
    'awaitReportsMs',
    'executorShutdownMs',
    'transferLeadershipMs',
    'killConfirmMs',
    'kernelPollMs',
    'launchWaitMs',
    'namesAuditMs',
    'namesWaitMs',
    'offersMs',
    'overloadGraceMs',
    'publishNamesMs',
    'quorumLossMs',
    'probeSurvivorsEveryMs',
    'rebuildMs',
    'reconcileEveryMs',
    'reconcileTaskMs',
    'retryMs',
    'reviveEveryMs',
    'rebalanceEveryMs',
    'storeMs',
    'unresponsiveMs',
  ),
});

export type EnqueueArgs = Parameters<Parameters<typeof cluster.enqueueActions>[0]>[0];
type ActionWith<Params> = (args: unknown, params: Params) => void;

/** `cluster.enqueueActions` for an action that takes params, which XState's own type does not allow. */
export function enqueueWith<Params>(collect: (args: EnqueueArgs, params: Params) => void): ActionWith<Params> {
  return cluster.enqueueActions(collect as never) as ActionWith<Params>;
}

/** `cluster.assign` for an action that takes params. */
export function assignWith<Params>(
  update: (args: { context: ClusterContext }, params: Params) => Partial<ClusterContext>,
): ActionWith<Params> {
  return cluster.assign(update as never) as ActionWith<Params>;
}
