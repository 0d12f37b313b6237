/**
 * The root statechart. It awaits the daemon lease, loads the stored state, owns one `container` actor per slot, and combines the other
 * charts' reports on the leader, members, hostnames and route. It decides placement and hostnames, and leaves other decisions to the chart
 * that observes their cause.
 */
import { assign, stopChild } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import type { JupyterRoute } from '../../domain/jupyter/jupyter-route.ts';
import { sizes } from '../../domain/changes/operator-commands.ts';
import { agents } from './agents.region.ts';
import { chart, exitOnFailure } from './chart.ts';
import { containers } from './containers.region.ts';
import { initialContext, containerId, isFormed, sizeOf, contextFromStore, type On } from './context.ts';
import { leadership } from './leadership.region.ts';
import { canShrink } from './maintenance.actions.ts';
import { maintenance } from './maintenance.region.ts';
import { membership } from './membership.region.ts';
import { hostnames } from './hostnames.region.ts';
import { paused } from './paused.state.ts';
import { placement } from './placement.region.ts';
import { route } from './route.region.ts';
import { session } from './session.region.ts';
import { storage } from './storage.region.ts';
import { tearingDown } from './tearing-down.state.ts';
import { retryState } from '../shared/delays.ts';
import { withEvent } from '../shared/params.ts';
import { reportError, reportTimeout } from '../shared/report.ts';
import { advice, waiting } from '../shared/labels.ts';

const leaseLabel = waiting('the lease, which a previous daemon may still hold', advice.infraEtcd);
const loadingLabel = waiting('the infra etcd to return the cluster state', advice.infraEtcd);

const onLeaseAttempt = {
  'lease.acquired': 'loading',
  'lease.failed': {
    target: 'retryingLease',
    actions: {
      type: 'report',
      params: ({ event }: { event: On<'lease.failed'> }) => createEvent('daemon.lease_pending', { reason: event.why }),
    },
  },
} as const;

export const clusterMachine = chart.createMachine({
  id: 'cluster',
  context: ({ input }) => initialContext(input),
  initial: 'acquiringLease',
  invoke: [
    { id: 'load', src: 'load', onError: exitOnFailure('load', '.deposed') },
    {
      id: 'daemonLease',
      src: 'daemonLease',
      input: ({ context }) => context.leaseTerms,
      onError: exitOnFailure('daemonLease', '.deposed'),
    },
  ],
  on: {
    decision: { actions: withEvent('forwardReport') },
    'load.changed': { actions: withEvent('noteLoad') },
    'daemon.deposed': {
      target: '.deposed',
      actions: { type: 'report', params: ({ event }) => createEvent('daemon.lease_lost', { reason: event.why }) },
    },
  },
  states: {
    acquiringLease: {
      meta: leaseLabel,
      description: 'Only one daemon is active: the previous lease must expire first. Meanwhile a standby fences a lost leader.',
      invoke: { id: 'fenceLostLeader', src: 'fenceLostLeader', input: {}, onError: exitOnFailure('fenceLostLeader') },
      on: onLeaseAttempt,
    },
    retryingLease: { ...retryState('acquiringLease', leaseLabel), on: onLeaseAttempt },
    loading: {
      tags: 'loading',
      meta: loadingLabel,
      invoke: {
        id: 'loadCluster',
        src: 'loadCluster',
        input: {},
        onDone: [
          {
            guard: ({ event, context }) =>
              event.output.commands.size === null && sizeOf(event.output) > 0 && sizeOf(event.output) !== context.size,
            target: 'sizeMismatch',
            actions: {
              type: 'report',
              params: ({ context, event }) =>
                createEvent('daemon.size_mismatch', { stored: sizeOf(event.output), configured: context.size }),
            },
          },
          {
            guard: ({ event }) => event.output.commands.isPaused,
            target: '#cluster.paused.awaitingResume',
            actions: assign(({ context, event }) => contextFromStore(context, event.output)),
          },
          {
            target: 'managing',
            actions: assign(({ context, event }) => contextFromStore(context, event.output)),
          },
        ],
        onError: { target: 'retryingLoad', actions: reportError('store.load_failed') },
      },
      after: { storeMs: { target: 'retryingLoad', actions: reportTimeout('store.load_failed') } },
    },
    retryingLoad: { ...retryState('loading', loadingLabel), tags: 'loading' },

    managing: {
      tags: 'managing',
      type: 'parallel',
      entry: ['reportResizedNames', 'spawnContainers'],
      exit: Array.from({ length: sizes.most }, (_, slot) => stopChild(containerId(slot))),
      // After a scale-down, reload the stored state so that every child actor restarts with the new size. The containers keep running.
      always: [
        { guard: ({ context }) => canShrink(context), target: 'loading' },
        { guard: 'hasStaleRoster', actions: 'shareRoster' },
      ],
      invoke: [
        {
          id: 'mesosSession',
          src: 'mesosSession',
          input: ({ context }) => ({ frameworkId: context.frameworkId }),
          onError: exitOnFailure('mesosSession'),
        },
        { id: 'leaderWatch', src: 'leaderWatch', onError: exitOnFailure('leaderWatch') },
        {
          id: 'membership',
          src: 'membership',
          input: ({ context }) => ({ size: context.size, formed: isFormed(context), policy: context.onQuorumLoss }),
          onError: exitOnFailure('membership'),
        },
        {
          id: 'failover',
          src: 'failover',
          input: ({ context }): { route: JupyterRoute } => ({ route: context.stored.route }),
          onError: exitOnFailure('failover'),
        },
        { id: 'roster', src: 'roster', onError: exitOnFailure('roster') },
        { id: 'jobs', src: 'jobs', onError: exitOnFailure('jobs') },
        { id: 'storage', src: 'storage', onError: exitOnFailure('storage') },
        {
          id: 'marker',
          src: 'marker',
          input: ({ context }) => ({ size: context.size, marker: context.stored.marker ?? null }),
          onError: exitOnFailure('marker'),
        },
        { id: 'snapshots', src: 'snapshots', onError: exitOnFailure('snapshots') },
        { id: 'rollout', src: 'rollout', input: ({ context }) => ({ rollout: context.rollout }), onError: exitOnFailure('rollout') },
      ],
      on: {
        'cluster.pause': {
          target: 'paused',
          actions: { type: 'report', params: createEvent('cluster.paused', {}) },
        },
        'cluster.tearDown': 'tearingDown',
        'session.failedOver': {
          target: 'deposed',
          actions: { type: 'report', params: ({ event }) => createEvent('mesos.superseded', { reason: event.why }) },
        },
      },
      states: { containers, session, placement, agents, membership, leadership, maintenance, hostnames, route, storage },
    },
    paused,
    tearingDown,

    sizeMismatch: {
      type: 'final',
      description: 'With a different size, the daemon would treat existing members as orphans.',
    },
    tornDown: { type: 'final', tags: 'tornDown' },
    teardownFailed: { type: 'final' },
    deposed: { type: 'final', tags: 'deposed' },
  },
});
