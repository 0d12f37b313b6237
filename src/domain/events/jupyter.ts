/** Jupyter, its kernels, and the route from the gateways to it. */
import { defineEvent, defineFailure, task, taskAndReason } from './define.ts';

const failedStarts = { taskIds: 'strings', reason: 'string' } as const;

export const jupyterEvents = {
  'jupyter.unresponsive': defineEvent('warning', task, (f) => `Jupyter on ${f.taskId} is unresponsive and is restarted if this persists`),
  'jupyter.down': defineEvent('warning', task, (f) => `Jupyter on ${f.taskId} is down`),
  'jupyter.start_failed': defineEvent('warning', taskAndReason, (f) => `Jupyter on ${f.taskId} did not start, retrying: ${f.reason}`),
  'jupyter.stop_failed': defineEvent('warning', taskAndReason, (f) => `cannot stop Jupyter on ${f.taskId}: ${f.reason}`),
  'jupyter.relocating': defineEvent(
    'warning',
    failedStarts,
    (f) => `Jupyter does not start in ${f.taskIds.join(', ')}, transferring the leadership: ${f.reason}`,
  ),
  'jupyter.failing': defineEvent(
    'error',
    failedStarts,
    (f) => `Jupyter starts in none of ${f.taskIds.join(', ')}, retrying with backoff: ${f.reason}`,
  ),
  'jupyter.storage_unusable': defineFailure('error', 'Jupyter cannot use the shared storage, retrying'),
  'jupyter.lease_failed': defineFailure('warning', 'cannot write the serving lease to etcd, retrying'),
  'jupyter.lease_revoked': defineEvent('warning', task, (f) => `a standby daemon revoked the serving lease of the lost leader ${f.taskId}`),
  'jupyter.lease_expired': defineEvent('warning', task, (f) => `the serving lease of ${f.taskId} expired, so its Jupyter is fenced`),
  'kernel.killed': defineEvent('warning', { ...task, notebook: 'string', outOfMemory: 'boolean?' }, (f) => {
    const cause = f.outOfMemory === false ? '' : ` (${f.outOfMemory === null ? 'possibly ' : ''}out of memory)`;
    return `the kernel of ${f.notebook || 'a notebook'} in ${f.taskId} was killed${cause} and restarts`;
  }),
  'route.opened': defineEvent('info', { ...task, epoch: 'number' }, (f) => `routing to Jupyter on ${f.taskId} (epoch ${f.epoch})`),
  'route.open_failed': defineFailure('warning', 'cannot open the route in the infra etcd, retrying'),
  'route.close_failed': defineFailure('warning', 'cannot close the route in the infra etcd, retrying'),
  'route.read_failed': defineFailure('warning', 'cannot read the route from the infra etcd, retrying'),
  'route.gateway_pending': defineFailure('warning', 'failover waits until a gateway closes its connections or its lease expires'),
  'route.drain_failed': defineFailure('warning', 'stopping Jupyter with requests in flight'),
  'route.drain_cancelled': defineEvent('warning', task, (f) => `${f.taskId} does not follow the new leader, aborting its requests`),
};
