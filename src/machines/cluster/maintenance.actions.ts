/**
 * Planned removals of containers, for a drain, a scale-down, a rollout or rebalancing. They start only while etcd is healthy.
 *
 * `scale` stores the size and reloads the cluster chart, because every chart already handles a restart. Scaling waits for the bootstrap,
 * which fixes the initial member list.
 *
 * Maintenance that is scheduled in Mesos begins ten minutes before its window, so that a long rolling schedule does not exclude all agents
 * at once. The inverse offer is accepted only when the agent is empty, so GET_MAINTENANCE_STATUS shows when it can be powered off. Mesos'
 * DRAIN_AGENT kills the containers instead, and they are replaced.
 */
import { presentContainers, reportOfTask, type ContainerReport } from '../../domain/containers/container-reports.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { penaltyOf } from '../../domain/mesos/launch-failures.ts';
import { fits, type InverseOffer, type PlacementOffer } from '../../domain/mesos/placement.ts';
import { isActive, replacementOrder } from '../../domain/changes/rollout.ts';
import { drainKey } from '../../domain/changes/operator-commands.ts';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import { hasSharedAgent, movableContainers, nextMove, type Move } from '../../domain/mesos/spreading.ts';
import { limits } from '../shared/limits.ts';
import { required } from '../shared/params.ts';
import { reported } from '../shared/report.ts';
import {
  containerOf,
  isAgentUnconfirmed,
  rolloutView,
  specToLaunch,
  wantedSize,
  type ClusterContext,
  type On,
  type Removal,
} from './context.ts';
import { isForeign } from './folders.ts';
import { assignWith, cluster, enqueueWith, type EnqueueArgs } from './setup.ts';

/** Whether each container is a healthy voter, so that etcd can spare one. Its agent may be unreachable. */
export function canSpareMember({ reports, size, healthy, listed, leader }: ClusterContext): boolean {
  const all = Object.values(reports);
  return (
    all.length === size &&
    all.every(({ phase, taskId }) => (phase === 'member' || phase === 'outOfReach') && healthy.includes(taskId)) &&
    listed.length === size &&
    listed.every(({ isLearner }) => !isLearner) &&
    leader !== null
  );
}

/** Whether no container is starting or failing. An unreachable agent must not block its own drain. */
function areContainersStable(context: ClusterContext): boolean {
  return Object.values(context.reports).every(
    (report) => report.phase === 'member' || (report.phase === 'outOfReach' && isBeingDrained(context, report)),
  );
}

function isEtcdHealthy(context: ClusterContext): boolean {
  return canSpareMember(context) && areContainersStable(context);
}

function isClusterHealthy(context: ClusterContext): boolean {
  return isEtcdHealthy(context) && context.route.container === context.leader?.taskId;
}

type LeavingStep = { readonly kind: 'none' } | { readonly kind: 'transferLeadership' | 'move'; readonly taskId: string };

function outdatedContainers(context: ClusterContext): readonly string[] {
  return context.rollout === undefined ? [] : replacementOrder(context.rollout, rolloutView(context));
}

/**
 * Returns the next step in retiring an outdated container. A rollout may be the fix for a Jupyter that does not start, so only an updated
 * leader has to serve.
 */
function rolloutStep(context: ClusterContext): LeavingStep {
  const { retiring: taskId, leader } = context;
  if (taskId === null || leader === null) return { kind: 'none' };
  const outdated = outdatedContainers(context);
  const isReady = outdated.includes(leader.taskId) ? isEtcdHealthy(context) : isClusterHealthy(context);
  if (!isReady || !outdated.includes(taskId)) return { kind: 'none' };
  if (taskId !== leader.taskId) return { kind: 'move', taskId };
  return outdated.length < context.size ? { kind: 'transferLeadership', taskId } : { kind: 'none' };
}

/** Task ids of the containers that must not take over as leader. */
export function ineligibleLeaders(context: ClusterContext): readonly string[] {
  const foreign = foreignContainers(context);
  if (isForeign(context, context.leader?.taskId)) return foreign;
  const leaving = leavingContainers(context);
  return [...foreign, ...(leaving.length > 0 ? leaving.map(({ taskId }) => taskId) : outdatedContainers(context))];
}

