/**
 * Derives what the cluster's children need to know from its context. Every event here states a fact that holds now, so a child may receive
 * it any number of times, and no handler has to work out which of them its own change affects.
 */
import { isActive } from '../../domain/changes/rollout.ts';
import {
  etcdEndpoints,
  isProvisioned,
  isSeeding,
  presentNodes,
  reportOfTask,
  sparedMembers,
  stillHealthy,
  wantedMembers,
  type ContainerReport,
} from '../../domain/containers/container-reports.ts';
import { isRefused, refusalReason } from '../../domain/containers/share-marker.ts';
import { canLose, isMemberOf } from '../../domain/etcd/membership.ts';
import { isSameRoster, mayRunKernels, type Roster } from '../../domain/jupyter/kernel-lease.ts';
import type { SubscriptionCommand } from '../../domain/mesos/observations.ts';
import type { InverseOffer } from '../../domain/mesos/placement.ts';
import type * as Events from '../shared/events.ts';
import { containerId, isFormed, rolloutView, votersOf, type ClusterContext } from './context.ts';
import { admittedReports, isForeign, shareClients } from './folders.ts';
import { avoidedByKernels } from './maintenance.actions.ts';

/** A child's id, and an event for it. */
export type Update =
  | readonly ['failover', Events.ClusterToFailover]
  | readonly ['roster', Events.ClusterToRoster]
  | readonly ['jobs', Events.ClusterToJobs]
  | readonly ['membership', Events.ClusterToMembership]
  | readonly ['leaderWatch', Events.ClusterToWatch]
  | readonly ['storage', Events.ClusterToStorage]
  | readonly ['marker', Events.ClusterToMarker]
  | readonly ['snapshots', Events.ClusterToSnapshots]
  | readonly ['rollout', Events.ClusterToRollout]
  | readonly ['daemonLease', Events.LoadChanged]
  | readonly ['mesosSession', SubscriptionCommand]
  | readonly [`container-${number}`, Events.ClusterToContainer];

/** Everything that follows from the containers' reports, their health and etcd's member list. */
export function childUpdates(context: ClusterContext): readonly Update[] {
  const offerIds = offersOfEmptyAgents(context).map(({ offerId }) => offerId);
  return [
    ...failoverUpdates(context),
    ...etcdUpdates(context),
    ['marker', { type: 'clients.changed', clients: shareClients(context) }],
    ...containerUpdates(context),
    ...when(offerIds.length > 0, ['mesosSession', { type: 'agents.release', offerIds }]),
    ...rolloutUpdates(context),
  ];
}

/** The part that follows from the leader and the route. It causes no call to etcd, which would compete with a failover. */
export function leadershipUpdates(context: ClusterContext): readonly Update[] {
  return [
    ...containerUpdates(context),
    ...Object.values(context.reports).flatMap((report) => roleUpdates(context, report)),
    ...failoverUpdates(context),
    ...rolloutUpdates(context),
  ];
}

const when = (condition: boolean, ...updates: readonly Update[]): readonly Update[] => (condition ? updates : []);

/**
 * The leader comes last, because it can start a Jupyter. That Jupyter needs the new roster to replace lost kernels at once, and the route
 * of a lost container must close without a drain.
 */
function failoverUpdates(context: ClusterContext): readonly Update[] {
  const { reports, markedGone, leader } = context;
  // A Jupyter on an agent that is marked gone may still run, so it must be stopped or fenced.
  const dead = Object.values(reports).filter(({ phase, taskId }) => phase === 'lost' && !markedGone.includes(taskId));
  const updates = [...rosterUpdates(context), ...dead.map(({ taskId }): Update => ['failover', { type: 'container.gone', taskId }])];
  // Saves to a foreign folder would vanish at the next move. The route stays closed until the leadership has moved.
  if (leader !== null && isForeign(context, leader.taskId))
    return [
      ...updates,
      ['failover', { type: 'leader.changed', leader: null }],
      ...when(context.route.container === leader.taskId, ['failover', { type: 'jupyter.died', taskId: leader.taskId }]),
    ];
  const report = reportOfTask(reports, leader?.taskId ?? '');
  // A new daemon provisions every container again, which would stop a Jupyter that has started there but is not routed yet.
  if (report?.address == null || !isProvisioned(report)) return updates;
  return [...updates, ['failover', { type: 'leader.changed', leader: { taskId: report.taskId, address: report.address } }]];
}

/** Each roster costs a call to Jupyter, so one that has been sent is not repeated. */
export function rosterUpdates(context: ClusterContext): readonly Update[] {
  const event = { type: 'roster.changed', roster: rosterOf(context) } as const;
  return when(!isSameRoster(event.roster, context.roster), ['failover', event], ['roster', event], ['jobs', event]);
}

export function watchUpdates(context: ClusterContext): readonly Update[] {
  const endpoints = etcdEndpoints(context.reports);
  return when(endpoints.length > 0, ['leaderWatch', { type: 'members.changed', endpoints, voters: votersOf(context) }]);
}

