/** The `oldJupyter` region of `fencingOldJupyter`: stops the old Jupyter, and has its container evicted if that keeps failing. */
import { assign, not } from 'xstate';
import { retryState } from '../shared/delays.ts';
import { failover, jupyterHostOf } from './setup.ts';
import { timedOut } from '../shared/report.ts';
import { reasonOf } from '../shared/slots.ts';
import { advice, stable, waiting } from '../shared/labels.ts';

const stopLabel = waiting('the old Jupyter to stop', advice.container);

export const stopJupyter = failover.createStateConfig({
  initial: 'stopped',
  states: {
    stopped: { meta: stable({ name: 'Jupyter stopped' }), always: { guard: 'hasOldJupyter', target: 'running' } },
    running: {
      description: 'Asks the container to stop Jupyter. An unreachable one stops it when its serving lease expires.',
      always: { guard: not('hasOldJupyter'), target: 'stopped' },
      initial: 'stopping',
      states: {
        stopping: {
          meta: stopLabel,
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
          meta: stopLabel,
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
        retryingStop: retryState('stopping', stopLabel, 'stopRetryMs'),
        awaitingMesos: {
          meta: stopLabel,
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
