/**
 * Moves Jupyter to the etcd leader in four steps: close the route, fence the old Jupyter, start the new one, and open the route. Two
 * Jupyter servers never run at once. Each step follows from the stored route, so another daemon can resume at any point.
 */
import { and, not, stateIn } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import { retryState } from '../shared/delays.ts';
import { advice, stable, waiting } from '../shared/labels.ts';
import { limits } from '../shared/limits.ts';
import { withEvent } from '../shared/params.ts';
import { reportError, reportTimeout } from '../shared/report.ts';
import { initialContext, isPlannedMove, leaderOf, routedNodeOf } from './context.ts';
import { drainingRequests } from './draining.state.ts';
import { fencingOldJupyter } from './fencing.state.ts';
import { failover, onLeaderChange } from './setup.ts';
import { startingJupyter } from './starting.state.ts';

export const failoverMachine = failover.createMachine({
  id: 'failover',
  context: ({ input }) => initialContext(input),
  initial: 'resuming',
  on: {
    'leader.changed': { actions: withEvent('noteLeader') },
    'container.gone': { actions: withEvent('noteGone') },
    'load.changed': { actions: 'noteLoadChange' },
    'roster.changed': { actions: withEvent('noteRoster') },
  },
  states: {
    resuming: {
      description: 'An open route of the previous daemon stays open. A gateway may not have seen a closed one yet.',
      always: [{ guard: 'isRouteOpen', target: 'serving' }, { target: 'fencingOldJupyter' }],
    },

    serving: {
      tags: 'routeOpen',
      meta: stable(),
      description: 'The route is open, and its Jupyter is the only one that runs.',
      entry: ['notifyRouteOpen', 'resetFailures'],
      initial: 'probingJupyter',
      states: {
        probingJupyter: {
          description: 'Detects an exit that was missed during a daemon restart or a broken connection.',
          invoke: {
            id: 'probeJupyter',
            src: 'probeJupyter',
            input: ({ context }) => ({ node: routedNodeOf(context) }),
            onDone: [
              { guard: ({ event }) => event.output === 'down', target: '#failover.closingRoute', actions: 'reportJupyterDown' },
              { guard: withEvent('isResponsiveAgain'), target: 'awaitingNextProbe', actions: ['resetMissedProbes', 'notifyRouteOpen'] },
              { guard: ({ event }) => event.output === 'responsive', target: 'awaitingNextProbe', actions: 'resetMissedProbes' },
              { target: 'awaitingNextProbe', actions: 'countMissedProbe' },
            ],
            onError: { target: 'awaitingNextProbe', actions: 'countMissedProbe' },
          },
          after: { jupyterProbeMs: { target: 'awaitingNextProbe', actions: 'countMissedProbe' } },
        },
        awaitingNextProbe: {
          always: [
            {
              guard: ({ context }) => context.missedProbes >= limits.jupyterMissesToRestart,
              target: '#failover.closingRoute',
              actions: 'reportJupyterDown',
            },
            { guard: 'isUnresponsive', target: 'unresponsive' },
          ],
          after: { jupyterProbeEveryMs: 'probingJupyter' },
        },
        unresponsive: {
          meta: waiting('Jupyter to respond', advice.container, { tone: 'bad' }),
          description: 'Jupyter may only be busy, so it is probed again before it is restarted.',
          entry: 'notifyUnresponsive',
          after: { jupyterProbeEveryMs: 'probingJupyter' },
        },
      },
      on: {
        'leader.changed': [
          { guard: withEvent('isLeaderElsewhere'), target: 'closingRoute', actions: withEvent('noteLeader') },
          { actions: withEvent('noteLeader') },
        ],
        'container.gone': [
          { guard: withEvent('isRoutedContainerGone'), target: 'closingRoute', actions: withEvent('noteGone') },
          { actions: withEvent('noteGone') },
        ],
        'jupyter.died': { guard: withEvent('isRoutedJupyterDead'), target: 'closingRoute' },
        'load.changed': {},
        'etcd.died': { actions: withEvent('noteDeadLeader') },
      },
    },

    closingRoute: {
      meta: waiting('the infra etcd to store the closed route', advice.infraEtcd),
      description: 'Step 1. The gateways hold new requests until the route opens again.',
      initial: 'writing',
      states: {
        writing: {
          tags: 'writingRoute',
          invoke: {
            id: 'closeRoute',
            src: 'closeRoute',
            input: ({ context }) => ({ expected: context.route, drain: isPlannedMove(context) }),
            onDone: [
              { guard: ({ event }) => 'drain' in event.output, target: 'drainingRequests', actions: withEvent('noteRoute') },
              { target: 'closed', actions: withEvent('noteRoute') },
            ],
            onError: { target: '#failover.rereadingRoute', actions: reportError('route.close_failed') },
          },
          after: { storeMs: { target: '#failover.rereadingRoute', actions: reportTimeout('route.close_failed') } },
        },
        drainingRequests,
        closed: { type: 'final' },
      },
      onDone: 'fencingOldJupyter',
    },

    fencingOldJupyter: {
      ...fencingOldJupyter,
      always: {
        guard: and([
          not('hasOldJupyter'),
          not('mayRunElsewhere'),
          'hasServingLease',
          stateIn({ fencingOldJupyter: { gateways: 'disconnected', newLease: 'granted' } }),
        ]),
        target: 'startingJupyter',
      },
    },

    startingJupyter: { ...startingJupyter, on: onLeaderChange('fencingOldJupyter'), onDone: 'openingRoute' },

    openingRoute: {
      tags: 'writingRoute',
      meta: waiting('the infra etcd to store the new route', advice.infraEtcd),
      description: "Step 4. The leader's Jupyter has answered. A leader change waits until the outcome of this write is known.",
      invoke: {
        id: 'openRoute',
        src: 'openRoute',
        input: ({ context }) => ({ expected: context.route, target: leaderOf(context) }),
        onDone: {
          target: 'confirmingLeader',
          actions: [
            withEvent('noteRoute'),
            {
              type: 'report',
              params: ({ event }) => createEvent('route.opened', { taskId: event.output.container, epoch: event.output.epoch }),
            },
          ],
        },
        onError: { target: 'rereadingRoute', actions: reportError('route.open_failed') },
      },
      after: { storeMs: { target: 'rereadingRoute', actions: reportTimeout('route.open_failed') } },
    },
    confirmingLeader: { always: [{ guard: 'isLeaderRouted', target: 'serving' }, { target: 'closingRoute' }] },

    rereadingRoute: {
      tags: 'writingRoute',
      meta: waiting('the infra etcd to return the route', advice.infraEtcd),
      description: 'A failed write may have been applied, so the route is read before the next write.',
      initial: 'backingOff',
      states: {
        backingOff: retryState('reading'),
        reading: {
          invoke: {
            id: 'readRoute',
            src: 'readRoute',
            input: {},
            onDone: [
              {
                guard: ({ event }) => event.output.container === null,
                target: '#failover.fencingOldJupyter',
                actions: withEvent('noteRoute'),
              },
              { target: '#failover.confirmingLeader', actions: withEvent('noteRoute') },
            ],
            onError: { target: 'backingOff', actions: reportError('route.read_failed') },
          },
          after: { storeMs: { target: 'backingOff', actions: reportTimeout('route.read_failed') } },
        },
      },
    },
  },
});