function etcdUpdates(context: ClusterContext): readonly Update[] {
  const { reports, healthy, leader, listed } = context;
  const formed = isFormed(context);
  const admitted = admittedReports(context);
  const wanted = wantedMembers(admitted, healthy, formed);
  const spared = sparedMembers(reports, healthy, context.isOverloaded);
  const nodes = presentNodes(admitted, healthy).filter(({ taskId }) => !isForeign(context, taskId));
  // The other members may lack acknowledged writes.
  const healthyFirst = nodes.toSorted((a, b) => Number(healthy.includes(b.taskId)) - Number(healthy.includes(a.taskId)));
  const voters = listed.flatMap(({ name, isLearner }) => (isLearner ? [] : [name]));
  return [
    ['membership', { type: 'members.wanted', wanted, spared, endpoints: etcdEndpoints(reports, leader?.taskId), formed }],
    ...watchUpdates(context),
    ['storage', { type: 'nodes.changed', nodes }],
    ['snapshots', { type: 'nodes.changed', nodes: healthyFirst }],
    ['snapshots', { type: 'etcd.observed', healthy, voters, isSeeding: isSeeding(reports, healthy, listed) }],
  ];
}

/** What each container waits for in its phase, if that holds now. */
function containerUpdates(context: ClusterContext): readonly Update[] {
  const { reports, healthy, leader, listed } = context;
  const killable = killableContainers(context);
  return Object.values(reports).flatMap((report): readonly Update[] => {
    const { taskId, phase, address, etcdStarted } = report;
    const id = containerId(report.slot);
    if (isRefused(context.folders, report))
      return [[id, { type: 'condemn', why: refusalReason(context.folders, report), isRefused: true }]];
    // A stored container whose etcd responds is running. Its pinned host key then confirms its identity.
    if (phase === 'launching')
      return when(etcdStarted && (healthy.includes(taskId) || taskId === leader?.taskId), [id, { type: 'member.responding' }]);
    if (phase === 'condemned') return when(killable.includes(taskId), [id, { type: 'kill.granted' }]);
    // In other cases only a fresh member list proves a removal: the initial members may have elected a leader unobserved.
    if (phase === 'outOfReach' || phase === 'abandoned') return when(!isFormed(context) && !etcdStarted, [id, { type: 'member.removed' }]);
    // The list alone is not enough, because it includes initial members whose etcd never started.
    if (phase !== 'joining' || address === null || !healthy.includes(taskId)) return [];
    const isVoter = listed.some((member) => !member.isLearner && isMemberOf(member, { taskId, address }));
    // An adopted container may be serving Jupyter. It needs its role at once, because as a follower it would stop that Jupyter.
    return when(isVoter, [id, { type: 'member.joined' }], ...roleUpdates(context, report));
  });
}

function roleUpdates({ leader, route }: ClusterContext, { slot, taskId }: ContainerReport): readonly Update[] {
  return [
    [containerId(slot), { type: taskId === leader?.taskId ? 'leader.gained' : 'leader.lost' }],
    [containerId(slot), { type: taskId === route.container ? 'jupyter.exposed' : 'jupyter.withdrawn' }],
  ];
}

export const rolloutUpdates = (context: ClusterContext): readonly Update[] =>
  isActive(context.rollout) ? [['rollout', { type: 'cluster.changed', view: rolloutView(context) }]] : [];

/** The evicted containers that etcd can lose together and keep its quorum. There are none until its members are known. */
function killableContainers(context: ClusterContext): readonly string[] {
  const healthy = stillHealthy(context.reports, context.healthy);
  const killable: string[] = [];
  for (const { phase, taskId } of Object.values(context.reports))
    if (phase === 'condemned' && canLose(context.listed, healthy, [...killable, taskId])) killable.push(taskId);
  return killable;
}

/** The inverse offers that can be accepted, because their agents no longer run a container. */
export function offersOfEmptyAgents({ reports, leaving }: ClusterContext): readonly InverseOffer[] {
  const running = Object.values(reports).filter(({ phase }) => phase !== 'wanted' && phase !== 'lost');
  return leaving.filter(({ agentId }) => !running.some((report) => report.agentId === agentId));
}

/** The containers that may run kernels. */
export function rosterOf(context: ClusterContext): Roster {
  const { reports, stored, healthy, leader, commands, placement } = context;
  const avoided = avoidedByKernels(context);
  const isUsable = ({ taskId, phase }: ContainerReport): boolean =>
    taskId === leader?.taskId ? phase === 'member' || phase === 'joining' : phase === 'member' && healthy.includes(taskId);
  const reported = Object.values(reports)
    .filter(mayRunKernels)
    .map((report) => ({ ...report, accepts: isUsable(report) && !avoided.includes(report.taskId) }));
  // Kernels outlive the daemon, so a stored container counts until its statechart has reported.
  const unreported = stored.intents
    .filter(({ slot, etcdStarted }) => etcdStarted && reports[slot] === undefined)
    .map((intent) => ({ ...intent, accepts: false }));
  return {
    placement: commands.kernels ?? placement,
    // A container without an address was never provisioned, so it runs no kernel.
    hosts: [...reported, ...unreported].flatMap(({ taskId, address, accepts }) => (address === null ? [] : { taskId, address, accepts })),
  };
}
