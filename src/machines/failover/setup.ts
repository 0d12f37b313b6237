/** The actors, actions and guards of the failover statechart. */
import { assign, enqueueActions, sendParent, setup } from 'xstate';
import { createEvent, type RegentEvent } from '../../domain/events/catalog.ts';
import { hostOf, type JupyterRoute, type OpenRoute } from '../../domain/jupyter/jupyter-route.ts';
import type { Roster } from '../../domain/jupyter/kernel-lease.ts';
import type { JupyterStopResult, JupyterFailure, JupyterProbeResult, ReachableNode } from '../../domain/mesos/observations.ts';
import { delaysOf } from '../shared/delays.ts';
import type { ClusterToFailover, FailoverToCluster } from '../shared/events.ts';
import { limits } from '../shared/limits.ts';
import { withEvent, type EventOf } from '../shared/params.ts';
import { reported } from '../shared/report.ts';
import { promiseSlot } from '../shared/slots.ts';
import type { StateMeta } from '../shared/labels.ts';
import { jupyterBackoffMs, jupyterHostOf, leaderOf, nextHolderOf, noFailure, routedNodeOf } from './context.ts';
import type { FailoverContext, FailoverInput } from './context.ts';

type On<Type extends ClusterToFailover['type']> = EventOf<ClusterToFailover, Type>;

