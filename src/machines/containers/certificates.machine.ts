/** Renews the containers' certificates while the cluster is paused. At other times each container's health check does it. */
import { sendParent, setup } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import { delaysOf } from '../shared/delays.ts';
import { reported } from '../shared/report.ts';
import { promiseSlot, reasonOf } from '../shared/slots.ts';
import { advice, stable, waiting, type StateMeta } from '../shared/labels.ts';

export const certificatesMachine = setup({
  types: { meta: {} as StateMeta },
  actors: { renewCertificates: promiseSlot<void, Record<string, never>>('renewCertificates') },
  actions: {
    reportFailure: sendParent((_, reason: string) => reported(createEvent('certificate.renewal_failed', { reason }))),
  },
  delays: delaysOf('renewEveryMs', 'renewMs'),
}).createMachine({
  id: 'certificates',
  initial: 'renewing',
  states: {
    renewing: {
      meta: waiting('the containers to install the certificates that are due', advice.container),
      invoke: {
        id: 'renewCertificates',
        src: 'renewCertificates',
        input: {},
        onDone: 'awaitingNextRenewal',
        onError: { target: 'awaitingNextRenewal', actions: { type: 'reportFailure', params: ({ event }) => reasonOf(event.error) } },
      },
      after: { renewMs: { target: 'awaitingNextRenewal', actions: { type: 'reportFailure', params: 'a container is unresponsive' } } },
    },
    awaitingNextRenewal: { meta: stable({ tone: 'idle' }), after: { renewEveryMs: 'renewing' } },
  },
});
