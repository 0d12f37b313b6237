/** Maintenance of a host and of Calico's datastore. */
import { defineEvent, defineFailure } from './define.ts';

export const hostEvents = {
  'calico.key_restored': defineEvent(
    'warning',
    { path: 'string', damage: ['deleted', 'corrupted'] },
    (f) => `restored ${f.path}, which was ${f.damage}`,
  ),
  'calico.restore_failed': defineFailure('warning', "cannot repair Calico's datastore, retrying"),
  'calico.check_failed': defineEvent(
    'warning',
    { path: 'string', reason: 'string' },
    (f) => `cannot check whether ${f.path} is in use: ${f.reason}`,
  ),
  'calico.addresses_released': defineEvent(
    'info',
    { containerId: 'string', addresses: 'strings' },
    (f) => `released ${f.addresses.join(', ') || 'the Calico records'} of the removed container ${f.containerId}`,
  ),
  'calico.collection_failed': defineFailure('warning', 'cannot collect leaked addresses, retrying'),
  'disk.writes_blocked': defineEvent(
    'error',
    { path: 'string' },
    (f) => `the disk of ${f.path} is full: blocked the users' writes, and released the reserve`,
  ),
  'disk.writes_allowed': defineEvent('info', { path: 'string' }, (f) => `the disk of ${f.path} has space again: allowed the users' writes`),
  'disk.filled': defineEvent(
    'warning',
    { taskId: 'string', path: 'string', stopped: 'string', deletedMib: 'number', freeMib: 'number' },
    (f) =>
      `only ${f.freeMib} MiB of disk space left: ${f.path} in ${f.taskId} filled it` +
      (f.stopped === '' ? '' : `; stopped ${f.stopped}`) +
      (f.deletedMib === 0 ? '' : `; deleted its ${f.deletedMib} MiB`),
  ),
  'disk.container_killed': defineEvent(
    'error',
    { containerId: 'string', writtenMib: 'number', freeMib: 'number' },
    (f) => `only ${f.freeMib} MiB of disk space left: killed container ${f.containerId}, which wrote ${f.writtenMib} MiB outside /shared`,
  ),
  'disk.eviction_deferred': defineEvent(
    'warning',
    { containerId: 'string', writtenMib: 'number', freeMib: 'number', reason: 'string' },
    (f) =>
      `only ${f.freeMib} MiB of disk space left, but ${f.reason}: keeping container ${f.containerId}, which wrote ${f.writtenMib} MiB ` +
      'outside /shared',
  ),
  'disk.move_deferred': defineEvent(
    'warning',
    { containerId: 'string', freeMib: 'number', reason: 'string' },
    (f) => `only ${f.freeMib} MiB of disk space left, but ${f.reason}: Jupyter stays in container ${f.containerId}`,
  ),
  'host.overloaded': defineEvent(
    'warning',
    { resource: ['cpu', 'disk'], waitMsPerS: 'number' },
    (f) => `the daemon's host is overloaded (${f.resource} wait: ${f.waitMsPerS} ms per second), so evictions are deferred`,
  ),
  'host.load_unknown': defineFailure('warning', "cannot measure the host's load"),
  'host.resource_restored': defineEvent('warning', { resource: 'string' }, (f) => `restored ${f.resource}, which another program removed`),
  'host.firewall_reopened': defineEvent(
    'warning',
    { chain: 'string' },
    (f) => `reopened the firewall for the cluster's bridge: ${f.chain}`,
  ),
  'host.share_remounted': defineEvent('warning', { agent: 'string' }, (f) => `remounted the shared storage on ${f.agent}`),
  'host.repair_failed': defineFailure('warning', 'cannot repair the host configuration, retrying'),
};