export const failover = setup({
  types: {
    input: {} as FailoverInput,
    context: {} as FailoverContext,
    events: {} as ClusterToFailover,
    meta: {} as StateMeta,
    tags: {} as 'routeOpen' | 'writingRoute' | 'startingJupyter',
  },
  actors: {
    closeRoute: promiseSlot<JupyterRoute, { expected: JupyterRoute; drain: boolean }>('closeRoute'),
    readRoute: promiseSlot<JupyterRoute, Record<string, never>>('readRoute'),
    openRoute: promiseSlot<OpenRoute, { expected: JupyterRoute; target: ReachableNode }>('openRoute'),
    awaitGateways: promiseSlot<void, { epoch: number }>('awaitGateways'),
    /** Whether the container's etcd member responds and follows another leader. */
    probeFollower: promiseSlot<boolean, { node: ReachableNode; timeoutMs: number }>('probeFollower'),
    /** Whether a standby revoked the container's serving lease. If so, it resolves when that lease has expired. */
    awaitEarlyFence: promiseSlot<boolean, { node: ReachableNode | null }>('awaitEarlyFence'),
    /** Resolves to the only container in which a Jupyter may be running, as far as the lease and this daemon's own starts show. */
    grantLease: promiseSlot<string | null, { leader: ReachableNode; holder: string | null }>('grantLease'),
    startJupyter: promiseSlot<void, { node: ReachableNode; roster: Roster | null }>('startJupyter'),
    stopJupyter: promiseSlot<JupyterStopResult, { node: ReachableNode }>('stopJupyter'),
    probeJupyter: promiseSlot<JupyterProbeResult, { node: ReachableNode }>('probeJupyter'),
    diagnoseJupyter: promiseSlot<JupyterFailure, { node: ReachableNode }>('diagnoseJupyter'),
    transferLeadership: promiseSlot<void, { leader: ReachableNode; avoid: readonly string[] }>('transferLeadership'),
  },
  actions: {
    report: sendParent((_, event: RegentEvent) => reported(event)),
    noteRoute: assign((_, { output }: { output: JupyterRoute }) => ({ route: output })),
    noteRoster: assign((_, { roster }: On<'roster.changed'>) => ({ roster })),
    noteLoadChange: assign({ hasLoadChanged: true }),
    noteDeadLeader: assign((_, { taskId }: On<'etcd.died'>) => ({ deadLeader: taskId })),
    noteLeader: assign(({ context }, { leader }: On<'leader.changed'>) =>
      leader?.taskId === context.leader?.taskId ? {} : { leader, attempts: 0 },
    ),
    noteGone: assign(({ context }, { taskId }: On<'container.gone'>) => ({
      jupyterHost: context.jupyterHost?.taskId === taskId ? null : context.jupyterHost,
      leader: context.leader?.taskId === taskId ? null : context.leader,
    })),
    noteUnroutedHost: assign(({ context }, possibleHost: string | null) =>
      context.unroutedHost === undefined ? { unroutedHost: possibleHost === hostOf(context.route)?.container ? null : possibleHost } : {},
    ),
    /** Every lease but the holder's has expired. */
    noteLeaseExpiry: assign(({ context: { unroutedHost, holder } }) => ({
      jupyterHost: null,
      unroutedHost: unroutedHost === holder ? unroutedHost : null,
    })),
    resetAttempts: assign({ attempts: 0, missedProbes: 0 }),
    countAttempt: assign({ attempts: ({ context }) => context.attempts + 1 }),
    resetMissedProbes: assign({ missedProbes: 0, deadLeader: null }),
    countMissedProbe: assign({ missedProbes: ({ context }) => context.missedProbes + 1 }),
    notifyRouteOpen: sendParent(({ context }): FailoverToCluster => ({
      type: 'service.exposed',
      taskId: routedNodeOf(context).taskId,
      epoch: context.route.epoch,
    })),
    notifyUnresponsive: sendParent(({ context }): FailoverToCluster => ({
      type: 'service.silent',
      taskId: routedNodeOf(context).taskId,
    })),
    notifyRouteClosed: sendParent(({ context }): FailoverToCluster => ({ type: 'service.withdrawn', epoch: context.route.epoch })),
    reportLeaseExpired: sendParent(({ context }) =>
      reported(createEvent('jupyter.lease_expired', { taskId: jupyterHostOf(context).taskId })),
    ),
    reportStopFailure: sendParent(({ context }, reason: string) =>
      reported(createEvent('jupyter.stop_failed', { taskId: jupyterHostOf(context).taskId, reason })),
    ),
    reportStartFailure: sendParent(({ context }, reason: string) =>
      reported(createEvent('jupyter.start_failed', { taskId: leaderOf(context).taskId, reason })),
    ),
    reportJupyterDown: sendParent(({ context }) => reported(createEvent('jupyter.down', { taskId: routedNodeOf(context).taskId }))),
    reportJupyterFailing: sendParent(({ context }, { code }: { code: 'jupyter.relocating' | 'jupyter.failing' }) =>
      reported(createEvent(code, { taskIds: context.failedOn, reason: context.failure.reason })),
    ),
    evictJupyterHost: sendParent(({ context }): FailoverToCluster => ({
      type: 'service.condemn',
      taskId: jupyterHostOf(context).taskId,
      why:
        context.missedProbes >= limits.stopProbeFailures
          ? 'it is unresponsive, and its Jupyter may still be running'
          : 'its Jupyter cannot be stopped',
    })),
    noteFailure: assign((_, { failure }: { failure: JupyterFailure }) => ({ failure })),
    /**
     * Records a failed round of start attempts; each later round has only one attempt. A storage failure is not held against the container.
     * Every `jupyterRounds` rounds the other containers' failures are forgotten, because Jupyter may start there by now.
     */
    noteRound: assign(({ context }) => {
      const rounds = context.rounds + 1;
      const before = rounds % limits.jupyterRounds === 0 ? [] : context.failedOn;
      return {
        rounds,
        attempts: limits.jupyterAttempts - 1,
        failedOn:
          context.failure.isStorage || context.leader === null ? context.failedOn : [...new Set([...before, context.leader.taskId])],
      };
    }),
    /**
     * Resets the failure state when the route opens. If Jupyter failed to start in exactly one container, and that is not the routed one,
     * that container is faulty and is evicted, unless the two starts ran under different loads.
     */
    resetFailures: enqueueActions(({ context, enqueue }) => {
      const [failed, ...others] = context.failedOn;
      if (failed !== undefined && others.length === 0 && failed !== context.route.container && !context.hasLoadChanged) {
        enqueue.sendParent({
          type: 'service.condemn',
          taskId: failed,
          why: `Jupyter does not start in it, but starts in ${routedNodeOf(context).taskId}: ${context.failure.reason}`,
        } satisfies FailoverToCluster);
      }
      enqueue.assign({
        failedOn: [],
        hasLoadChanged: false,
        failure: noFailure,
        rounds: 0,
        missedProbes: 0,
        attempts: 0,
        deadLeader: null,
      });
    }),
  },
  guards: {
    isRouteOpen: ({ context }) => context.route.container !== null,
    isLeaderRouted: ({ context }) => context.leader?.taskId === context.route.container,
    isUnresponsive: ({ context }) => context.missedProbes >= limits.jupyterMissesToReport,
    isResponsiveAgain: ({ context }, { output }: { output: JupyterProbeResult }) =>
      output === 'responsive' && context.missedProbes >= limits.jupyterMissesToReport,
    isRoutedContainerGone: ({ context }, { taskId }: On<'container.gone'>) => taskId === context.route.container,
    isRoutedJupyterDead: ({ context }, { taskId }: On<'jupyter.died'>) => taskId === context.route.container,
    isLeaderJupyterDead: ({ context }, { taskId }: On<'jupyter.died'>) => taskId === context.leader?.taskId,
    isLeaderElsewhere: ({ context }, { leader }: On<'leader.changed'>) => leader !== null && leader.taskId !== context.route.container,
    isLeaderGone: ({ context }, { taskId }: On<'container.gone'>) => taskId === context.leader?.taskId,
    isAnotherLeader: ({ context }, { leader }: On<'leader.changed'>) => leader?.taskId !== context.leader?.taskId,
    hasLeader: ({ context }) => context.leader !== null,
    hasOldJupyter: ({ context }) => context.jupyterHost !== null,
    mayRunElsewhere: ({ context }) => context.unroutedHost !== null && context.unroutedHost !== context.holder,
    hasUnroutedHost: ({ context }) => context.unroutedHost !== null,
    hasNextHolder: ({ context }) => nextHolderOf(context) !== null,
    hasOtherNextHolder: ({ context }) => context.leader !== null && context.holder !== nextHolderOf(context),
    hasServingLease: ({ context }) => context.leader !== null && context.holder === context.leader.taskId,
    canRetry: ({ context }) => context.attempts < limits.jupyterAttempts,
    canRetryStop: ({ context }) => context.attempts < limits.stopAttempts,
    canRetryProbe: ({ context }) => context.missedProbes + 1 < limits.stopProbeFailures,
    isStorageFailure: ({ context }) => context.failure.isStorage,
    hasFailedElsewhere: ({ context }) => context.failedOn.some((taskId) => taskId !== context.leader?.taskId),
  },
  delays: {
    ...delaysOf(
      'drainProbeAfterMs',
      'drainProbeMs',
      'diagnoseJupyterMs',
      'awaitGatewaysMs',
      'gracefulStopMs',
      'grantLeaseMs',
      'transferLeadershipMs',
      'jupyterProbeEveryMs',
      'jupyterProbeMs',
      'killMs',
      'leaseExpiryMs',
      'retryMs',
      'startJupyterMs',
      'stopRetryMs',
      'stopJupyterMs',
      'storeMs',
      'awaitMesosMs',
    ),
    jupyterBackoff: ({ context }) => jupyterBackoffMs(context),
  },
});

/** The transitions that abandon a step for the current leader, once another container leads or this one is gone. */
export const onLeaderChange = (target: string) => ({
  'leader.changed': { guard: withEvent('isAnotherLeader'), target, actions: withEvent('noteLeader') },
  'container.gone': { guard: withEvent('isLeaderGone'), target, actions: withEvent('noteGone') },
});