const foreignContainers = (context: ClusterContext): readonly string[] =>
  Object.keys(context.folders).filter((taskId) => isForeign(context, taskId));

/** Whether the leader cannot host Jupyter because it lacks the share, and a healthy follower can. */
function mustLeaveForeignLeader(context: ClusterContext): boolean {
  const { leader, reports, healthy } = context;
  const canLead = ({ taskId, phase }: ContainerReport): boolean =>
    phase === 'member' && healthy.includes(taskId) && !isForeign(context, taskId);
  const isLeaderReachable = presentContainers(reports, healthy).some(({ taskId }) => taskId === leader?.taskId);
  return isLeaderReachable && isForeign(context, leader?.taskId) && Object.values(reports).some(canLead);
}

/**
 * The next step of a drain, a scale-down or else a rollout: transfer the leadership, or remove one follower. There is no step while the
 * cluster is degraded, so containers are removed one at a time. Only a leader without the share is replaced even then.
 */
export function leavingStep(context: ClusterContext): LeavingStep {
  if (context.leader !== null && mustLeaveForeignLeader(context)) return { kind: 'transferLeadership', taskId: context.leader.taskId };
  const leaving = leavingContainers(context);
  if (leaving.length === 0) return rolloutStep(context);
  if (!isClusterHealthy(context) || isEveryAgentLeaving(context)) return { kind: 'none' };
  const leader = leaving.find(({ taskId }) => taskId === context.leader?.taskId);
  if (leader !== undefined && leaving.length < context.size) return { kind: 'transferLeadership', taskId: leader.taskId };
  const next = leaving.find((report) => report !== leader);
  return next === undefined ? { kind: 'none' } : { kind: 'move', taskId: next.taskId };
}

/** Whether Mesos wants back every agent that runs a container. Removing one is then pointless: its replacement could not be placed. */
function isEveryAgentLeaving({ reports, leaving, size }: ClusterContext): boolean {
  const all = Object.values(reports);
  return all.length === size && all.every(({ agentId }) => leaving.some((offer) => offer.agentId === agentId));
}

/** The containers in surplus slots or on agents being drained. Among equally urgent ones, the highest slot comes first. */
function leavingContainers(context: ClusterContext): readonly ContainerReport[] {
  return Object.values(context.reports)
    .filter((report) => report.slot >= wantedSize(context) || isBeingDrained(context, report))
    .toSorted((a, b) => urgencyOf(context, b) - urgencyOf(context, a) || b.slot - a.slot);
}

/**
 * A maintenance window starts on time, so it must not queue behind a wait without a limit. Surplus slots keep their order, because slot
 * numbers must have no gaps.
 */
function urgencyOf(context: ClusterContext, report: ContainerReport): number {
  if (report.slot >= wantedSize(context)) return 0;
  return hasWindowStarted(context.leaving, report) ? 2 : Number(context.leaving.some(({ agentId }) => agentId === report.agentId));
}

/** Whether an operator drains the agent, or Mesos wants it back for maintenance. */
export function isBeingDrained(
  { commands, leaving }: ClusterContext,
  { agentId, hostname }: { readonly agentId: string | null; readonly hostname: string | null },
): boolean {
  return (hostname !== null && commands.drained.includes(hostname)) || leaving.some((offer) => offer.agentId === agentId);
}

/** Task ids of the containers that are about to be removed or lack the share. A canary is untested, so kernels stay on the old ones. */
export function avoidedByKernels(context: ClusterContext): readonly string[] {
  return [
    ...foreignContainers(context),
    ...leavingContainers(context).map(({ taskId }) => taskId),
    ...(context.rollout?.phase === 'canary' ? [] : outdatedContainers(context)),
    ...(context.removal === null ? [] : [context.removal.taskId]),
  ];
}

/**
 * Whether the planned removal should still happen. It is cancelled if its command is undone, another container fails, or another removal
 * is more urgent. An election alone does not cancel it, so the wait for kernels does not restart.
 */
