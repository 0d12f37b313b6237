/** Whether the shared storage is available. */
import { createEvent } from '../../domain/events/catalog.ts';
import { clusterWords as words } from '../words.ts';
import { chart, tellLeadership } from './chart.ts';

export const storage = chart.createStateConfig({
  initial: 'unknown',
  on: {
    'storage.changed': [
      { guard: ({ event }) => event.available, target: '.available', actions: tellLeadership },
      {
        target: '.unavailable',
        actions: { type: 'say', params: ({ event }) => createEvent('storage.unavailable', { reason: event.why }) },
      },
    ],
  },
  states: {
    unknown: { meta: words.storageUnknown },
    available: { meta: words.storageAvailable, on: { 'storage.changed': { guard: ({ event }) => event.available } } },
    // Said once: each container that is asked has other words for it.
    unavailable: { meta: words.storageUnavailable, on: { 'storage.changed': { guard: ({ event }) => !event.available } } },
  },
});
