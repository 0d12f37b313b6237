/** The actors that a container's statechart invokes, its actions and its guards. */
import { assign, enqueueActions, sendParent, setup } from 'xstate';
import type { ContainerReport } from '../../domain/containers/container-reports.ts';
import { type RegentEvent } from '../../domain/events/catalog.ts';
import type { RemovalCause } from '../../domain/events/container.ts';
import type { ReachableNode, TaskStatusUpdate } from '../../domain/mesos/observations.ts';
import type { PlacementOffer } from '../../domain/mesos/placement.ts';
import type { ContainerTag } from '../../domain/monitoring/tags.ts';
import type { LaunchIntent } from '../../ports/cluster-store.ts';
import type { Provisioned, ProvisionOptions } from '../../ports/node-shell.ts';
import { delaysOf } from '../shared/delays.ts';
import type { ClusterToContainer, ContainerToCluster, NodeWatchToContainer } from '../shared/events.ts';
import { limits } from '../shared/limits.ts';
import { nodeWatchMachine } from './node-watch.machine.ts';
import { required, type EventOf } from '../shared/params.ts';
import { reported } from '../shared/report.ts';
import { promiseSlot } from '../shared/slots.ts';
import type { StateMeta } from '../shared/labels.ts';
import { nextIncarnation, relaunchBackoffMs, reportOf, type ContainerContext, type ContainerInput } from './container.context.ts';

type ContainerEvent = ClusterToContainer | NodeWatchToContainer;
type On<Type extends ContainerEvent['type']> = EventOf<ContainerEvent, Type>;

/** Whether a status update is about this container's task, and reports one of these phases. */
function hasPhase(context: ContainerContext, news: TaskStatusUpdate, ...phases: readonly TaskStatusUpdate['phase'][]): boolean {
  return news.taskId === context.taskId && phases.includes(news.phase);
}

const isSlow = (waitMsPerS: number | null): boolean => (waitMsPerS ?? 0) >= limits.severelyStarvedMsPerS;

