/** The `right` and `expiry` regions of `ending`: they move the serving lease, and wait until the old one has expired. */
import { and, assign, not, stateIn } from 'xstate';
import { retryState } from '../shared/delays.ts';
import { failover, leaderOf, nextHolderOf, onLeaderChange } from './setup.ts';
import { reportError, reportTimeout } from '../shared/report.ts';
import { failoverLabels as labels } from '../shared/labels.ts';

export const grantLease = failover.createStateConfig({
  initial: 'kept',
  states: {
    kept: {
      description:
        'A new leader gets the serving lease at once. If the leader is unchanged, no container gets it until the old Jupyter ' + 'stops.',
      always: [
        { guard: 'hasNextHolder', target: 'giving' },
        { guard: not('hasOldJupyter'), target: 'unled' },
      ],
      after: { gracefulStopMs: 'unled' },
    },
    unled: { meta: labels.closed, always: { guard: 'hasLeader', target: 'giving' } },
    giving: {
      meta: labels.giving,
      description: 'Containers read the serving lease from etcd, so it is written first.',
      entry: assign({ holder: ({ context }) => nextHolderOf(context) }),
      invoke: {
        id: 'grantLease',
        src: 'grantLease',
        input: ({ context }) => ({ leader: leaderOf(context), holder: context.holder }),
        onDone: { target: 'given', actions: { type: 'noteFirstHolder', params: ({ event }) => event.output } },
        onError: { target: 'givingAgain', actions: reportError('jupyter.lease_failed') },
      },
      on: onLeaderChange('kept'),
      after: { grantLeaseMs: { target: 'givingAgain', actions: reportTimeout('jupyter.lease_failed') } },
    },
    givingAgain: retryState('unled', labels.giving),
    given: {
      meta: labels.given,
      always: [
        { guard: 'hasOtherNextHolder', target: 'kept' },
        { guard: and([not('hasLeader'), not('hasOldJupyter')]), target: 'unled' },
      ],
    },
  },
});

export const leaseExpiry = failover.createStateConfig({
  description: 'If the old Jupyter does not confirm that it stopped, the expiry of its serving lease guarantees it.',
  initial: 'standing',
  states: {
    standing: { meta: labels.standing, always: { guard: stateIn({ ending: { right: 'given' } }), target: 'running' } },
    running: {
      meta: labels.running,
      description: 'The old serving lease can no longer be renewed, and is never granted again to a Jupyter that may still run.',
      invoke: {
        id: 'awaitEarlyFence',
        src: 'awaitEarlyFence',
        input: ({ context }) => ({ node: context.jupyterHost }),
        onDone: {
          guard: ({ context, event }) => event.output && context.jupyterHost !== null,
          actions: ['reportLeaseExpired', assign({ jupyterHost: null })],
        },
        onError: { actions: reportError('jupyter.lease_failed') },
      },
      after: {
        leaseExpiryMs: [
          { guard: 'hasOldJupyter', target: 'over', actions: ['reportLeaseExpired', 'clearOldJupyter'] },
          { target: 'over', actions: 'clearOldJupyter' },
        ],
      },
    },
    over: { meta: labels.over },
  },
});
