/** The `jupyter` region of `ending`: stops the old Jupyter, and has its container evicted if that keeps failing. */
import { assign, not } from 'xstate';
import { retryState } from '../shared/delays.ts';
import { failover, jupyterHostOf } from './setup.ts';
import { timedOut } from '../shared/report.ts';
import { reasonOf } from '../shared/slots.ts';
import { failoverLabels as labels } from '../shared/labels.ts';

export const stopJupyter = failover.createStateConfig({
  initial: 'ended',
  states: {
    ended: { meta: labels.ended, always: { guard: 'hasOldJupyter', target: 'running' } },
    running: {
      description: 'Asks the container to stop Jupyter. An unreachable one stops it when its serving lease expires.',
      always: { guard: not('hasOldJupyter'), target: 'ended' },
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
              { guard: ({ context }) => context.missedProbes === 0, target: 'lookingAtHost' },
              { target: 'lookingAtHost', actions: { type: 'reportStopFailure', params: 'the container is unreachable' } },
            ],
            onError: { target: 'lookingAtHost', actions: { type: 'reportStopFailure', params: ({ event }) => reasonOf(event.error) } },
          },
          after: { stopJupyterMs: { target: 'lookingAtHost', actions: { type: 'reportStopFailure', params: timedOut } } },
        },
        lookingAtHost: {
          meta: labels.ending,
          description: 'Checks before fencing whether Jupyter has stopped, still runs, or is unreachable.',
          invoke: {
            id: 'probeOldJupyter',
            src: 'probeJupyter',
            input: ({ context }) => ({ node: jupyterHostOf(context) }),
            onDone: [
              { guard: ({ event }) => event.output === 'down', actions: assign({ jupyterHost: null }) },
              { guard: 'canRetryStop', target: 'stoppingAgain', actions: ['countAttempt', assign({ missedProbes: 0 })] },
              { target: 'fencing', actions: assign({ missedProbes: 0 }) },
            ],
            onError: [
              { guard: 'canRetryProbe', target: 'unanswered', actions: 'countMissedProbe' },
              { target: 'fencing', actions: 'countMissedProbe' },
            ],
          },
          after: {
            jupyterProbeMs: [
              { guard: 'canRetryProbe', target: 'unanswered', actions: 'countMissedProbe' },
              { target: 'fencing', actions: 'countMissedProbe' },
            ],
          },
        },
        stoppingAgain: retryState('stopping', labels.ending, 'stopRetryMs'),
        unanswered: {
          meta: labels.ending,
          description: "Mesos reports a container's exit up to a second late.",
          after: { awaitMesosMs: 'stopping' },
        },
        fencing: {
          meta: labels.fencing,
          description: 'Mesos kills the container once the quorum allows it. container.gone confirms this.',
          entry: 'evictJupyterHost',
          after: { killMs: 'stopping' },
        },
      },
    },
  },
});