export const container = setup({
  types: {
    input: {} as ContainerInput,
    context: {} as ContainerContext,
    events: {} as ContainerEvent,
    meta: {} as StateMeta,
    tags: {} as ContainerTag,
  },
  actors: {
    recordIntent: promiseSlot<void, { intent: LaunchIntent }>('recordIntent'),
    launch: promiseSlot<void, { intent: LaunchIntent; offer: PlacementOffer }>('launch'),
    killTask: promiseSlot<void, { taskId: string; agentId: string | null }>('killTask'),
    provision: promiseSlot<Provisioned, { node: ReachableNode } & ProvisionOptions>('provision'),
    startEtcd: promiseSlot<
      void,
      { node: ReachableNode; initialCluster: string; initialClusterState: 'new' | 'existing'; memMillis?: number; cpusMillis?: number }
    >('startEtcd'),
    nodeWatch: nodeWatchMachine,
    cleanUp: promiseSlot<void, { taskId: string; node: ReachableNode | null; containerId: string | null }>('cleanUp'),
  },
  actions: {
    notifyPhase: sendParent(({ context }, params: { phase: ContainerReport['phase'] }): ContainerToCluster => ({
      type: 'container.changed',
      report: reportOf(context, params.phase),
    })),
    report: sendParent((_, event: RegentEvent) => reported(event)),
    reconcileTask: sendParent(({ context }): ContainerToCluster => ({
      type: 'container.doubtful',
      taskId: context.taskId,
      agentId: required(context.agentId, 'an agent'),
      offerId: context.offer?.offerId ?? null,
    })),
    returnOffer: sendParent(({ context }): ContainerToCluster => ({
      type: 'offer.unused',
      offerId: required(context.offer, 'an offer').offerId,
    })),
    reportDeath: sendParent(({ context }, params: { service: string }): ContainerToCluster => ({
      type: 'container.died',
      taskId: context.taskId,
      service: params.service,
    })),
    reportUnresponsive: sendParent(({ context }, event: On<'node.silent'>): ContainerToCluster => ({
      ...event,
      type: 'container.silent',
      taskId: context.taskId,
    })),
    startNextIncarnation: assign(({ context }) => nextIncarnation(context)),
    noteRunning: assign(({ context }, { news }: On<'task.changed'>) => ({
      address: news.address ?? context.address,
      containerId: news.containerId ?? context.containerId,
    })),
    noteTaskReason: assign((_, { news }: On<'task.changed'>) => ({ why: news.why, cause: 'failure' as const })),
    /** A container without an address may never have been launched, so its loss tells a rollout nothing about its spec. */
    forgetUntriedSpec: assign({ spec: ({ context }) => (context.address === null ? undefined : context.spec) }),
    noteReason: assign((_, { why, cause, isRefused }: { why: string; cause?: RemovalCause; isRefused?: true }) => ({
      why,
      cause: cause ?? 'failure',
      ...(isRefused && { spec: undefined }),
    })),
    noteStart: assign((_, { initialCluster, initialClusterState }: On<'etcd.start'>) => ({ initialCluster, initialClusterState })),
    noteCpuWait: enqueueActions(({ context: { taskId, cpuWaitMsPerS }, enqueue }, { waitMsPerS }: { waitMsPerS: number | null }) => {
      enqueue.assign({ cpuWaitMsPerS: waitMsPerS });
      if (isSlow(waitMsPerS) !== isSlow(cpuWaitMsPerS))
        enqueue.sendParent({ type: 'container.slow', taskId, isSlow: isSlow(waitMsPerS) } satisfies ContainerToCluster);
    }),
    /** An attempt that fails during an overload does not count. */
    discountOverloadedAttempt: assign({ attempts: ({ context }) => context.attempts - Number(context.isOverloaded) }),
    countAttempt: assign({ attempts: ({ context }) => context.attempts + 1 }),
  },
  guards: {
    isOverloaded: ({ context }) => context.isOverloaded,
    isAdopted: ({ context }) => context.agentId !== null,
    isRunning: ({ context }, { news }: On<'task.changed'>) =>
      hasPhase(context, news, 'running') && (news.address ?? context.address) !== null,
    // Matches a terminal or unreachable status during a launch. The task has no etcd member yet, so it can be replaced even if it still
    // runs; if it returns, the cluster kills it as an orphan. An unknown status does not match, because it may predate the ACCEPT.
    isTerminalOrUnreachable: ({ context }, { news }: On<'task.changed'>) => hasPhase(context, news, 'ended', 'unreachable'),
    /**
     * Matches a terminal, unreachable or unknown status, so the task may still be running. If the container may have an etcd member, check
     * `isMemberUnreachable` first.
     */
    isTerminalUnreachableOrUnknown: ({ context }, { news }: On<'task.changed'>) =>
      hasPhase(context, news, 'ended', 'unreachable', 'unknown'),
    /** Mesos cannot tell whether the task is dead, and its etcd member may still be running. */
    isMemberUnreachable: ({ context }, { news }: On<'task.changed'>) =>
      context.etcdStarted && hasPhase(context, news, 'unreachable', 'unknown'),
    /** The offer assigned to this launch was rescinded, or its subscription was closed. */
    isOfferVoid: ({ context }, { which }: On<'offer.void'>) => which === 'all' || which.offerId === context.offer?.offerId,
    /** Matches only a terminal status, the one proof that the task no longer runs. */
    isTerminal: ({ context }, { news }: On<'task.changed'>) => hasPhase(context, news, 'ended'),
    hasFailedBefore: ({ context }) => context.failures > 0,
    hasNoMember: ({ context }) => !context.etcdStarted,
    hasJoinedBefore: ({ context }) => context.etcdStarted,
    canRetry: ({ context }) => context.attempts < limits.provisionAttempts,
    isKillOverdue: ({ context }) => context.attempts >= limits.killAttempts,
    isNewlyStarved: ({ context }, { waitMsPerS }: On<'cpu.short'>) => waitMsPerS !== null && context.cpuWaitMsPerS === null,
    /** The service was stopped on request, so its exit is not a failure. */
    isRequestedExit: (_, { wanted }: On<'service.died'>) => wanted,
  },
  delays: {
    ...delaysOf(
      'adoptMs',
      'cleanUpMs',
      'executorShutdownMs',
      'joinMs',
      'killMs',
      'launchMs',
      'leaseExpiryMs',
      'provisionMs',
      'reconcileTaskMs',
      'retryMs',
      'startEtcdMs',
      'storeMs',
    ),
    relaunchBackoff: ({ context }) => relaunchBackoffMs(context),
  },
});
