/** The cluster's setup with all named actions and guards. Each region is built from it. */
import { hasOnlyUnreachableMembers, isEveryMemberDead, possibleMembers, stillHealthy } from '../../domain/containers/container-reports.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { avoidedAgents } from '../../domain/mesos/launch-failures.ts';
import { canLose, isMajorityDead, quorum } from '../../domain/etcd/membership.ts';
import { reasonOf } from '../shared/slots.ts';
import { rosterUpdates } from './child-updates.ts';
import { containersActions } from './containers.actions.ts';
import {
  containerOf,
  desiredNames,
  isFailingOver,
  isFormed,
  isForming,
  nodesToAudit,
  nodesToPublish,
  votersOf,
  wantedSize,
  type ClusterContext,
  type On,
} from './context.ts';
import { etcdActions } from './etcd.actions.ts';
import { lostHostActions } from './lost-host.actions.ts';
import { canRemove, isRemovalDue, shouldRebalance, maintenanceActions, rebalanceMove } from './maintenance.actions.ts';
import { markedGoneActions } from './marked-gone.actions.ts';
import { mesosActions } from './mesos.actions.ts';
import { observationActions } from './observations.actions.ts';
import { graceMs, overloadActions } from './overload.actions.ts';
import { rolloutActions } from './rollout.actions.ts';
import { serviceActions } from './service.actions.ts';
import { cluster } from './setup.ts';
import { switchoverObstacle } from './switchover.ts';

export const chart = cluster.extend({
  actions: {
    ...containersActions,
    ...mesosActions,
    ...markedGoneActions,
    ...lostHostActions,
    ...overloadActions,
    ...etcdActions,
    ...serviceActions,
    ...maintenanceActions,
    ...rolloutActions,
    ...observationActions,
  },
  guards: {
    hasNamesToAssign: ({ context }) => desiredNames(context) !== context.names,
    hasNamesToPublish: ({ context }) => nodesToPublish(context).length > 0,
    isFailingOver: ({ context }) => isFailingOver(context),
    hasContainerToLaunch: ({ context }) => Object.values(context.reports).some(({ phase }) => phase === 'wanted'),
    hasNamesToAudit: ({ context }) => nodesToAudit(context).length > 0,
    // A failed bootstrap starts again by itself, unless its members cannot be killed.
    hasLostQuorum: ({ context }) =>
      (isFormed(context) || hasOnlyUnreachableMembers(context.reports)) &&
      context.leader === null &&
      stillHealthy(context.reports, context.healthy).length < quorum(context.size),
    /** The members may only be slow, unless Mesos has reported their majority dead. */
    mayQuorumBeSlow: ({ context }) => context.isOverloaded && possibleMembers(context.reports).length >= quorum(votersOf(context)),
    mayBeSlow: ({ context }, { taskId, isOverdue }: { taskId: string; isOverdue?: true }) =>
      isOverdue !== true && containerOf(context, taskId) !== undefined && graceMs(context, taskId) > 0,
    hasQuorumWithout: ({ context }, { taskId }: On<'container.silent'>) =>
      canLose(context.listed, stillHealthy(context.reports, context.healthy), [taskId]),
    // Mesos has reported every member of a formed cluster dead, so bootstrapping a new one cannot discard live data.
    areAllMembersDead: ({ context }) => isFormed(context) && isEveryMemberDead(context.reports, context.size),
    areAllInitialMembersDead: ({ context }) => !isFormed(context) && isEveryMemberDead(context.reports, context.size),
    mayHaveMajority: ({ context }) => !hasDeadMajority(context),
    isRecovered: ({ context }) => context.leader !== null && !hasDeadMajority(context),
    mustForceNewCluster: ({ context }) => context.onQuorumLoss !== 'ask' && hasDeadMajority(context),
    isForming: ({ context }) => isForming(context),
    canGrow: ({ context }) => wantedSize(context) > context.size && !isForming(context) && context.leader !== null,
    shouldRebalance: ({ context }) => shouldRebalance(context),
    hasBetterOffer: ({ context }, { offers }: On<'offers.received'>) => rebalanceMove(context, offers) !== null,
    isRemovalDue: ({ context }) => isRemovalDue(context),
    canRemove: ({ context }) => canRemove(context),
    canSwitchOver: ({ context }, { taskId }: On<'leader.switchover'>) => switchoverObstacle(context, taskId) === null,
    mustSwitchOver: ({ context }, { taskId, isUrgent }: On<'leader.switchover'>) =>
      isUrgent === true && switchoverObstacle(context, taskId) === null,
    hasStaleRoster: ({ context }) => rosterUpdates(context).length > 0,
    hasShortage: ({ context }) => context.shortage !== '',
    hasAvoidedAgents: ({ context }) => avoidedAgents(context.launchFailures).length > 0,
  },
});

/** Builds the transition for an error in a child actor, which is a bug: the daemon reports it and exits, and its supervisor restarts it. */
export const exitOnFailure = (actor: string, target = 'deposed') =>
  ({
    target,
    actions: {
      type: 'report',
      params: ({ event }: { event: { error: unknown } }) => createEvent('daemon.actor_failed', { actor, reason: reasonOf(event.error) }),
    },
  }) as const;

/** Whether Mesos has reported the majority of the voters dead. */
function hasDeadMajority({ listed, reports, size }: ClusterContext): boolean {
  const mayLive = possibleMembers(reports).map(({ taskId }) => taskId);
  return Object.keys(reports).length === size && isMajorityDead(listed, mayLive);
}
