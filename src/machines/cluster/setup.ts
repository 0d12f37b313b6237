/** The types that the cluster's statechart and its actions share, and the actors that it invokes. */
import { assign, emit, enqueueActions, setup } from 'xstate';
import type { Rebuilt } from '../../domain/membership.ts';
import type { NameTable } from '../../domain/naming.ts';
import type { Orders } from '../../domain/orders.ts';
import type { ReachableNode } from '../../domain/observations.ts';
import type { OnQuorumLoss } from '../../domain/quorum-recovery.ts';
import type { StoredCluster } from '../../ports/cluster-store.ts';
import { certificatesMachine } from '../certificates.machine.ts';
import { containerMachine } from '../container.machine.ts';
import { gatewayMachine } from '../gateway.machine.ts';
import { leaderWatchMachine } from '../leader-watch.machine.ts';
import { membershipMachine } from '../membership.machine.ts';
import { mesosSessionMachine } from '../mesos-session.machine.ts';
import { callbackSlot, promiseSlot } from '../slots.ts';
import { snapshotsMachine } from '../snapshots.machine.ts';
import { storageMachine } from '../storage.machine.ts';
import type { StateMeta } from '../words.ts';
import { containerOf, type ClusterContext, type ClusterEmitted, type ClusterEvent, type ClusterInput } from './context.ts';

/** Containers that have been given a hosts table, by task id. */
interface Published {
  readonly table: string;
  readonly written: readonly string[];
  /** Why containers that can be reached have not taken it, in words. */
  readonly refused: readonly string[];
}

/** The members that may be left after a quorum loss, and what may be done with them. */
export interface Survivors {
  readonly endpoints: readonly ReachableNode[];
  readonly mayLive: readonly string[];
  readonly policy: OnQuorumLoss;
}

/** Actions made with it (`cluster.assign`, `cluster.enqueueActions`) know the context and the events; those with parameters are here. */
export const cluster = setup({
  types: {
    input: {} as ClusterInput,
    context: {} as ClusterContext,
    events: {} as ClusterEvent,
    emitted: {} as ClusterEmitted,
    meta: {} as StateMeta,
  },
  actors: {
    container: containerMachine,
    mesosSession: mesosSessionMachine,
    leaderWatch: leaderWatchMachine,
    membership: membershipMachine,
    gateway: gatewayMachine,
    storage: storageMachine,
    snapshots: snapshotsMachine,
    certificates: certificatesMachine,
    takeCharge: promiseSlot<void, Record<string, never>>('takeCharge'),
    watchCharge: callbackSlot<Record<string, never>>('watchCharge'),
    loadCluster: promiseSlot<StoredCluster, Record<string, never>>('loadCluster'),
    saveFrameworkId: promiseSlot<void, { frameworkId: string | null }>('saveFrameworkId'),
    publishNames: promiseSlot<Published, { names: NameTable; table: string; nodes: readonly ReachableNode[] }>('publishNames'),
    forgetNames: promiseSlot<void, { names: NameTable }>('forgetNames'),
    tearDown: promiseSlot<void, { frameworkId: string | null }>('tearDown'),
    rebuildEtcd: promiseSlot<Rebuilt, Survivors>('rebuildEtcd'),
    recoverEtcd: promiseSlot<Rebuilt, { endpoints: readonly ReachableNode[]; taskId: string | null }>('recoverEtcd'),
    saveOrders: promiseSlot<void, { orders: Orders }>('saveOrders'),
    handOver: promiseSlot<void, { leader: ReachableNode; avoid: readonly string[] }>('handOver'),
  },
  actions: {
    say: emit((_, params: { sentence: string }): ClusterEmitted => ({ type: 'decision', ...params })),
    sayAlone: emit((_, rebuilt: Rebuilt): ClusterEmitted => ({
      type: 'decision',
      sentence: `${sayRevision(rebuilt)}: by Mesos' own word the majority of the members has ended, and what only those had is lost`,
    })),
    sayUnconfirmed: emit((_, rebuilt: Rebuilt): ClusterEmitted => ({
      type: 'decision',
      sentence:
        `most etcd members have died, and recovery needs confirmation: ${rebuilt.kind === 'unconfirmed' ? rebuilt.why : '?'}. ` +
        'Run `./regent recover`',
    })),
    sayRecovered: emit((_, rebuilt: Rebuilt): ClusterEmitted => ({
      type: 'decision',
      sentence:
        `${sayRevision(rebuilt)}, as an operator has ordered: ` +
        'what only the others had is lost, and they are ended where they still run',
    })),
    /** Learners that no voter is left to promote: no quorum needs them, and no new etcd cluster forms while one lives. */
    endVoteless: enqueueActions(({ context, enqueue }, rebuilt: Rebuilt) => {
      if (rebuilt.kind !== 'voteless') return;
      for (const taskId of rebuilt.taskIds) {
        const target = containerOf(context, taskId);
        if (target === undefined) continue;
        enqueue.sendTo(target, { type: 'condemn', why: 'it has no vote in etcd yet, and every member that had one has ended' });
        enqueue.sendTo(target, { type: 'kill.granted' });
      }
    }),
    /** The same refusal is told once. */
    sayRefused: enqueueActions(({ context, enqueue }, { refused }: Published) => {
      for (const why of refused)
        if (!context.refused.includes(why))
          enqueue.emit({
            type: 'decision',
            sentence: `a container did not take the new hosts table, so this is tried again: ${why}`,
          } satisfies ClusterEmitted);
    }),
    passDecision: emit(({ event }): ClusterEmitted => ({
      type: 'decision',
      sentence: event.type === 'decision' ? event.sentence : '',
    })),
    notePublished: assign(({ context }, { table, written, refused }: Published) => ({
      refused,
      published: { ...context.published, ...Object.fromEntries(written.map((taskId) => [taskId, table])) },
    })),
  },
});

function sayRevision(rebuilt: Rebuilt): string {
  return rebuilt.kind === 'alone'
    ? `${rebuilt.taskId} is the only member of etcd now, with all that it held, up to revision ${rebuilt.revision}`
    : '?';
}
