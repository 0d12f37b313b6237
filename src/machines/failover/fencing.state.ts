/** Step 2 of a failover, between a closed route and the next Jupyter. Its regions run in parallel, so it waits only for the slowest. */
import { and, assign, not, stateIn } from 'xstate';
import { retryState } from '../shared/delays.ts';
import { advice, stable, waiting } from '../shared/labels.ts';
import { reportError, reportTimeout, timedOut } from '../shared/report.ts';
import { reasonOf } from '../shared/slots.ts';
import { jupyterHostOf, leaderOf, nextHolderOf } from './context.ts';
import { failover, onLeaderChange } from './setup.ts';

const grantLabel = waiting('etcd to store the serving lease', advice.etcd);

/** Waits until every gateway has confirmed the closed route. */
const gateways = failover.createStateConfig({
  meta: waiting('every gateway to disconnect from the old container, or its lease to expire', 'Check `./regent logs gateway`.'),
  initial: 'awaitingConfirmation',
  states: {
    awaitingConfirmation: {
      invoke: {
        id: 'awaitGateways',
        src: 'awaitGateways',
        input: ({ context }) => ({ epoch: context.route.epoch }),
        onDone: 'disconnected',
        onError: { target: 'retryingConfirmation', actions: reportError('route.gateway_pending') },
      },
      after: { awaitGatewaysMs: { target: 'retryingConfirmation', actions: reportTimeout('route.gateway_pending') } },
    },
    retryingConfirmation: retryState('awaitingConfirmation'),
    disconnected: { meta: stable({ name: 'gateways disconnected' }) },
  },
});

/** Stops the old Jupyter, and has its container evicted if that keeps failing. */
const oldJupyter = failover.createStateConfig({
  initial: 'stopped',
  states: {
    stopped: { meta: stable({ name: 'Jupyter stopped' }), always: { guard: 'hasOldJupyter', target: 'running' } },
    running: {
      meta: waiting('the old Jupyter to stop', advice.container),
      description: 'Asks the container to stop Jupyter. An unreachable one stops it when its serving lease expires.',
      always: { guard: not('hasOldJupyter'), target: 'stopped' },
      initial: 'stopping',
      states: {
        stopping: {
          invoke: {
            id: 'stopJupyter',
            src: 'stopJupyter',
            input: ({ context }) => ({ node: jupyterHostOf(context) }),
            onDone: [
              { guard: ({ event }) => event.output === 'stopped', actions: assign({ jupyterHost: null }) },
              // Do not report the first failure: the container was probably killed, and Mesos is about to confirm it.
              { guard: ({ context }) => context.missedProbes === 0, target: 'probing' },
              { target: 'probing', actions: { type: 'reportStopFailure', params: 'the container is unreachable' } },
            ],
            onError: { target: 'probing', actions: { type: 'reportStopFailure', params: ({ event }) => reasonOf(event.error) } },
          },
          after: { stopJupyterMs: { target: 'probing', actions: { type: 'reportStopFailure', params: timedOut } } },
        },
        probing: {
          description: 'Checks before fencing whether Jupyter has stopped, still runs, or is unreachable.',
          invoke: {
            id: 'probeOldJupyter',
            src: 'probeJupyter',
            input: ({ context }) => ({ node: jupyterHostOf(context) }),
            onDone: [
              { guard: ({ event }) => event.output === 'down', actions: assign({ jupyterHost: null }) },
              { guard: 'canRetryStop', target: 'retryingStop', actions: ['countAttempt', assign({ missedProbes: 0 })] },
              { target: 'evictingContainer', actions: assign({ missedProbes: 0 }) },
            ],
            onError: [
              { guard: 'canRetryProbe', target: 'awaitingMesos', actions: 'countMissedProbe' },
              { target: 'evictingContainer', actions: 'countMissedProbe' },
            ],
          },
          after: {
            jupyterProbeMs: [
              { guard: 'canRetryProbe', target: 'awaitingMesos', actions: 'countMissedProbe' },
              { target: 'evictingContainer', actions: 'countMissedProbe' },
            ],
          },
        },
        retryingStop: retryState('stopping', undefined, 'stopRetryMs'),
        awaitingMesos: {
          description: "Mesos reports a container's exit up to a second late.",
          after: { awaitMesosMs: 'stopping' },
        },
        evictingContainer: {
          meta: waiting('Mesos to kill the old container, whose Jupyter could not be stopped', advice.agent, { tone: 'bad' }),
          description: 'Mesos kills the container once the quorum allows it. container.gone confirms this.',
          entry: 'evictJupyterHost',
          after: { killMs: 'stopping' },
        },
      },
    },
  },
});

/** Moves the serving lease to the leader. */
const newLease = failover.createStateConfig({
  initial: 'awaitingGracefulStop',
  states: {
    awaitingGracefulStop: {
      description: 'A new leader gets the lease at once. If the leader is unchanged, no container gets it until the old Jupyter stops.',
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
        onDone: { target: 'granted', actions: { type: 'noteUnroutedHost', params: ({ event }) => event.output } },
        onError: { target: 'retryingGrant', actions: reportError('jupyter.lease_failed') },
      },
      on: onLeaderChange('awaitingGracefulStop'),
      after: { grantLeaseMs: { target: 'retryingGrant', actions: reportTimeout('jupyter.lease_failed') } },
    },
    retryingGrant: retryState('awaitingLeader', grantLabel),
    granted: {
      meta: stable({ name: 'serving lease granted' }),
      always: [
        { guard: 'hasOtherNextHolder', target: 'awaitingGracefulStop' },
        { guard: and([not('hasLeader'), not('hasOldJupyter')]), target: 'awaitingLeader' },
      ],
    },
  },
});

const isGranted = stateIn({ fencingOldJupyter: { newLease: 'granted' } });
/** The former holder may be the unrouted host, whose lease was renewed until this grant. */
const onAnotherGrant = { guard: and(['hasUnroutedHost', not(isGranted)]), target: 'valid' } as const;

const oldLease = failover.createStateConfig({
  description: 'If the old Jupyter does not confirm that it stopped, the expiry of its serving lease guarantees it.',
  initial: 'valid',
  states: {
    valid: {
      meta: stable({ name: 'old lease valid' }),
      always: { guard: isGranted, target: 'expiring' },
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
      always: onAnotherGrant,
      after: {
        leaseExpiryMs: [
          { guard: 'hasOldJupyter', target: 'expired', actions: ['reportLeaseExpired', 'noteLeaseExpiry'] },
          { target: 'expired', actions: 'noteLeaseExpiry' },
        ],
      },
    },
    expired: { meta: stable({ name: 'old lease expired' }), always: onAnotherGrant },
  },
});

export const fencingOldJupyter = failover.createStateConfig({
  meta: waiting('the old Jupyter to stop', advice.container),
  description: 'Step 2. It ends once the gateways have disconnected, the old Jupyter has stopped, and the leader holds the serving lease.',
  type: 'parallel',
  entry: ['notifyRouteClosed', 'resetAttempts'],
  exit: 'resetAttempts',
  states: { gateways, oldJupyter, newLease, oldLease },
});
