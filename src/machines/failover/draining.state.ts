/**
 * The step of a planned move in which the gateways finish their requests in flight. The old Jupyter keeps its serving lease meanwhile, and
 * fencing starts afterwards. If its container turns out to have failed, closing the route again cancels the drain.
 */
import { not } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import { limits } from '../shared/limits.ts';
import { reportError, reportTimeout } from '../shared/report.ts';
import { waiting } from '../shared/labels.ts';
import { jupyterHostOf, type FailoverContext } from './context.ts';
import { failover } from './setup.ts';

const cancel = {
  target: '#failover.closingRoute.writing',
  actions: {
    type: 'report',
    params: ({ context }: { context: FailoverContext }) => createEvent('route.drain_cancelled', { taskId: jupyterHostOf(context).taskId }),
  },
} as const;

export const drainingRequests = failover.createStateConfig({
  meta: waiting('the gateways to finish their requests in flight', 'Check `./regent logs gateway`.'),
  description: 'The gateways hold new requests and finish those in flight.',
  always: { guard: not('hasOldJupyter'), target: 'writing' },
  invoke: {
    id: 'awaitDrain',
    src: 'awaitGateways',
    input: ({ context }) => ({ epoch: context.route.epoch }),
    onDone: 'closed',
    onError: { target: 'closed', actions: reportError('route.drain_failed') },
  },
  after: { awaitGatewaysMs: { target: 'closed', actions: reportTimeout('route.drain_failed') } },
  initial: 'delayingProbe',
  states: {
    delayingProbe: { description: 'Idle gateways confirm before a probe is needed.', after: { drainProbeAfterMs: 'probingOldLeader' } },
    probingOldLeader: {
      description: 'Requests to a frozen or partitioned container never finish.',
      invoke: {
        id: 'probeFollower',
        src: 'probeFollower',
        input: ({ context }) => ({ node: jupyterHostOf(context), timeoutMs: limits.drainProbeMs }),
        onDone: [{ guard: ({ event }) => event.output, target: 'finishingRequests' }, cancel],
        onError: cancel,
      },
      after: { drainProbeMs: cancel },
    },
    finishingRequests: {},
  },
});