export function isRemovalDue(context: ClusterContext): boolean {
  const { removal, reports, leader, rollout } = context;
  if (removal === null || removal.taskId === leader?.taskId || !areContainersStable(context) || mustLeaveForeignLeader(context))
    return false;
  const leaving = leavingContainers(context);
  if (removal.cause === 'rebalance') return leaving.length === 0 && !isActive(rollout) && hasSharedAgent(reports);
  if (removal.cause === 'rollout') return leaving.length === 0 && outdatedContainers(context).includes(removal.taskId);
  const own = leaving.find(({ taskId }) => taskId === removal.taskId);
  // The leader can leave only if a container stays to take over.
  const others = leaving.filter(({ taskId }) => taskId !== leader?.taskId || leaving.length < context.size);
  return (
    own !== undefined && others.every((other) => urgencyOf(context, other) <= urgencyOf(context, own)) && !isEveryAgentLeaving(context)
  );
}

export function canRemove(context: ClusterContext): boolean {
  return context.removal?.cause === 'rollout' ? isEtcdHealthy(context) : isClusterHealthy(context);
}

/** How long the planned removal waits for work; `null` for as long as it takes. */
export function kernelWaitMs(context: ClusterContext): number | null {
  const { removal, reports, commands, rebalanceWaitMs } = context;
  const report = reportOfTask(reports, removal?.taskId ?? '');
  if (removal === null || report === undefined) return null;
  if (hasWindowStarted(context.leaving, report)) return 0;
  if (removal.cause === 'rebalance') return rebalanceWaitMs ?? (removal.restoresTolerance === true ? limits.rebalanceKernelWaitMs : null);
  return commands.kernelWaitsMs?.[removal.cause === 'drain' ? drainKey(report.hostname ?? '') : removal.cause] ?? null;
}

const hasWindowStarted = (offers: readonly InverseOffer[], { agentId }: ContainerReport): boolean =>
  offers.some((offer) => offer.agentId === agentId && offer.hasStarted === true);

/** Whether these offers end the wait of the planned removal. */
export function startsWindow({ removal, reports, leaving }: ClusterContext, offers: readonly InverseOffer[]): boolean {
  const report = reportOfTask(reports, removal?.taskId ?? '');
  return report !== undefined && hasWindowStarted(offers, report) && !hasWindowStarted(leaving, report);
}

/** The containers whose work decides which one rebalancing moves. */
export const rebalanceCandidates = (context: ClusterContext): readonly ReachableNode[] =>
  movableContainers(context.reports, context.leader?.taskId ?? null).flatMap(({ taskId, address }) =>
    address === null ? [] : { taskId, address },
  );

/** Whether a scale-down has emptied the last slot, so that the cluster can shrink by one. */
export function canShrink({ reports, size, commands }: ClusterContext): boolean {
  return commands.size !== null && size > commands.size && reports[size - 1]?.phase === 'wanted';
}

/** Whether to rebalance: containers share an agent, the cluster is healthy, and no other planned change is pending. */
export function shouldRebalance(context: ClusterContext): boolean {
  if (wantedSize(context) > context.size) return false;
  return !isActive(context.rollout) && hasSharedAgent(context.reports) && isClusterHealthy(context) && leavingStep(context).kind === 'none';
}

/** The container to move to one of the offered agents, or `null` if no offer improves the distribution. */
export function rebalanceMove(context: ClusterContext, offered: readonly PlacementOffer[]): Move | null {
  if (!shouldRebalance(context)) return null;
  const { launchFailures, reports, leader } = context;
  const need = specToLaunch(context);
  const isUsable = (offer: PlacementOffer): boolean =>
    fits(offer, need) && offer.isLeaving !== true && !isBeingDrained(context, offer) && penaltyOf(launchFailures, offer.agentId) === 0;
  const offers = offered.filter((offer) => isUsable(offer) && !isAgentUnconfirmed(context, offer));
  return nextMove(reports, offers, leader?.taskId ?? null, context.removalCosts);
}

