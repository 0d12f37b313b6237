/** The `oldJupyter` region of `fencingOldJupyter`: stops the old Jupyter, and has its container evicted if that keeps failing. */
import { assign, not } from 'xstate';
import { retryState } from '../shared/delays.ts';
import { failover, jupyterHostOf } from './setup.ts';
import { timedOut } from '../shared/report.ts';
import { reasonOf } from '../shared/slots.ts';
import { failoverLabels as labels } from '../shared/labels.ts';

export const stopJupyter = failover.createStateConfig({
  initial: 'stopped',
  states: {
    stopped: { meta: labels.ended, always: { guard: 'hasOldJupyter', target: 'running' } },
    running: {
      description: 'Asks the container to stop Jupyter. An unreachable one stops it when its serving lease expires.',
      always: { guard: not('hasOldJupyter'), target: 'stopped' },
      initial: 'stopping',
      states: {
        stopping: {
          meta: labels.ending,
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
          meta: labels.ending,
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
        retryingStop: retryState('stopping', labels.ending, 'stopRetryMs'),
        awaitingMesos: {
          meta: labels.ending,
          description: "Mesos reports a container's exit up to a second late.",
          after: { awaitMesosMs: 'stopping' },
        },
        evictingContainer: {
          meta: labels.fencing,
          description: 'Mesos kills the container once the quorum allows it. container.gone confirms this.',
          entry: 'evictJupyterHost',
          after: { killMs: 'stopping' },
        },
      },
    },
  },
});
