/**
 * The step of a planned move in which the gateways finish their requests in flight. The old Jupyter keeps its serving lease meanwhile, and
 * fencing starts afterwards. If its container turns out to have failed, a second closing cancels the drain.
 */
import { not } from 'xstate';
import { limits } from '../limits.ts';
import { reasonOf } from '../slots.ts';
import { gatewayWords as words } from '../words.ts';
import { gateway, unknownNode, type GatewayContext } from './setup.ts';

const cancel = {
  target: '#gateway.closing',
  actions: {
    type: 'say',
    params: ({ context }: { context: GatewayContext }) => ({
      sentence: `${context.host?.taskId ?? '?'} does not follow the new leader, so its requests in flight are aborted`,
    }),
  },
} as const;

export const draining = gateway.createStateConfig({
  meta: words.lettingGo,
  description: 'The gateways hold new requests and finish those in flight.',
  always: { guard: not('hasHost'), target: 'closing' },
  invoke: {
    id: 'gatewaysDrain',
    src: 'gatewaysFollow',
    input: ({ context }) => ({ epoch: context.exposure.epoch }),
    onDone: 'ending',
    onError: {
      target: 'ending',
      actions: {
        type: 'say',
        params: ({ event }) => ({ sentence: `Jupyter stops without waiting for its requests in flight: ${reasonOf(event.error)}` }),
      },
    },
  },
  after: {
    [limits.gatewayFollowMs]: {
      target: 'ending',
      actions: { type: 'say', params: { sentence: 'a gateway did not finish its requests in flight in time, so Jupyter stops now' } },
    },
  },
  initial: 'waiting',
  states: {
    waiting: { description: 'Idle gateways confirm before a probe is needed.', after: { [limits.drainProbeAfterMs]: 'probing' } },
    probing: {
      description: 'Requests to a frozen or partitioned container never finish.',
      invoke: {
        id: 'probeFollower',
        src: 'probeFollower',
        input: ({ context }) => ({ node: context.host ?? unknownNode, timeoutMs: limits.drainProbeMs }),
        onDone: [{ guard: ({ event }) => event.output, target: 'finishing' }, cancel],
        onError: cancel,
      },
      after: { [limits.drainProbeMs]: cancel },
    },
    finishing: {},
  },
});
