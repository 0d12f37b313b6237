/** The `newLease` and `oldLease` regions of `fencingOldJupyter`: they move the serving lease, and wait until the old one has expired. */
import { and, assign, not, stateIn } from 'xstate';
import { retryState } from '../shared/delays.ts';
import { failover, leaderOf, nextHolderOf, onLeaderChange } from './setup.ts';
import { reportError, reportTimeout } from '../shared/report.ts';
import { advice, stable, waiting } from '../shared/labels.ts';

const grantLabel = waiting('etcd to store the serving lease', advice.etcd);

export const grantLease = failover.createStateConfig({
  initial: 'withheld',
  states: {
    withheld: {
      description:
        'A new leader gets the serving lease at once. If the leader is unchanged, no container gets it until the old Jupyter ' + 'stops.',
      always: [
        { guard: 'hasNextHolder', target: 'granting' },
        { guard: not('hasOldJupyter'), target: 'awaitingLeader' },
      ],
      after: { gracefulStopMs: 'awaitingLeader' },
    },
    awaitingLeader: {
      meta: waiting('etcd in the containers to have a leader', advice.etcd),
      always: { guard: 'hasLeader', target: 'granting' },
    },
    granting: {
      meta: grantLabel,
      description: 'Containers read the serving lease from etcd, so it is written first.',
      entry: assign({ holder: ({ context }) => nextHolderOf(context) }),
      invoke: {
        id: 'grantLease',
        src: 'grantLease',
        input: ({ context }) => ({ leader: leaderOf(context), holder: context.holder }),
        onDone: { target: 'granted', actions: { type: 'noteFirstHolder', params: ({ event }) => event.output } },
        onError: { target: 'retryingGrant', actions: reportError('jupyter.lease_failed') },
      },
      on: onLeaderChange('withheld'),
      after: { grantLeaseMs: { target: 'retryingGrant', actions: reportTimeout('jupyter.lease_failed') } },
    },
    retryingGrant: retryState('awaitingLeader', grantLabel),
    granted: {
      meta: stable({ name: 'serving lease granted' }),
      always: [
        { guard: 'hasOtherNextHolder', target: 'withheld' },
        { guard: and([not('hasLeader'), not('hasOldJupyter')]), target: 'awaitingLeader' },
      ],
    },
  },
});

export const leaseExpiry = failover.createStateConfig({
  description: 'If the old Jupyter does not confirm that it stopped, the expiry of its serving lease guarantees it.',
  initial: 'valid',
  states: {
    valid: {
      meta: stable({ name: 'old lease valid' }),
      always: { guard: stateIn({ fencingOldJupyter: { newLease: 'granted' } }), target: 'expiring' },
    },
    expiring: {
      meta: waiting('the old serving lease to expire, or its Jupyter to stop', advice.retries, { name: 'old lease expiring' }),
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
          { guard: 'hasOldJupyter', target: 'expired', actions: ['reportLeaseExpired', 'clearOldJupyter'] },
          { target: 'expired', actions: 'clearOldJupyter' },
        ],
      },
    },
    expired: { meta: stable({ name: 'old lease expired' }) },
  },
});
