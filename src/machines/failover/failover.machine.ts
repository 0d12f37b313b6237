/**
 * Moves Jupyter to the leader.
 *
 * It closes the route, waits for the gateways to disconnect, stops or fences the old Jupyter and grants the serving lease. It then starts
 * the new Jupyter and opens the route under the next epoch. Each step follows from the stored epoch, so another daemon can resume at any
 * point.
 */
import { assign } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import { retryState } from '../shared/delays.ts';
import { drainingRequests } from './draining.ts';
import { fencingOldJupyter } from './fencing.state.ts';
import { failover, initialContext, isPlannedMove, leaderOf, onLeaderChange, routedNodeOf } from './setup.ts';
import { limits } from '../shared/limits.ts';
import { withEvent } from '../shared/params.ts';
import { reportError, reportTimeout, timedOut } from '../shared/report.ts';
import { reasonOf } from '../shared/slots.ts';
import { advice, stable, waiting } from '../shared/labels.ts';

const closingLabel = waiting('the infra etcd to store the closed route', advice.infraEtcd);
const startLabel = waiting('Jupyter to start on the leader', advice.container);

export const failoverMachine = failover.createMachine({
  id: 'failover',
  context: ({ input }) => initialContext(input),
  initial: 'resuming',
  on: {
    'leader.changed': { actions: withEvent('noteLeader') },
    'container.gone': { actions: withEvent('noteGone') },
    'load.changed': { actions: assign({ hasLoadChanged: true }) },
    'roster.changed': { actions: assign({ roster: ({ event }) => event.roster }) },
  },
  states: {
    resuming: {
      description: 'An open route of the previous daemon stays open. A gateway may not have seen a closed one yet.',
      always: [{ guard: 'isRouteOpen', target: 'serving' }, { target: 'fencingOldJupyter' }],
    },

    serving: {
      tags: 'routeOpen',
      meta: stable(),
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
              { guard: withEvent('isResponsiveAgain'), target: 'responsive', actions: ['resetMissedProbes', 'notifyRouteOpen'] },
              { guard: ({ event }) => event.output === 'responsive', target: 'responsive', actions: 'resetMissedProbes' },
              { target: 'responsive', actions: 'countMissedProbe' },
            ],
            onError: { target: 'responsive', actions: 'countMissedProbe' },
          },
          after: { jupyterProbeMs: { target: 'responsive', actions: 'countMissedProbe' } },
        },
        responsive: {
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
        'etcd.died': { actions: assign({ deadLeader: ({ event }) => event.taskId }) },
      },
    },

    closingRoute: {
      tags: 'writingRoute',
      meta: closingLabel,
      invoke: {
        id: 'closeRoute',
        src: 'closeRoute',
        input: ({ context }) => ({ expected: context.route, drain: isPlannedMove(context) }),
        onDone: [
          {
            guard: ({ event }) => 'drain' in event.output,
            target: 'drainingRequests',
            actions: assign({ route: ({ event }) => event.output }),
          },
          { target: 'fencingOldJupyter', actions: assign({ route: ({ event }) => event.output }) },
        ],
        onError: { target: 'rereadingRoute', actions: reportError('route.close_failed') },
      },
      after: { storeMs: { target: 'rereadingRoute', actions: reportTimeout('route.close_failed') } },
    },

    drainingRequests,

    rereadingRoute: {
      tags: 'writingRoute',
      meta: closingLabel,
      description: 'A failed write may have been applied, so the route is read before the next write.',
      initial: 'retryingRead',
      states: {
        retryingRead: retryState('reading'),
        reading: {
          invoke: {
            id: 'readRoute',
            src: 'readRoute',
            input: {},
            onDone: [
              {
                guard: ({ event }) => event.output.container === null,
                target: '#failover.fencingOldJupyter',
                actions: assign({ route: ({ event }) => event.output }),
              },
              { target: '#failover.confirmingLeader', actions: assign({ route: ({ event }) => event.output }) },
            ],
            onError: { target: 'retryingRead', actions: reportError('route.read_failed') },
          },
          after: { storeMs: { target: 'retryingRead', actions: reportTimeout('route.read_failed') } },
        },
      },
    },

    fencingOldJupyter,

    startingJupyter: {
      tags: 'startingJupyter',
      meta: startLabel,
      entry: ['countAttempt', assign({ jupyterHost: ({ context }) => context.leader })],
      invoke: {
        id: 'startJupyter',
        src: 'startJupyter',
        input: ({ context }) => ({ node: leaderOf(context), roster: context.roster }),
        onDone: 'openingRoute',
        onError: { target: 'diagnosingFailure', actions: { type: 'reportStartFailure', params: ({ event }) => reasonOf(event.error) } },
      },
      on: {
        ...onLeaderChange('fencingOldJupyter'),
        'jupyter.died': {
          guard: withEvent('isLeaderJupyterDead'),
          target: 'diagnosingFailure',
          actions: { type: 'reportStartFailure', params: 'it exited during startup' },
        },
      },
      after: { startJupyterMs: { target: 'diagnosingFailure', actions: { type: 'reportStartFailure', params: timedOut } } },
    },
    diagnosingFailure: {
      tags: 'startingJupyter',
      meta: startLabel,
      description: "Reads Jupyter's log and checks the storage to find the cause.",
      invoke: {
        id: 'diagnoseJupyter',
        src: 'diagnoseJupyter',
        input: ({ context }) => ({ node: leaderOf(context) }),
        onDone: { target: 'retryingStart', actions: { type: 'noteFailure', params: ({ event }) => ({ failure: event.output }) } },
        onError: {
          target: 'retryingStart',
          actions: {
            type: 'noteFailure',
            params: ({ event }) => ({ failure: { isStorage: false, reason: `its log could not be read: ${reasonOf(event.error)}` } }),
          },
        },
      },
      on: onLeaderChange('fencingOldJupyter'),
      after: {
        diagnoseJupyterMs: {
          target: 'retryingStart',
          actions: { type: 'noteFailure', params: { failure: { isStorage: false, reason: 'its log could not be read in time' } } },
        },
      },
    },
    retryingStart: {
      ...retryState([{ guard: 'canRetry', target: 'startingJupyter' }, { target: 'failingToStart' }], startLabel),
      tags: 'startingJupyter',
      on: onLeaderChange('fencingOldJupyter'),
    },

    failingToStart: {
      tags: 'startingJupyter',
      description: 'Jupyter does not start on the leader. A local failure is distinguished from a general one without killing a container.',
      entry: 'noteRound',
      initial: 'deciding',
      on: onLeaderChange('fencingOldJupyter'),
      states: {
        deciding: {
          always: [
            { guard: 'isStorageFailure', target: 'awaitingStorage' },
            { guard: 'hasFailedElsewhere', target: 'failingEverywhere' },
            { target: 'transferringLeadership' },
          ],
        },
        transferringLeadership: {
          meta: waiting('a leadership transfer, because Jupyter does not start on the leader', advice.etcd),
          description: 'Transfers the leadership to try Jupyter in another container.',
          entry: { type: 'reportJupyterFailing', params: { code: 'jupyter.relocating' } },
          invoke: {
            id: 'transferLeadership',
            src: 'transferLeadership',
            input: ({ context }) => ({ leader: leaderOf(context), avoid: [] }),
            onDone: 'awaitingNewLeader',
            onError: { target: 'awaitingNewLeader', actions: reportError('leader.transfer_failed') },
          },
          after: { transferLeadershipMs: { target: 'awaitingNewLeader', actions: reportTimeout('leader.transfer_failed') } },
        },
        awaitingNewLeader: {
          meta: waiting('a new leader or the next retry', advice.container, { tone: 'bad' }),
          description: 'Retries in the same container until another one leads.',
          after: { jupyterBackoff: '#failover.startingJupyter' },
        },
        failingEverywhere: {
          meta: waiting(
            'the next retry, because Jupyter failed to start in several containers',
            "Check Jupyter's error and settings, the image and the containers' memory.",
            { tone: 'bad' },
          ),
          description: 'Jupyter failed in several containers, so none is replaced. Retries with backoff.',
          entry: { type: 'reportJupyterFailing', params: { code: 'jupyter.failing' } },
          after: { jupyterBackoff: '#failover.startingJupyter' },
        },
        awaitingStorage: {
          meta: waiting('the shared storage to be usable by the user regent', advice.storage, { tone: 'bad' }),
          description: 'The notebook user cannot use the shared storage, which affects all containers.',
          entry: { type: 'report', params: ({ context }) => createEvent('jupyter.storage_unusable', { reason: context.failure.reason }) },
          after: { jupyterBackoff: '#failover.startingJupyter' },
        },
      },
    },

    openingRoute: {
      tags: 'writingRoute',
      meta: waiting('the infra etcd to store the new route', advice.infraEtcd),
      invoke: {
        id: 'openRoute',
        src: 'openRoute',
        input: ({ context }) => ({ expected: context.route, target: leaderOf(context) }),
        onDone: {
          target: 'confirmingLeader',
          actions: [
            assign({ route: ({ event }) => event.output }),
            {
              type: 'report',
              params: ({ event }) => createEvent('route.opened', { taskId: event.output.container, epoch: event.output.epoch }),
            },
          ],
        },
        onError: { target: 'rereadingRoute', actions: reportError('route.open_failed') },
      },
      // A leader change or a lost container does not interrupt this write. It is handled once the outcome of the write is known.
      after: { storeMs: { target: 'rereadingRoute', actions: reportTimeout('route.open_failed') } },
    },
    confirmingLeader: {
      always: [
        { guard: ({ context }) => context.leader === null, target: 'closingRoute' },
        { guard: ({ context }) => context.leader?.taskId !== context.route.container, target: 'closingRoute' },
        { target: 'serving' },
      ],
    },
  },
});
