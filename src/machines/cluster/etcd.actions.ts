/** Actions for the cluster etcd: starting members, recording the members and the leader, and notifying the other actors. */
import { etcdEndpoints, isProvisioned, reportOfTask } from '../../domain/containers/container-reports.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { isMemberOf } from '../../domain/etcd/membership.ts';
import type { ClusterToContainer } from '../shared/events.ts';
import { reported } from '../shared/report.ts';
import { containerId, containerOf, votersOf, type ClusterContext, type On } from './context.ts';
import { assignWith, cluster, enqueueWith } from './setup.ts';

/** The events that tell a container whether it leads and whether the route points to it. They are idempotent. */
function rolesOf({ leader, route }: ClusterContext, taskId: string): readonly ClusterToContainer[] {
  return [
    { type: taskId === leader?.taskId ? 'leader.gained' : 'leader.lost' },
    { type: taskId === route.container ? 'jupyter.exposed' : 'jupyter.withdrawn' },
  ];
}

export const etcdActions = {
  startInitialMembers: enqueueWith(({ context, enqueue }, { taskIds, initialCluster }: On<'membership.bootstrap'>) => {
    for (const target of taskIds.flatMap((taskId) => containerOf(context, taskId) ?? []))
      enqueue.sendTo(target, { type: 'etcd.start', initialCluster, initialClusterState: 'new' });
  }),

  startJoiningMember: enqueueWith(({ context, enqueue }, { taskId, initialCluster }: On<'member.start'>) => {
    const target = containerOf(context, taskId);
    if (target !== undefined) enqueue.sendTo(target, { type: 'etcd.start', initialCluster, initialClusterState: 'existing' });
  }),

  noteListed: assignWith((_, event: On<'members.listed'>) => ({ listed: event.listed })),

  noteHealthy: assignWith((_, event: On<'members.healthy'>) => ({ healthy: event.taskIds })),

  /**
   * Notifies each joining container that is a listed voter and responds. The list alone is not enough, because it includes initial members
   * whose etcd never started.
   */
  notifyJoined: cluster.enqueueActions(({ context, enqueue }) => {
    const voters = context.listed.filter(({ isLearner }) => !isLearner);
    for (const { slot, taskId, address, phase } of Object.values(context.reports)) {
      if (phase !== 'joining' || address === null || !context.healthy.includes(taskId)) continue;
      if (!voters.some((member) => isMemberOf(member, { taskId, address }))) continue;
      // An adopted container may be serving Jupyter. Send its role at once, because as a follower it would stop that Jupyter.
      for (const event of [{ type: 'member.joined' } as const, ...rolesOf(context, taskId)]) enqueue.sendTo(containerId(slot), event);
    }
  }),

  noteLeader: assignWith((_, event: On<'leader.settled'>) => ({ leader: event.leader })),

  forgetLeader: cluster.assign({ leader: null }),

  raiseQuorumLost: cluster.raise({ type: 'quorum.lost' }),

  noteSnapshots: assignWith((_, event: On<'snapshots.kept'>) => ({ snapshots: event.kept })),

  /** The id is empty if the leader's status did not include one. */
  sendClusterId: enqueueWith(({ enqueue }, { leader: { clusterId = '', taskId } }: On<'leader.settled'>) =>
    enqueue.sendTo('snapshots', { type: 'etcd.identified', clusterId, leader: taskId }),
  ),

  forwardSnapshotCommand: enqueueWith(({ enqueue }, command: On<'etcd.snapshot' | 'etcd.restore'>) => enqueue.sendTo('snapshots', command)),

  /** Tells each container whether it leads and whether the route points to it. */
  sendRoles: cluster.enqueueActions(({ context, enqueue }) => {
    for (const { taskId } of Object.values(context.reports)) {
      const target = containerOf(context, taskId);
      if (target === undefined) continue;
      for (const role of rolesOf(context, taskId)) enqueue.sendTo(target, role);
    }
  }),

  /**
   * Triggers an election when the leader's container reports that its etcd died, without waiting for Mesos or the election timeout. If a
   * poll has already cleared `leader`, the holder of NAME-0 identifies it.
   */
  triggerElection: enqueueWith(({ context, enqueue }, event: On<'container.died'>) => {
    if (event.service !== 'etcd') return;
    if (event.taskId !== (context.leader?.taskId ?? context.names[0])) return;
    const endpoints = etcdEndpoints(context.reports).filter(({ taskId }) => taskId !== event.taskId);
    if (endpoints.length === 0) return;
    enqueue.emit(reported(createEvent('leader.died', { taskId: event.taskId })));
    enqueue.sendTo('failover', { type: 'etcd.died', taskId: event.taskId });
    enqueue.sendTo('leaderWatch', { type: 'members.changed', endpoints, voters: votersOf(context) });
  }),

  /**
   * Sends the leader to the failover chart, but only once its container is provisioned. A new daemon provisions every container again, which
   * would stop a Jupyter that has started there but is not routed yet.
   */
  sendLeaderToFailover: cluster.enqueueActions(({ context, enqueue }) => {
    const report = context.leader === null ? undefined : reportOfTask(context.reports, context.leader.taskId);
    if (report !== undefined && report.address !== null && isProvisioned(report))
      enqueue.sendTo('failover', { type: 'leader.changed', leader: { taskId: report.taskId, address: report.address } });
  }),
};
