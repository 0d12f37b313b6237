/** Actions about etcd in the containers: start it, note its members and its leader, tell the other actors. */
import { etcdEndpoints, isProvisioned, reportOfTask } from '../../domain/container-reports.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { isMemberOf } from '../../domain/membership.ts';
import type { ClusterToContainer } from '../events.ts';
import { reported } from '../report.ts';
import { containerId, containerOf, votersOf, type ClusterContext } from './context.ts';
import { cluster } from './setup.ts';

/** What a container has to know of the leader and of Jupyter's address. Telling it again does no harm. */
function rolesOf({ leader, exposed }: ClusterContext, taskId: string): readonly ClusterToContainer[] {
  return [
    { type: taskId === leader?.taskId ? 'leader.gained' : 'leader.lost' },
    { type: taskId === exposed.container ? 'jupyter.exposed' : 'jupyter.withdrawn' },
  ];
}

export const etcdActions = {
  startEtcd: cluster.enqueueActions(({ context, event, enqueue }) => {
    const start =
      event.type === 'membership.bootstrap'
        ? { taskIds: event.taskIds, initialCluster: event.initialCluster, initialClusterState: 'new' as const }
        : event.type === 'member.start'
          ? { taskIds: [event.taskId], initialCluster: event.initialCluster, initialClusterState: 'existing' as const }
          : null;
    if (start === null) return;
    for (const taskId of start.taskIds) {
      const target = containerOf(context, taskId);
      if (target === undefined) continue;
      const { initialCluster, initialClusterState } = start;
      enqueue.sendTo(target, { type: 'etcd.start', initialCluster, initialClusterState });
    }
  }),

  noteListed: cluster.assign(({ event }) => (event.type === 'members.listed' ? { listed: event.listed } : {})),

  noteHealthy: cluster.assign(({ event }) => (event.type === 'members.healthy' ? { healthy: event.taskIds } : {})),

  /** A voter by etcd's list, and its etcd answers: a founder is listed even if its etcd was never started. */
  tellJoined: cluster.enqueueActions(({ context, enqueue }) => {
    const voters = context.listed.filter(({ isLearner }) => !isLearner);
    for (const { slot, taskId, address, phase } of Object.values(context.reports)) {
      if (phase !== 'joining' || address === null || !context.healthy.includes(taskId)) continue;
      if (!voters.some((member) => isMemberOf(member, { taskId, address }))) continue;
      // One that an earlier daemon left may serve Jupyter: until it hears of that, it would end what other members must not serve.
      for (const told of [{ type: 'member.joined' } as const, ...rolesOf(context, taskId)]) enqueue.sendTo(containerId(slot), told);
    }
  }),

  noteLeader: cluster.assign(({ event }) => (event.type === 'leader.settled' ? { leader: event.leader } : {})),

  forgetLeader: cluster.assign({ leader: null }),

  noteSnapshots: cluster.assign(({ event }) => (event.type === 'snapshots.kept' ? { snapshots: event.kept } : {})),

  tellClusterId: cluster.enqueueActions(({ context, enqueue }) => {
    enqueue.sendTo('snapshots', { type: 'etcd.identified', clusterId: context.leader?.clusterId ?? '' });
  }),

  passSnapshotOrder: cluster.enqueueActions(({ event, enqueue }) => {
    if (event.type === 'etcd.snapshot' || event.type === 'etcd.restore') enqueue.sendTo('snapshots', event);
  }),

  /** Leader and followers hear of their roles. */
  tellRoles: cluster.enqueueActions(({ context, enqueue }) => {
    for (const { taskId } of Object.values(context.reports)) {
      const target = containerOf(context, taskId);
      if (target === undefined) continue;
      for (const role of rolesOf(context, taskId)) enqueue.sendTo(target, role);
    }
  }),

  /**
   * The leader's container tells of the end of its etcd before Mesos does: the other members need not wait for that, nor for a timeout. A
   * look at etcd may have missed the leader by then; the first name is still its own.
   */
  haveOthersElect: cluster.enqueueActions(({ context, event, enqueue }) => {
    if (event.type !== 'container.died' || event.service !== 'etcd') return;
    if (event.taskId !== (context.leader?.taskId ?? context.names[0])) return;
    const endpoints = etcdEndpoints(context.reports).filter(({ taskId }) => taskId !== event.taskId);
    if (endpoints.length === 0) return;
    enqueue.emit(reported(createEvent('leader.died', { taskId: event.taskId })));
    enqueue.sendTo('leaderWatch', { type: 'members.changed', endpoints, voters: votersOf(context) });
  }),

  /**
   * Where Jupyter belongs. A daemon that takes over first provisions each container again, which ends a Jupyter that is not exposed: none
   * may be started there meanwhile.
   */
  tellWhereJupyterBelongs: cluster.enqueueActions(({ context, enqueue }) => {
    const report = context.leader === null ? undefined : reportOfTask(context.reports, context.leader.taskId);
    if (report !== undefined && report.address !== null && isProvisioned(report))
      enqueue.sendTo('gateway', { type: 'leader.changed', leader: { taskId: report.taskId, address: report.address } });
  }),
};
