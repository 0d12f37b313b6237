/** Whether the shared storage is available. */
import { createEvent } from '../../domain/events/catalog.ts';
import { clusterLabels as labels } from '../shared/labels.ts';
import { chart, leadershipActions } from './chart.ts';

export const storage = chart.createStateConfig({
  initial: 'unknown',
  on: {
    'storage.changed': [
      { guard: ({ event }) => event.available, target: '.available', actions: leadershipActions },
      {
        target: '.unavailable',
        actions: { type: 'report', params: ({ event }) => createEvent('storage.unavailable', { reason: event.why }) },
      },
    ],
  },
  states: {
    unknown: { meta: labels.storageUnknown },
    available: {
      tags: 'storageAvailable',
      meta: labels.storageAvailable,
      on: { 'storage.changed': { guard: ({ event }) => event.available } },
    },
    // Report an outage only once, although each probed container may give a different error.
    unavailable: {
      tags: 'storageUnavailable',
      meta: labels.storageUnavailable,
      on: { 'storage.changed': { guard: ({ event }) => !event.available } },
    },
  },
});
