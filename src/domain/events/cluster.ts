/** Operator commands, hostnames and the shared storage. */
import { defineEvent, defineFailure, task } from './define.ts';

export const clusterEvents = {
  'cluster.paused': defineEvent('info', {}, () => 'paused: no changes or repairs until `./regent resume`'),
  'cluster.resumed': defineEvent('info', {}, () => 'resumed: reconciling the cluster'),
  'cluster.scaling': defineEvent('info', { from: 'number', to: 'number' }, (f) => `scaling from ${f.from} to ${f.to} containers`),
  'cluster.scaling_deferred': defineEvent('info', { to: 'number' }, (f) => `scaling to ${f.to} containers after etcd has bootstrapped`),
  'names.assigned': defineEvent('info', { ...task, hostname: 'string' }, (f) => `${f.taskId} is named ${f.hostname}`),
  'names.swapped': defineEvent(
    'info',
    { ...task, hostname: 'string', vacated: 'string', previous: 'string' },
    (f) => `hostname swap: ${f.taskId} becomes ${f.hostname}, and ${f.vacated} goes to the old leader or its replacement`,
  ),
  'names.audit_failed': defineFailure('warning', 'cannot check the hosts files, retrying'),
  'names.publish_failed': defineFailure('warning', 'cannot update the hosts files, retrying'),
  'storage.unavailable': defineFailure('error', 'the shared storage is unavailable, so notebooks cannot be opened or saved'),
};
