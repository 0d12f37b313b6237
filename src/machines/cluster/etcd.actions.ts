/** Actions for the cluster etcd: starting members, triggering an election, and snapshots. */
import { etcdEndpoints } from '../../domain/containers/container-reports.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import type { RecoveryOutput } from '../etcd/recovery.machine.ts';
import { reported } from '../shared/report.ts';
import { containerOf, votersOf, type On } from './context.ts';
import { assignWith, cluster, enqueueWith } from './setup.ts';

export const etcdActions = {
  startInitialMembers: enqueueWith(({ context, enqueue }, { taskIds, initialCluster }: On<'membership.bootstrap'>) => {
    for (const target of taskIds.flatMap((taskId) => containerOf(context, taskId) ?? []))
      enqueue.sendTo(target, { type: 'etcd.start', initialCluster, initialClusterState: 'new' });
  }),

  startJoiningMember: enqueueWith(({ context, enqueue }, { taskId, initialCluster }: On<'member.start'>) => {
    const target = containerOf(context, taskId);
    if (target !== undefined) enqueue.sendTo(target, { type: 'etcd.start', initialCluster, initialClusterState: 'existing' });
  }),

  forgetLeader: cluster.assign({ leader: null }),

  raiseQuorumLost: cluster.raise({ type: 'quorum.lost' }),

  notifyQuorumRegained: cluster.sendTo('recovery', { type: 'quorum.regained' }),

  forwardConfirmation: enqueueWith(({ enqueue }, command: On<'etcd.recover'>) => enqueue.sendTo('recovery', command)),

  confirmSeed: enqueueWith(({ enqueue }, command: On<'etcd.recover'>) => enqueue.sendTo('membership', command)),

  noteSurvey: assignWith(({ context }, { survey }: RecoveryOutput) => ({ survey: survey ?? context.survey })),

  forgetSurvey: cluster.assign({ survey: null }),

  /** Reports why the plan allowed no recovery. */
  reportDeferral: enqueueWith(({ enqueue }, { step, isConfirmed }: RecoveryOutput) => {
    const refuse = isConfirmed ? 'quorum.recovery_failed' : 'quorum.force_failed';
    const codes = { wait: isConfirmed ? refuse : 'quorum.force_deferred', confirm: 'quorum.confirmation_needed', refuse } as const;
    if (step !== null && 'why' in step) enqueue.emit(reported(createEvent(codes[step.kind], { reason: step.why })));
  }),

  /** Kills the learners and the members without a first leader that outlive all others. They block a new bootstrap. */
  killStrandedMembers: enqueueWith(({ context, enqueue }, { step }: RecoveryOutput) => {
    for (const target of (step?.kind === 'discard' ? step.taskIds : []).flatMap((taskId) => containerOf(context, taskId) ?? [])) {
      enqueue.sendTo(target, { type: 'condemn', why: 'it is a learner or never had a leader, and the other members have died' });
      enqueue.sendTo(target, { type: 'kill.granted' });
    }
  }),

  noteSnapshots: assignWith((_, event: On<'snapshots.kept'>) => ({ snapshots: event.kept })),

  forwardSnapshotCommand: enqueueWith(({ enqueue }, command: On<'etcd.snapshot' | 'etcd.restore'>) => enqueue.sendTo('snapshots', command)),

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
};
