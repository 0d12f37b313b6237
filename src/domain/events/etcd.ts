/** Membership, leadership and quorum of the etcd in the containers. */
import { defineEvent, defineFailure, task, taskAndReason } from './define.ts';

const survivor = { taskId: 'string', revision: 'string' } as const;

export const etcdEvents = {
  'etcd.bootstrapping': defineEvent('info', { size: 'number' }, (f) => `bootstrapping an etcd cluster of ${f.size} containers`),
  'etcd.all_members_lost': defineEvent(
    'error',
    {},
    () => 'all etcd members died: creating a new cluster from their logs, or else from the latest snapshot. Files in /shared are kept',
  ),
  'etcd.log_saved': defineEvent('info', task, (f) => `saved the log of the dead member ${f.taskId} for the new etcd cluster`),
  'etcd.log_failed': defineFailure('warning', "cannot recover etcd's keys from the dead members' logs, retrying"),
  'etcd.logs_missing': defineFailure('warning', 'the new etcd cluster may lack the latest writes'),
  'etcd.complete': defineEvent('info', { size: 'number' }, (f) => `etcd has all ${f.size} members again`),
  'member.adding': defineEvent('info', task, (f) => `adding ${f.taskId} to etcd as a learner`),
  'member.starting': defineEvent('info', task, (f) => `starting etcd in ${f.taskId}`),
  'member.start_failed': defineEvent('warning', taskAndReason, (f) => `etcd in ${f.taskId} did not start: ${f.reason}`),
  'member.promoting': defineEvent('info', task, (f) => `promoting ${f.taskId} to a voter`),
  'member.removing': defineEvent(
    'info',
    { memberId: 'string', reason: 'string' },
    (f) => `removing member ${f.memberId} from etcd: ${f.reason}`,
  ),
  'member.replacing': defineEvent('warning', taskAndReason, (f) => `replacing ${f.taskId}: ${f.reason}`),
  'member.change_deferred': defineFailure('info', 'membership change deferred'),
  'leader.elected': defineEvent('info', { ...task, term: 'string' }, (f) => `${f.taskId} leads etcd in term ${f.term}`),
  'leader.died': defineEvent('warning', task, (f) => `the etcd leader ${f.taskId} died, triggering an election`),
  'leader.transferring': defineEvent('info', taskAndReason, (f) => `transferring the leadership from ${f.taskId}: ${f.reason}`),
  'leader.transfer_failed': defineFailure('warning', 'cannot transfer the etcd leadership'),
  'quorum.lost': defineEvent(
    'error',
    { members: 'strings' },
    (f) =>
      `etcd lost its quorum. Members that may still be running: ${f.members.join(', ') || 'none'}. ` +
      'If the majority is permanently gone, run `./regent recover`',
  ),
  'quorum.confirmation_needed': defineEvent(
    'error',
    { reason: 'string' },
    (f) => `most etcd members have died, and recovery needs confirmation: ${f.reason}. Run \`./regent recover\``,
  ),
  'quorum.discarding_members': defineEvent(
    'warning',
    { survivor: 'string?', members: 'strings' },
    (f) =>
      `recovering etcd from ${f.survivor ?? 'the newest snapshot'}, which may lack writes that these members have: ${f.members.join(', ')}`,
  ),
  'quorum.force_deferred': defineFailure('warning', 'not forcing a new etcd cluster'),
  'quorum.force_failed': defineFailure('error', 'cannot force a new etcd cluster, retrying'),
  'quorum.forced': defineEvent(
    'warning',
    survivor,
    (f) => `most etcd members died: forced a new cluster from ${f.taskId} at revision ${f.revision}. Any later writes are lost`,
  ),
  'quorum.recovered': defineEvent(
    'warning',
    survivor,
    (f) => `recovered etcd from ${f.taskId} at revision ${f.revision}. Any later writes are lost, and the other members are replaced`,
  ),
  'quorum.recovery_failed': defineFailure('error', 'etcd recovery failed'),
};
