/** Step 3 of a failover: starts Jupyter on the leader, and finds the cause if that fails. */
import { assign } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import { retryState } from '../shared/delays.ts';
import { advice, waiting } from '../shared/labels.ts';
import { withEvent } from '../shared/params.ts';
import { reportError, reportTimeout, timedOut } from '../shared/report.ts';
import { reasonOf } from '../shared/slots.ts';
import { leaderOf } from './context.ts';
import { failover } from './setup.ts';

export const startingJupyter = failover.createStateConfig({
  tags: 'startingJupyter',
  meta: waiting('Jupyter to start on the leader', advice.container),
  description: 'Step 3. The leader holds the serving lease, and no Jupyter runs in another container.',
  initial: 'starting',
  states: {
    starting: {
      entry: ['countAttempt', assign({ jupyterHost: ({ context }) => context.leader, unroutedHost: null })],
      invoke: {
        id: 'startJupyter',
        src: 'startJupyter',
        input: ({ context }) => ({ node: leaderOf(context), roster: context.roster }),
        onDone: 'started',
        onError: { target: 'diagnosingFailure', actions: { type: 'reportStartFailure', params: ({ event }) => reasonOf(event.error) } },
      },
      on: {
        'jupyter.died': {
          guard: withEvent('isLeaderJupyterDead'),
          target: 'diagnosingFailure',
          actions: { type: 'reportStartFailure', params: 'it exited during startup' },
        },
      },
      after: { startJupyterMs: { target: 'diagnosingFailure', actions: { type: 'reportStartFailure', params: timedOut } } },
    },
    diagnosingFailure: {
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
      after: {
        diagnoseJupyterMs: {
          target: 'retryingStart',
          actions: { type: 'noteFailure', params: { failure: { isStorage: false, reason: 'its log could not be read in time' } } },
        },
      },
    },
    retryingStart: retryState([{ guard: 'canRetry', target: 'starting' }, { target: 'failingToStart' }]),

    failingToStart: {
      description: 'Jupyter does not start on the leader. A local failure is distinguished from a general one without killing a container.',
      entry: 'noteRound',
      initial: 'deciding',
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
          after: { jupyterBackoff: '#failover.startingJupyter.starting' },
        },
        failingEverywhere: {
          meta: waiting(
            'the next retry, because Jupyter failed to start in several containers',
            "Check Jupyter's error and settings, the image and the containers' memory.",
            { tone: 'bad' },
          ),
          description: 'Jupyter failed in several containers, so none is replaced. Retries with backoff.',
          entry: { type: 'reportJupyterFailing', params: { code: 'jupyter.failing' } },
          after: { jupyterBackoff: '#failover.startingJupyter.starting' },
        },
        awaitingStorage: {
          meta: waiting('the shared storage to be usable by the user regent', advice.storage, { tone: 'bad' }),
          description: 'The notebook user cannot use the shared storage, which affects all containers.',
          entry: { type: 'report', params: ({ context }) => createEvent('jupyter.storage_unusable', { reason: context.failure.reason }) },
          after: { jupyterBackoff: '#failover.startingJupyter.starting' },
        },
      },
    },
    started: { type: 'final' },
  },
});