/** Why a container that `leavingStep` names has to go. */
function removalOf(context: ClusterContext, { taskId, slot, hostname }: ContainerReport): Removal {
  if (leavingContainers(context).length === 0) return { taskId, why: 'replaced by a rollout', cause: 'rollout' };
  if (slot >= wantedSize(context)) return { taskId, why: `scaling down to ${wantedSize(context)} containers`, cause: 'scale_down' };
  const agent = required(hostname, 'a hostname');
  return context.commands.drained.includes(agent)
    ? { taskId, why: `its agent ${agent} is drained`, cause: 'drain' }
    : { taskId, why: `its agent ${agent} is due for maintenance`, cause: 'maintenance' };
}

export const maintenanceActions = {
  /** Records the next removal and its cause. `leavingStep` yields no further one until the cluster is healthy again. */
  planRemoval: cluster.enqueueActions(({ context, enqueue }) => {
    const step = leavingStep(context);
    const report = step.kind === 'move' ? reportOfTask(context.reports, step.taskId) : undefined;
    if (report !== undefined) enqueue.assign({ removal: removalOf(context, report) });
  }),

  reportTransfer: cluster.enqueueActions(({ context, enqueue }) => {
    const leader = required(reportOfTask(context.reports, context.leader?.taskId ?? ''), "the leader's report");
    const reason = isForeign(context, leader.taskId) ? 'its folder is not the shared storage' : removalOf(context, leader).why;
    enqueue.emit(reported(createEvent('leader.transferring', { taskId: leader.taskId, reason })));
  }),

  evict: cluster.enqueueActions(({ context, enqueue }) => {
    const { taskId, why, cause } = required(context.removal, 'a planned removal');
    const target = containerOf(context, taskId);
    if (target !== undefined) enqueue.sendTo(target, { type: 'condemn', why, cause });
  }),

  noteBusyKernels: assignWith((_, event: On<'kernels.awaited'>) => ({ busyKernels: event.kernels })),

  noteRebalanceWait: assignWith((_, { kernelWaitMs: waitMs }: On<'containers.spread'>) =>
    waitMs === undefined ? {} : { rebalanceWaitMs: waitMs },
  ),

  noteRemovalCosts: assignWith((_, removalCosts: ClusterContext['removalCosts']) => ({ removalCosts })),

  forgetRemoval: cluster.assign({ removal: null, busyKernels: [], rebalanceWaitMs: null }),

  dropInverseOffer: assignWith(({ context }, event: On<'agent.staying'>) => ({
    leaving: context.leaving.filter(({ offerId }) => offerId !== event.offerId),
  })),

  /** Revives offers. This is also how a new agent is discovered, because Mesos does not announce one. */
  reviveOffers: cluster.enqueueActions(({ enqueue }) => {
    enqueue.sendTo('mesosSession', { type: 'offers.revive' });
  }),

  /** Plans the removal of a container that shares its agent. Its replacement is launched on the agent with the fewest containers. */
  planRebalance: enqueueWith(({ context, enqueue }, { offers }: On<'offers.received'>) => {
    const move = rebalanceMove(context, offers);
    if (move === null) return;
    const { taskId, hostname } = move.container;
    const why = `${hostname ?? 'its agent'} has more than one container, and ${move.to} has room`;
    enqueue.assign({ removal: { taskId, why, cause: 'rebalance', ...(move.restoresTolerance && { restoresTolerance: true }) } });
  }),
};

/** Mesos repeats inverse offers while an agent has containers, so only the first one for each agent is reported. */
export function reportInverseOffers({ context, enqueue }: EnqueueArgs, offers: readonly InverseOffer[]): void {
  const fresh = offers.filter(({ agentId }) => !context.leaving.some((offer) => offer.agentId === agentId));
  if (fresh.length > 0 && isEveryAgentLeaving({ ...context, leaving: [...context.leaving, ...offers] })) {
    return enqueue.emit(reported(createEvent('agent.maintenance_blocked', {})));
  }
  for (const { agentId } of fresh) {
    const { hostname = null } = Object.values(context.reports).find((report) => report.agentId === agentId) ?? {};
    enqueue.emit(reported(createEvent('agent.maintenance', { agent: hostname ?? agentId })));
  }
}
