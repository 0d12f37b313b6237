/** The decisions of a storage keeper. They appear only in its own log. */
import { defineEvent, defineFailure } from './define.ts';

export const keeperEvents = {
  'storage.host_fenced': defineEvent('warning', { hosts: 'strings' }, (f) => `fenced ${f.hosts.join(' and ')} from the storage`),
  'storage.host_excluded': defineEvent(
    'warning',
    { host: 'string', hosts: 'strings' },
    (f) => `${f.hosts.join(' and ')} cannot reach each other, so ${f.host} must leave the storage`,
  ),
  'storage.host_withdrawn': defineEvent('warning', {}, () => 'this host has left the storage until a partial partition ends'),
  'storage.host_isolated': defineEvent('warning', {}, () => 'this host reaches no majority of the replicas, so it has unmounted the share'),
  'storage.host_admitted': defineEvent('info', {}, () => 'this host takes part in the storage'),
  'storage.client_evicted': defineEvent('warning', {}, () => "this host's client was evicted, so the share is mounted again"),
  'storage.survey_failed': defineFailure('warning', 'cannot survey the storage, retrying'),
  'storage.fence_failed': defineFailure('warning', 'cannot fence a host or a client, retrying'),
};
