/** The daemon itself, and its state in the infra etcd. */
import { defineEvent, defineFailure } from './define.ts';

export const daemonEvents = {
  'daemon.active': defineEvent('info', {}, () => 'this daemon is now active'),
  'daemon.lease_pending': defineFailure('warning', 'cannot acquire the daemon lease, retrying'),
  'daemon.lease_lost': defineFailure('error', 'lost the daemon lease, exiting'),
  'daemon.lease_regained': defineEvent('info', {}, () => 'acquired the daemon lease again after it expired on an overloaded host'),
  'daemon.actor_failed': defineEvent(
    'error',
    { actor: 'string', reason: 'string' },
    (f) => `internal error in ${f.actor}, exiting: ${f.reason}`,
  ),
  'daemon.size_mismatch': defineEvent(
    'error',
    { stored: 'number', configured: 'number' },
    (f) =>
      `the stored cluster has ${f.stored} containers, not ${f.configured}. ` +
      `Start the daemon with --nodes ${f.stored}, then run \`./regent scale ${f.configured}\``,
  ),
  /** Free text: from an old recording, or sent through the inspector. */
  'daemon.note': defineEvent('info', { text: 'string' }, (f) => f.text),
  'store.load_failed': defineFailure('warning', 'cannot load the cluster from the infra etcd, retrying'),
  'store.write_failed': defineEvent(
    'warning',
    { record: 'string', reason: 'string' },
    (f) => `cannot save the ${f.record} in the infra etcd, retrying: ${f.reason}`,
  ),
  'store.keys_restored': defineEvent(
    'warning',
    { paths: 'strings' },
    (f) => `restored ${f.paths.join(', ')} in the infra etcd after an external change`,
  ),
};
